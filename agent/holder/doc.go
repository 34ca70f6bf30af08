// Package holder keeps copies of other nodes' history on an agent, and gives the agent's own
// history to the holders of its copies. Package copies defines the protocol with aggregators, and
// package filestore the files and the stream.
//
// Aggregators send orders. For each order, a task fetches the missing blocks from the sources that
// the order names. If one of them is the node's own agent, the task then follows it: the response
// stays open and carries each new slot. A failed transfer is retried with backoff. Unfinished orders
// are saved in the data directory, so they continue after a restart.
//
// A source gives history only to the holder that a recent grant names, and to the next agent of its
// own node. That agent may also read the cluster log, which only aggregators write. All other routes of the
// peer API refuse agents.
//
// An agent shuts down in this order:
//
//  1. [Holder.AwaitRelease] waits for the last changes, and until the history and the copies are stored elsewhere.
//  2. The sampler and the collector stop.
//  3. [Holder.Finish] sends the last slot, changes and series to the followers.
//  4. The server and [Holder.Run] stop, and [Holder.Close] closes the files.
package holder
