// Package ring stores a node's history in Pebble: the samples of every slot, for
// a fixed amount of sampled time.
//
// # Blocks
//
// The history is divided into blocks of 15 minutes. The open block is held in
// memory as one growing chunk per group (the node, each pod). After each slot,
// the new bytes are written as one record. When a block closes, its chunks
// are written in one batch, those of pods by column. The next block's records overwrite its records.
// Old blocks are deleted by range, in the order of writing. The keys are:
//
//	c <sequence number> <namespace>\0<pod>\0<UID>  a chunk; the node's has empty names
//	c <sequence number> \xff…                      a part of a pack of chunks; see pack.go
//	d <sequence number>                            a closed block: BlockInfo as JSON
//	h <index of the slot in its block>             a record of the open block
//	m                                              the schema version
//	n                                              the node's name
//
// A block is identified by its sequence number, not by its time. When the clock
// jumps back, the resolution changes or a restart skips a slot, a new block begins
// and no stored data is overwritten. Readers sort by time. Of two samples for one
// slot, the one written later wins.
//
// The ring keeps a small index of each closed block in memory; see index.go. It
// has the namespaces of each pack and the node's slots.
//
// # Extension chunks
//
// Volumes and the metrics added after the first release ([model.Extended]) are
// stored in extension chunks, which agents of 48f31bd skip; see extension.go. All
// pods of a namespace share one such chunk. Each pod has only two values there,
// mostly 0, and with a chunk per pod the names would take a tenth of the disk. A
// query that selects these metrics receives them merged into the original samples.
//
// A volume (a persistent volume claim) is an entity of its own, not part of a
// pod: several pods can use it, it outlives them, and the kubelet's own volume
// series name no pod either.
//
// # Copies
//
// Other agents store copies of the ring. A closed block leaves the ring as a
// [Table], and the open block as the records of a [Follower], which a [Tail] turns
// into a table again. A [Reader] runs the same queries on a ring, on tables, or
// on both.
//
// # Disk failures
//
// One goroutine, the writer, owns the store, so a slow or hanging disk blocks no
// other goroutine. While the store is not writable, samples are held in memory
// for at least two hours and written later. Queries use the store as long as it
// is readable.
//
// Pebble exits or spins after a failed write, so the ring hides the failure from
// it, closes the store and reopens it as after a crash; see guard.go.
//
// A store is read in full before it is written. A damaged store is set aside
// unchanged, and its readable data is copied into a new one. Another node's
// history, such as that on a cloned disk, is set aside as a whole.
//
// # Crashes
//
// A slot reaches the kernel before [Ring.Append] returns nil, so kill -9 loses at
// most the slot in progress. It is synced with its block, or at once with
// [Config.SyncWrites]. A power loss takes the slots that the kernel has not
// written back, and damages no others; see wal.go. [Ring.PowerLosses] reports it.
//
// If the newest log is emptied or truncated from outside, that looks like a crash
// too. Up to about twenty minutes then become a gap without a recorded reason.
package ring
