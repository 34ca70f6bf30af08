// Package filestore keeps the copies that an agent holds, serves queries from them, and encodes the
// stream in which agents send each other history.
//
// # Files
//
// A copy is a directory with one file per block. Each has a kind. The kind "samples" holds a
// [ring.Table]. The store does not decode other kinds, and a [Sealer] closes their logs. Further
// stores have the blocks of such kinds that the agent writes itself; see [Config.Own].
//
//	.lock                  held by the process that uses the directory
//	.tmp-N                 a file that is being written
//	NODE/state             the grant, and the time before which blocks were evicted
//	NODE/KIND-FROM-TO-SEQ  a block; see [ring.BlockID]
//	NODE/N.log             the records of an open block of samples
//	NODE/KIND-….log        the entries of an open block of another kind, named after the first
//
// A file is one frame, and a log or a stream is a sequence of frames; see frame.go. The agent's own
// blocks are synced, when they begin and when they close. A copy's block is synced only when its log closes. A file
// with a wrong checksum is deleted and fetched again. A log is read up to its first damaged frame.
//
// # Transfers
//
// A holder lists its files in a [Want]. The source's [Store.Send] writes the others, newest
// first. A node's own agent then continues with one record per slot. [Store.Receive] appends the
// records to a log, and converts the log to a file when the next block begins or the stream ends.
// The open blocks of other kinds are followed in the same way, with the entries of [Store.Append].
// A later, longer version of a block replaces the earlier one.
//
// # Space
//
// Copies use at most the budget, and leave the node's own data the free space that it needs to reach
// its limits. To make room, the store evicts the oldest blocks of all copies. The restored copy of the
// agent's own node comes last. Evicted blocks are not fetched again until half of the budget is
// free.
//
// Blocks of [KindSeries] are evicted before all others, and never displace another kind.
//
// # Concurrency
//
// All methods are safe for concurrent use. The list of files is in memory, and its lock is never
// held during disk I/O. So only queries of copies and transfers wait for the disk.
package filestore
