// Package changelog stores the change log of the agent's node, and reads those of the nodes that the
// agent holds.
//
// # Blocks
//
// A log is stored as blocks. Each is a whole [state.Log] for the time that it watched, so it begins
// with the state of every object. A query merges only the blocks of its period, and the time of a
// damaged block is unwatched. block.go has the format.
//
// A partial update appends an entry to the log of the open block. A whole update rewrites
// that log, and syncs it. A new block begins:
//
//   - after six hours, or when the open block has grown, so that a query of a short period reads little;
//   - when an update changes the time before the open block. The new block then overlaps older ones,
//     which are never rewritten;
//   - when the agent starts, because its predecessor may still extend the last block;
//   - after a write has failed.
//
// # Files
//
// The blocks are files of the kind "states" in package filestore, which verifies, expires, evicts and
// sends them. Those of the own node have their own store, so they do not depend on the orders for
// copies or on their budget. Blocks that were restored from a holder are part of the node's copy,
// and queries read both.
//
// # Faults
//
// An update fails if the disk fails or hangs, and the aggregator then keeps its changes. While the
// directory is unusable, the log is empty, so a query uses only the changes that it brings along.
// Nothing in this package runs between requests, and it caches no block.
package changelog
