package query

import (
	"bytes"
	"context"
	"iter"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// A Request selects series of nodes or pods.
//
// A source may return more than Container, Where, NoOwn, Metrics, From and To select, and it
// may return slots instead of steps or sums. A [Reader] does the rest. If a source omits all
// samples of a container that appears in the chunks around the window, it must leave a row
// without values. If the container appears in none, it must leave a chunk without rows. Both
// show that the container or pod exists.
type Request struct {
	model.Query
	// Latest selects the newest scrape of each node. To is then the last slot that all nodes
	// have sampled ([model.NewestSampledSlot]), and scrapes before From are omitted.
	Latest bool
	// Node, if not empty, is the only node to query.
	Node string
	// ByNode returns separate series for each node that has run a pod. Otherwise a pod that
	// moved, such as a StatefulSet's, has one series.
	ByNode bool
	// AnyOrder allows the newest values of pods in any order, which is faster for a whole cluster. It needs ByNode.
	AnyOrder bool
	// Ends requests the [Timeline] of each node, which shows where its pods, containers or volumes
	// end. It needs ByNode or a single node. The newest scrape has no timeline, because it omits
	// those that have ended.
	Ends bool
	// AnyDelay reports a silent node as behind from its first missing slot, instead of after
	// [model.StaleSlots] slots. A rate is too low as soon as one sample is missing.
	AnyDelay bool
	// Until, if not 0, is the last time that the caller evaluates, in Unix seconds. Later slots are read only
	// for their earlier measurements, so a node that was created later is not missing.
	Until int64
	// Page may be nil.
	Page *Page
	// Timeout limits querying and reading. It excludes the time that the client takes to
	// receive the response.
	Timeout time.Duration
}

// Newest changes the request to select the newest scrape of each node. The resolution is the
// sampling interval.
func (q *Request) Newest(resolution time.Duration) {
	q.Latest = true
	q.To = model.NewestSampledSlot(time.Now(), resolution)
	q.From = q.To - model.StaleSlots*int64(resolution/time.Second)
}

// A Source serves requests. It must be safe for concurrent use, and pass apiv1test.TestSource.
//
// Errors carry a [Code], such as [NotFound] for an unknown node. A node that does not respond
// is not an error: the coverage lists it as missing. The context must outlive the result,
// because parts may be read lazily.
type Source interface {
	Select(ctx context.Context, q Request) (*Result, error)
}

// A Result holds the chunks that match a request, and their coverage. It is not safe for
// concurrent use.
type Result struct {
	// Parts yields the chunks. Parts of nodes are sorted by node, with at least one for each
	// node that responded. Parts of pods are sorted by namespace, name and node. Among the
	// parts of one node or pod, later ones take precedence.
	//
	// An error means that the rest of that pod's data on the part's node is unreadable. A part
	// is valid until the next iteration. Parts may be iterated any number of times, until the
	// context passed to [Source.Select] ends.
	Parts iter.Seq2[*Part, error]
	// Known reports, if there are no parts, whether older samples match the request.
	Known bool
	// Coverage is final once the parts have been read, because some may be unreadable.
	Coverage coverage.Coverage
	// Tag, if not empty, changes whenever the result of the same request changes. It is the
	// same in every process. All parts of a result with a tag are readable.
	Tag string
	// Slot and Oldest are the last and the first slot of the newest values, in Unix seconds.
	// Slot is 0 in other results. It may be later than the To of the request.
	Slot, Oldest int64
	// Ended holds the end of the last slot of each node that is gone for good, in Unix seconds. All
	// series of the node end there.
	Ended map[string]int64
	// Vacancies has, for each name that was used again, the time from the last slot of one Node until the next was created.
	Vacancies map[string]period.Set
	// Rest is the part of the list that the source has not read, because of [Request.Page].
	Rest Rest
	// Done, if not nil, is called by Close.
	Done func()

	timelines       map[string]Timeline // by node
	longestInterval time.Duration       // of the chunks
}

// Any reports whether the result has a readable part.
func (a *Result) Any() bool {
	for _, err := range a.Parts {
		if err == nil {
			return true
		}
	}
	return false
}

// Close releases the result. It must not be read afterwards.
func (a *Result) Close() {
	if a.Done != nil {
		a.Done()
	}
}

// A Part is one chunk of a node or of one of its pods. A part without rows shows that the node
// responded, or that the pod exists.
type Part struct {
	Node  string
	Chunk chunk.Chunk
	// Steps is set if the chunk's rows are downsampled steps.
	Steps *Steps
}

// Clone returns a copy that stays valid after the iteration.
func (p *Part) Clone() Part {
	c := Part{Node: p.Node, Chunk: p.Chunk.Clone()}
	if p.Steps != nil {
		c.Steps = &Steps{Values: bytes.Clone(p.Steps.Values), Weights: bytes.Clone(p.Steps.Weights)}
	}
	return c
}

// Steps is a downsampled chunk. One step may be spread over several parts, from several chunks
// and nodes.
type Steps struct {
	// Values is an encoded chunk with one row at the start of each step. For a mean, the
	// values are sums.
	Values []byte
	// Weights has the same rows. For a mean, a weight is the number of values in the sum. For
	// the last value, it is the offset of the value's slot in the step, in seconds. Weights is
	// empty for the maximum and the minimum.
	Weights []byte
}
