package fanout

import (
	"errors"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// forgetAfter is how long a node's record is kept after its last query. Only expected
// nodes are queried, which bounds the memory: 600 bytes per node, or 850 if it ever
// failed.
const forgetAfter = time.Hour

// history holds the last result and the breakers of each node. It is safe for concurrent
// use.
type history struct {
	incarnation func(node string) agents.Incarnation

	mu      sync.Mutex
	nodes   map[string]*record
	answers map[coverage.Outcome]uint64
	queries uint64
	swept   time.Time
}

// A record is the last result that was attributable to a node.
type record struct {
	// breakers has a breaker for each class. If any is not closed, neither is the first.
	breakers [classes]breaker
	outcome  coverage.Outcome // "" if there is none yet
	at       time.Time
	latency  time.Duration
	failures int // since its last response
	// err is the last failure, however old.
	err   string
	errAt time.Time
}

func newHistory(incarnation func(string) agents.Incarnation) *history {
	return &history{
		incarnation: incarnation,
		nodes:       map[string]*record{}, answers: map[coverage.Outcome]uint64{}, swept: time.Now(),
	}
}

// A plan lists the nodes that a query contacts.
type plan struct {
	records []*record // parallel to the query's nodes
	// ready holds the indexes of the nodes to query: first those that responded last time,
	// then new ones, then those that failed. Failing nodes thus delay only each other.
	ready []int
	// due holds the indexes of the nodes to probe first.
	due []int
}

// plan returns the plan of a query, and fills in the results of the nodes that it skips. A
// query to a single node never skips it.
func (h *history) plan(q *Query, nodes []string, results []Result, now time.Time) plan {
	p := plan{records: make([]*record, len(nodes)), ready: make([]int, 0, len(nodes))}
	var unknown, failed []int
	h.mu.Lock()
	defer h.mu.Unlock()
	for i, node := range nodes {
		r := h.nodes[node]
		if r == nil {
			r = &record{at: now}
			h.nodes[node] = r
		}
		p.records[i] = r
		b := &r.breakers[q.class]
		if b.state(now) != closed && b.who != h.incarnation(node) {
			r.close() // the failed agent has been replaced
		}
		maySkip := len(nodes) > 1 && b.stops(q.patience)
		switch s := b.state(now); {
		case s == due && maySkip:
			p.due = append(p.due, i)
		case s == open && maySkip:
			results[i] = r.skipped(q.class, now)
		case r.outcome == coverage.OK:
			p.ready = append(p.ready, i)
		case r.outcome == "":
			unknown = append(unknown, i)
		default:
			failed = append(failed, i)
		}
	}
	p.ready = append(append(p.ready, unknown...), failed...)
	return p
}

// add records the results of a query. It fills in the results of nodes whose probes did
// not succeed in time.
func (h *history) add(q *Query, p plan, nodes []string, results []Result, now time.Time) map[coverage.Outcome]int {
	outcomes := map[coverage.Outcome]int{}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.queries++
	for i, r := range p.records {
		switch res := &results[i]; {
		case res.Outcome == "":
			*res = r.skipped(q.class, now)
		case res.own:
			r.store(res, now)
			h.updateBreakers(q, r, nodes[i], res, now)
		}
		outcomes[results[i].Outcome]++
	}
	for o, n := range outcomes {
		h.answers[o] += uint64(n)
	}
	if now.Sub(h.swept) >= forgetAfter/4 {
		h.swept = now
		for node, r := range h.nodes {
			if now.Sub(r.at) >= forgetAfter {
				delete(h.nodes, node)
			}
		}
	}
	return outcomes
}

// store stores a node's result.
func (r *record) store(res *Result, now time.Time) {
	r.outcome, r.at, r.latency = res.Outcome, now, res.Elapsed
	if res.Outcome == coverage.OK {
		r.failures = 0
	} else {
		r.failures++
		r.err, r.errAt = res.Reason(), now
	}
}

// close closes all breakers of a node.
func (r *record) close() { r.breakers = [classes]breaker{} }

// updateBreakers applies a node's result in a query to its breakers.
func (h *history) updateBreakers(q *Query, r *record, node string, res *Result, now time.Time) {
	switch responds, fails := classify(res.Outcome, res.Err); {
	case responds:
		r.close()
	case fails:
		who := h.culprit(node, res.Err)
		for class := range classes {
			if b := &r.breakers[class]; q.class.opens(class) {
				b.fail(who, now)
				b.patience = max(b.patience, q.patience)
			}
		}
	}
}

// responded closes the breakers of a node. Its last result stays, because it was too slow.
func (h *history) responded(node string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if r := h.nodes[node]; r != nil {
		r.close()
	}
}

// culprit returns the agent that failed, which may have been replaced since.
func (h *history) culprit(node string, err error) agents.Incarnation {
	if e, ok := errors.AsType[*agents.Error](err); ok && e.Who != (agents.Incarnation{}) {
		return e.Who
	}
	return h.incarnation(node)
}

// broken returns the number of nodes with a breaker that is not closed.
func (h *history) broken() (n int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range h.nodes {
		if r.breakers[clients].backoff > 0 {
			n++
		}
	}
	return n
}

// probed records the result of a probe, and reports whether the node may be queried. A probe opens no breaker
// that is closed.
func (h *history) probed(node string, err error, took time.Duration) bool {
	now := time.Now()
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.nodes[node]
	if r == nil {
		return false
	}
	res := Result{Outcome: agents.Outcome(err), Err: err, Elapsed: took}
	switch responds, fails := classify(res.Outcome, res.Err); {
	case fails:
		r.store(&res, now)
		for class := range classes {
			if b := &r.breakers[class]; b.state(now) != closed {
				b.fail(h.culprit(node, err), now)
			}
		}
		return false
	case responds:
		for class := range classes {
			r.breakers[class].prove()
		}
	default:
		r.close() // the agent has left, which the query will report
	}
	return true
}

// skipped returns the result of a node that was skipped because of its breaker.
func (r *record) skipped(class Class, now time.Time) Result {
	b := &r.breakers[class]
	if s := b.state(now); s == closed || s == halfOpen {
		return Result{Outcome: coverage.Timeout, Err: errLate}
	}
	return Result{Outcome: r.outcome, Err: &skippedError{
		failures: r.failures, last: r.err, ago: now.Sub(r.errAt), in: b.until.Sub(now),
	}}
}
