package problem

import (
	"context"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

const (
	// searchEvery is the interval of a [Search]. The kubelet measures volumes once a minute.
	searchEvery = time.Minute
	// searchMaxAge is how long the result of a round is used after its time. A round runs two slots late, and may take most
	// of a minute.
	searchMaxAge = 3 * time.Minute
)

// The queries of a search.
const (
	spaceSearch = iota
	availableSearch
	inodesSearch
	throttlingSearch
	searches
)

// A searchResult has the result of each query. It is immutable.
type searchResult struct {
	// at is the time for which the queries were evaluated.
	at      time.Time
	results [searches]promql.BatchResult
}

// A Search finds the full volumes and the throttled containers of all namespaces. It joins the rules' round. If no round
// has run it recently, a request does. It is safe for concurrent use.
type Search struct {
	// Batch is as in [promql.Evaluator], and may read all namespaces.
	Batch func(context.Context, []promql.Query) []promql.BatchResult

	mu sync.Mutex
	// last is the result of the last round, or nil.
	last *searchResult

	requested cache[*searchResult]
}

func searchQueries(at time.Time) (all []promql.Query) {
	texts := [searches]string{spaceSearch: spaceQuery(), availableSearch: availableQuery(), inodesSearch: inodesQuery(), throttlingSearch: throttlingQuery()}
	for _, text := range texts {
		all = append(all, promql.Query{Text: text, Time: at, NoMachines: true})
	}
	return all
}

// Due implements alert.Companion.
func (s *Search) Due(at time.Time) ([]promql.Query, func([]promql.BatchResult)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	isBackfill := time.Since(at) >= searchMaxAge
	hasRecent := s.last != nil && at.Sub(s.last.at).Abs() < searchEvery
	if isBackfill || hasRecent {
		return nil, nil
	}
	return searchQueries(at), func(results []promql.BatchResult) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.last = &searchResult{at: at, results: [searches]promql.BatchResult(results)}
	}
}

// ofRound returns the result of the last round, or nil if that is outdated.
func (s *Search) ofRound() *searchResult {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.last == nil || time.Since(s.last.at).Abs() >= searchMaxAge {
		return nil
	}
	return s.last
}

// recent returns a recent result, which the caller must filter. If it has to search, it shares the result with later
// calls only if share is set.
func (s *Search) recent(ctx context.Context, deadline time.Time, share bool) (*searchResult, error) {
	if found := s.ofRound(); found != nil {
		return found, nil
	}
	return s.requested.get(ctx, "", searchEvery, deadline, func() (*searchResult, bool) {
		ctx, cancel := context.WithDeadline(query.Unrestricted(ctx), deadline)
		defer cancel()
		at := time.Now()
		results := s.Batch(ctx, searchQueries(at))
		hasFailed := slices.ContainsFunc(results, func(r promql.BatchResult) bool { return r.Err != nil })
		return &searchResult{at: at, results: [searches]promql.BatchResult(results)}, share && !hasFailed
	})
}

// selected yields the series of a successful result that the request selects and the caller may see.
func (r *run) selected(result promql.BatchResult) iter.Seq2[labels.Labels, float64] {
	vector, _ := result.Result.Value.(engine.Vector)
	return func(yield func(labels.Labels, float64) bool) {
		for _, sample := range vector {
			if r.concerns(sample.Metric.Get(model.NamespaceLabel)) && !yield(sample.Metric, sample.F) {
				return
			}
		}
	}
}

// countNeeded returns how many distinct nodes the selected pods may depend on. It reuses the slice.
func (r *run) countNeeded(nodes []string) int {
	nodes = slices.DeleteFunc(nodes, func(node string) bool { return !r.needs(node) })
	slices.Sort(nodes)
	return len(slices.Compact(nodes))
}
