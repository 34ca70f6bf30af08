// Package series stores the labelled series of the agent's node, and reads those of the nodes that the
// agent holds.
//
// # Blocks
//
// Batches go into an open block in memory; package block has the format. A new block begins every 15
// minutes, when the open one is full, when the clock goes back, and when the agent starts. Each batch
// is appended to the block's log on disk. The closed block replaces the log.
//
// The blocks are files of the kind "series" in package filestore, which verifies, expires, evicts and sends
// them. Those of the own node have their own store and budget. Blocks that were restored from a holder are
// part of the node's copy, and queries read both.
//
// Blocks overlap while two agents of a node run, and after the clock has gone back. Each interval of a
// source is then read from the block that was begun last, from that block's first reading on.
//
// A block has no state of earlier ones. A query ends a series at the first reading of a later block that
// lacks it, so it makes no difference which agent wrote the blocks, or when they arrived.
//
// # Faults
//
// Append never waits for the disk. While the disk fails or hangs, closed blocks stay in memory, where
// queries read them, and the oldest are dropped beyond 8 MiB. The time of a block that is lost or has an
// unknown format is not reported as stored. A query that finds damage in the series of a block fails, and
// deletes the block.
package series
