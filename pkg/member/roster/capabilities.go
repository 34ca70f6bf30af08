package roster

// Capabilities is the set of optional parts of the peer API that a member serves.
//
// The empty set means that the member announces nothing, not that it serves nothing.
// Older agents predate capabilities, and some of them serve the first four below.
type Capabilities uint32

// The values are bits in the gossip metadata, so they must not change.
// Bit 0 is flagLeaving. An agent withdraws a route by no longer announcing its bit, which is never reused.
// A new request takes the next bit. Releases up to 9bb9f453 ignore the bits from 16 on.
const (
	// CanAggregate and CanSumUsage are announced by agents of 52dc209, for routes that are withdrawn.
	CanAggregate Capabilities = 1 << (iota + 1)
	CanSumUsage
	// CanSelectExtended means that the agent serves volumes and the metrics in model.Extended.
	CanSelectExtended
	// CanFilter means that the agent applies a query's label matchers (model.Query.Where).
	CanFilter
	// CanBatch is announced by agents of 52dc209, and implies CanSum. Later agents must not announce it:
	// aggregators of that release would compute only the first aggregation of a batch.
	CanBatch
	// CanHold means that the agent stores copies of other nodes' history (package copies). It serves
	// queries from them, gives its history to holders, and lists its periods in each response.
	CanHold
	// CanRecord means that the agent stores its node's change log, and serves queries of logs (package
	// states).
	CanRecord
	// CanServeSeries means that the agent runs operations on labelled series (package eval), including
	// those of its copies. Its own sources may all be off.
	CanServeSeries
	// CanBundle is announced by agents of 52dc209 and ddd9cfb, for a route that is withdrawn.
	CanBundle
	// CanCompare is announced by agents of 52dc209, for the route of CanAggregate.
	CanCompare
	// CanSum means that the agent adds up containers (model.Query.Sum) and namespaces (package sum).
	CanSum
	// CanEvaluate means that the agent runs the operations of package eval on the kubelet's summary, and
	// that it applies their rankings and joins.
	CanEvaluate
	// CanServeScraped means that the agent runs operations on scraped series, including those of its copies. It may
	// not scrape itself.
	CanServeScraped
	// CanComputeQuantiles means that the agent applies quantile_over_time and subsets in the operations of package eval.
	CanComputeQuantiles
	// CanScrapeRemote means that the agent scrapes, and accepts targets that are not on its node.
	CanScrapeRemote
	// CanAbridge means that the agent accepts standing operations (eval.Standing), and that a request for its newest values may
	// have a base (wire.Base) and attachments (peer.Attachments).
	CanAbridge
	// CanReportCapacity means that an agent with CanRecord runs the operations of package capacity.
	CanReportCapacity
	// CanReportRemoteWrite means that the agent's remote write is on, and that it responds to the attachment of package delegation.
	CanReportRemoteWrite
)

// Has reports whether c includes every capability in want.
func (c Capabilities) Has(want Capabilities) bool { return c&want == want }
