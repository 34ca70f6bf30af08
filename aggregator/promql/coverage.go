package promql

import (
	"strings"
	"sync"
	"time"

	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// measuredEvery is the longest interval at which kubelets measure. A sample can be that much
// older than its slot.
const measuredEvery = 20 * time.Second

// AnyShare is the [Options.MinShare] with which missing data is never an error.
const AnyShare = -1

// A sharedUnion is the coverage of selectors that are read concurrently.
type sharedUnion struct {
	mu    sync.Mutex
	union coverage.Union
	// saved is set if a checkpoint may share the maps of union.
	saved bool
}

// newUnion returns an empty union. A node whose newest values are late counts as covered while
// they are certain to lie within the lookback, and so are still in the result.
func (s *Session) newUnion() *sharedUnion {
	interval := s.evaluator.cfg.Resolution
	return &sharedUnion{union: coverage.Union{Tolerance: min(model.StaleSlots*interval, s.opts.Lookback-interval-measuredEvery)}}
}

// add adds a coverage, and returns the bytes by which the union has grown.
func (u *sharedUnion) add(c *coverage.Coverage) int64 {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.saved {
		u.union = u.union.Clone()
		u.saved = false
	}
	before := u.union.Bytes()
	u.union.Add(c)
	return u.union.Bytes() - before
}

func (u *sharedUnion) bytes() int64 {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.union.Bytes()
}

// checkpoint returns a function that undoes all later additions. The first addition copies the union.
func (u *sharedUnion) checkpoint() (undo func()) {
	u.mu.Lock()
	defer u.mu.Unlock()
	before := u.union
	u.saved = true
	return func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.union = before
		u.saved = true
	}
}

func (u *sharedUnion) coverage() *coverage.Coverage {
	u.mu.Lock()
	defer u.mu.Unlock()
	return new(u.union.Coverage())
}

// reportMissing records the coverage of one selector, and applies [Session.checkCoverage] to it.
// The share applies to each selector, because a selector of many nodes would otherwise hide that
// one of few nodes lacks half of them. The memory of the record counts against set, and may exceed the budget.
func (q *querier) reportMissing(c *coverage.Coverage, set *seriesset.Set) error {
	// If thousands of nodes are missing, their coverage takes more memory than the remaining series.
	grown := q.covered.add(c)
	if q.covered != q.session.covered {
		grown += q.session.covered.add(c)
	}
	if err := set.Reserve(grown); err != nil {
		return err
	}
	if c.Whole() {
		return nil
	}
	own := q.session.newUnion()
	own.add(c)
	if q.warnsOnce {
		return q.session.checkCoverage(own.coverage(), new(annotations.Annotations))
	}
	return q.session.checkCoverage(own.coverage(), &set.Annotations)
}

// checkCoverage returns an error if too few nodes have samples for the whole period. Otherwise
// it adds a warning for each cause of missing data. c must be the result of a union.
func (s *Session) checkCoverage(c *coverage.Coverage, warnings *annotations.Annotations) error {
	if s.payer != nil { // The reader checks the coverage once it is redacted.
		return nil
	}
	sentences := c.Sentences()
	if len(sentences) == 0 {
		return nil
	}
	lacking := len(c.Lacking())
	if !s.instant || c.LacksSeries() || c.Misplaced() {
		lacking = c.Incomplete()
	}
	share := float64(c.Expected-lacking) / float64(c.Expected)
	if c.UnwatchedOnAllNodes() {
		share = 0
	}
	if share < s.opts.MinShare || s.opts.MinShare == 1 && len(c.Unwatched) > 0 {
		return query.Errorf(query.Incomplete, "%s", strings.Join(sentences, "; "))
	}
	warnOfMissing(warnings, sentences)
	return nil
}

// Warning describes the data that any operation of the session has lacked so far. It is
// empty if there is none. It is for protocols that have no place for the warnings of a query.
func (s *Session) Warning() string {
	return strings.Join(append(s.covered.coverage().Sentences(), s.failures.sentences()...), "; ")
}
