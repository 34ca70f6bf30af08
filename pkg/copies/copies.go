// Package copies defines how aggregators manage the copies of a node's history.
//
// A holder is an agent that stores a copy of a node's history. Aggregators read each agent's
// [Report] to learn which periods it can serve, and send [Orders] to change its copies. Holders
// then fetch the data from each other, so no member can write to an agent.
//
// A copy belongs to a node name, not to one run of an agent. If an agent starts with an empty
// disk, it is ordered to hold its own node, and serves that copy together with its new ring.
package copies

import (
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// Path is the route of the peer API for copies. Only aggregators may use it. GET returns a
// [Report]. POST takes [Orders] and returns the Report after applying them. Both are JSON.
const Path = "/peer/v1/copies"

// NodeParam is the query parameter of the peer API that selects a copy instead of the agent's own
// node. Requests for the newest values do not accept it.
const NodeParam = "node"

// KeepFor is how long [Orders.Keep] protects a copy.
const KeepFor = time.Minute

// MaxCopies limits the copies on one agent. A [Report] or [Orders] may take 4 MiB, which leaves 4 KiB
// for the grant, periods and namespaces of each copy.
const MaxCopies = 1024

// Writeback is how long a power loss can take an agent's write. That is the sum of Linux's defaults for
// vm.dirty_expire_centisecs (30 s), vm.dirty_writeback_centisecs (5 s) and fs.xfs.xfssyncd_centisecs (30 s). On XFS,
// the size of a file is durable only after the next write of the log.
const Writeback = 65 * time.Second

// MaxPowerLosses limits [Report.PowerLosses]. Aggregators remember the earlier ones.
const MaxPowerLosses = 8

// Unsynced returns the time for which some [Report.PowerLosses] may have taken data of any kind. Each file is written
// back at its own time, so others may end before the ring. Its last sample may date from the start of its slot.
func Unsynced(losses period.Set, resolution time.Duration) period.Set {
	var all []period.Period
	for _, p := range losses {
		p.From -= int64((Writeback + resolution) / time.Second)
		all = append(all, p)
	}
	return period.Of(all...)
}

// A Report lists the history that an agent can serve.
type Report struct {
	// Resolution is the agent's sampling interval, and Retention how long it keeps its own
	// samples. Both are in seconds.
	Resolution int64 `json:"resolution"`
	Retention  int64 `json:"retention"`
	// Ring describes the agent's own ring. It excludes a restored copy of the agent's node,
	// which is listed in Copies.
	Ring History `json:"ring"`
	// RingFull is set if the ring is near its size limit, and so may have evicted its oldest
	// blocks. Earlier periods are then not restored.
	RingFull bool `json:"ringFull,omitempty"`
	// PowerLosses has the time for which power losses may have taken samples from the ring.
	PowerLosses period.Set `json:"powerLosses,omitempty"`
	// Sources names the sources of labelled series that this process reads.
	Sources []string `json:"sources,omitempty"`
	// Time is the agent's clock, in Unix milliseconds. Agents of 52dc209 omit it.
	Time int64 `json:"time,omitempty"`
	// Copies is sorted by node.
	Copies []Copy `json:"copies,omitempty"`
	// Abridged is set if the copies lack their grants and namespaces; see [Report.Abridge].
	Abridged bool `json:"abridged,omitempty"`
	// Cluster lists the files of the cluster log. It is nil if the agent cannot store them.
	Cluster []ClusterFile `json:"cluster,omitzero"`
	// Budget is the disk space for copies, in bytes. It is 0 if the agent cannot store any.
	Budget int64 `json:"budget"`
	// Space describes the other disk budgets. Agents of 52dc209 omit it.
	Space Space `json:"space,omitzero"`
	// Stopping is set while the agent waits for its history and its copies to be stored elsewhere
	// before it exits. See [Orders.Release].
	Stopping bool `json:"stopping,omitempty"`
}

// A Space holds the disk budgets of an agent's own data.
type Space struct {
	Samples Usage `json:"samples"`
	Changes Usage `json:"changes"`
	Series  Usage `json:"series"`
	// ClusterFile is the size limit of a file of the cluster log, in bytes.
	ClusterFile int64 `json:"clusterFile"`
	// LargestNamespace is the namespace whose scraped series add the most to Series. It may be empty.
	LargestNamespace string `json:"largestNamespace,omitempty"`
}

// A Usage is the size of some blocks, and the size from which the oldest are deleted. Both are in bytes.
type Usage struct {
	Bytes  int64 `json:"bytes"`
	Budget int64 `json:"budget"`
}

// A History describes the data of one node that an agent stores.
type History struct {
	// Periods is the union of the periods of the blocks of samples. A block's period lasts from its first
	// sample to the end of its last slot, so a copy of a block has the same period as the original.
	Periods period.Set `json:"periods,omitempty"`
	// Kinds describes the other blocks. It is nil only in the reports of 52dc209.
	Kinds map[Kind]Stored `json:"kinds,omitzero"`
	// Bytes is the size of the blocks as files.
	Bytes int64 `json:"bytes"`
}

// A Kind is a kind of block other than samples.
type Kind string

// The kinds that aggregators track. An agent may report others.
const (
	States Kind = "states" // the change log
	Series Kind = "series" // labelled series
)

// A Stored describes the blocks of one kind.
type Stored struct {
	// Periods is the union of their periods. It may include gaps within a block, and may end a few minutes
	// after the contents.
	Periods period.Set `json:"periods,omitempty"`
	// EvictedBefore is set if blocks before this time were deleted to stay within a budget, in Unix seconds.
	EvictedBefore int64 `json:"evictedBefore,omitempty"`
}

// A Copy is the history of a node as a holder stores it.
type Copy struct {
	Node string `json:"node"`
	History
	// SeriesBytes is the size of the series, which Bytes omits. Agents of 52dc209 do not report it.
	SeriesBytes int64 `json:"seriesBytes,omitempty"`
	// Grant shows that an aggregator ordered the copy. A copy without a valid grant is not used.
	Grant Grant `json:"grant"`
	// Namespaces lists the namespaces that have samples in the copy, sorted.
	Namespaces []string `json:"namespaces,omitempty"`
	// Following is set while the holder receives each new slot from the node's agent.
	Following bool `json:"following,omitempty"`
	// Followed is set if the copy has every slot up to the holder's last contact with the node's
	// agent. If that agent is gone, the end of the copy then shows when it stopped sampling.
	Followed bool `json:"followed,omitempty"`
	// Kept is set while [Orders.Keep] protects the copy.
	Kept bool `json:"kept,omitempty"`
	// EvictedBefore is set if the holder deleted blocks before this time to stay within its
	// budget, in Unix seconds.
	EvictedBefore int64 `json:"evictedBefore,omitempty"`
	// Error is the reason why the last transfer failed, or empty.
	Error string `json:"error,omitempty"`
}

// Orders change an agent's copies. They are idempotent, and any aggregator may send them.
// Copies that they do not name are unchanged.
type Orders struct {
	Hold []Hold `json:"hold,omitempty"`
	// Keep names copies for which Drop is ignored during the next [KeepFor]. An aggregator drops a
	// copy only after another holder has reported its own as kept. So two aggregators with
	// different views never drop the last copy.
	Keep []string `json:"keep,omitempty"`
	// Drop names copies to delete.
	Drop []string `json:"drop,omitempty"`
	// ExpireBefore deletes the blocks of all copies that end at or before this time, in Unix
	// seconds. Copies expire by the aggregators' clock, because a departed node has none.
	ExpireBefore int64 `json:"expireBefore,omitempty"`
	// Release allows a stopping agent to exit.
	Release bool `json:"release,omitempty"`
}

// A Hold orders an agent to store a node's history. The agent fetches the blocks that it lacks
// from each source in turn, and then follows the node's own agent if that is among the sources.
// A later Hold for the same node replaces the sources and the grant.
type Hold struct {
	Node string `json:"node"`
	// From names the agents to fetch from. If it is empty, the Hold only renews the grant.
	From  []string `json:"from,omitempty"`
	Grant Grant    `json:"grant"`
}
