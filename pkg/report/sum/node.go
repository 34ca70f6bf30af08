package sum

import (
	"errors"
	"iter"
	"net/url"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// Path is the peer API's endpoint for the sums of namespaces.
const Path = "/peer/v1/sums"

// ParseQuery parses a query for sums that [wire.Values] encoded.
func ParseQuery(v url.Values) (model.Query, error) {
	q, err := wire.ParseQuery(v)
	if err == nil && (!q.Sum || q.Metrics == 0) {
		err = errors.New("a query for sums needs the parameters sum and metrics")
	}
	return q, err
}

// heldPoints is the number of slots after which a node sends its sums so far.
// It limits an agent's memory to a few megabytes.
const heldPoints = 50_000

// Node adds up a node's stored chunks by namespace. q must have Sum set. Node
// calls yield with records for [Totals.Add], each valid only during the call.
// A namespace can have several records.
//
// The results are those of [query.Blocks.Read].
func Node(q model.Query, chunks iter.Seq2[[]byte, error], yield func([]byte)) (known bool, failed error) {
	n := node{columns: q.Metrics.List(), records: map[string]*record{}, yield: yield}
	if isForMeans(&q) {
		n.step = q.Step
	}
	q.Step = 0
	known, failed = query.Blocks{Query: q, Columns: n.columns}.Read(chunks, n.addPod)
	n.endBlock()
	n.flush()
	return known, failed
}

func isForMeans(q *model.Query) bool { return q.Step > 0 && q.Agg == model.Mean }

// A node holds the state of one call of [Node].
type node struct {
	columns []model.Metric
	step    int64 // see [record]
	yield   func([]byte)

	records map[string]*record // by namespace
	slots   int                // of all records

	// total adds up the pods of one namespace in one block. current is the namespace's record, or nil.
	total   columnar.Total
	current *record
	block   int64
}

// addPod adds the samples of a pod in one block. The pods of a namespace are adjacent.
func (n *node) addPod(pod *query.RunSeries) {
	block := model.BlockOf(pod.Runs[0].From)
	continues := n.current != nil && n.current.namespace == pod.Namespace && n.block == block
	if !continues {
		n.endBlock()
		n.beginBlock(pod.Namespace, block)
	}
	n.current.pods[pod.Pod] = true
	n.total.Add(pod.Runs)
}

func (n *node) beginBlock(namespace string, block int64) {
	earlier := n.records[namespace]
	isOutOfOrder := earlier != nil && earlier.lastSlot() >= block
	if isOutOfOrder || n.slots >= heldPoints {
		n.flush()
	}
	if n.records[namespace] == nil {
		n.records[namespace] = newRecord(namespace, len(n.columns), n.step)
	}
	n.current = n.records[namespace]
	n.block = block
	n.total.Reset(len(n.columns))
}

// endBlock moves the total into its record.
func (n *node) endBlock() {
	if n.current == nil {
		return
	}
	for _, run := range n.total.Runs() {
		n.current.add(&run)
		n.slots += run.Len
	}
	n.current = nil
}

// flush yields and drops the records.
func (n *node) flush() {
	var b []byte
	for _, r := range n.records {
		b = r.append(b[:0])
		n.yield(b)
	}
	clear(n.records)
	n.slots = 0
}
