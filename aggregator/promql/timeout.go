package promql

import (
	"errors"
	"time"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// errNeedsTime ends a session, so that [Evaluator.Do] repeats it with the timeout of a long query. The
// period of a query is known only after it has been parsed and its recording rules have been expanded.
var errNeedsTime = errors.New("the query needs a longer timeout")

// maxTimeout returns the upper limit of [Options.Timeout].
func (e *Evaluator) maxTimeout() time.Duration { return max(query.LongTimeout, e.cfg.Timeout) }

// minBulkTimeout is the shortest [Evaluator.BulkTimeout].
const minBulkTimeout = time.Minute

// BulkTimeout returns the timeout for a session that runs many queries, or that waits for many others.
func (e *Evaluator) BulkTimeout() time.Duration { return max(minBulkTimeout, e.cfg.Timeout) }

// checkPeriod returns errNeedsTime if a period is long, and the session has the default timeout of a short one.
func (s *Session) checkPeriod(p Period) error {
	if !query.IsLong(period.Period{From: p.Start / 1000, To: p.End / 1000}) || !s.evaluator.cfg.hasLongRetention() {
		return nil
	}
	return s.requestTime()
}

// requestTime returns errNeedsTime if the session has the default timeout of a short query.
func (s *Session) requestTime() error {
	if s.needsTime == nil {
		return nil
	}
	s.needsTime.Store(true)
	return errNeedsTime
}

// longestRange returns the most time that one selector reads for one step, in milliseconds.
func longestRange(n parser.Node) int64 {
	var longest int64
	for child := range parser.ChildrenIter(n) {
		longest = max(longest, longestRange(child))
	}
	switch n := n.(type) {
	case *parser.MatrixSelector:
		longest += n.Range.Milliseconds()
	case *parser.SubqueryExpr:
		longest += n.Range.Milliseconds()
	}
	return longest
}
