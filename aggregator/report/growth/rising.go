package growth

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/report/trend"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// searchEvery is the interval of a [LeakSearch]. A leak takes an hour to show.
const searchEvery = 5 * time.Minute

// A LeakSearch finds the containers whose memory has risen, together with the rules. That reads an hour of all containers, which
// in a large cluster takes longer than a request may. The zero value has no result yet. It is safe for concurrent use.
type LeakSearch struct {
	last atomic.Pointer[rising]
}

// rising has the containers whose anonymous memory has risen in the hour before some time.
type rising struct {
	at time.Time
	// rates are in bytes per second.
	rates map[labels.Labels]float64
	// lacking is as in [problems.LackingNodes].
	lacking []string
}

func risingQuery(of model.Matchers) string {
	return fmt.Sprintf("max by (node, namespace, pod, container) (deriv(%s[1h]) > %d)", of.Selector("container_memory_rss"), leastRate)
}

// Due implements alert.Companion.
func (s *LeakSearch) Due(at time.Time) ([]promql.Query, func([]promql.BatchResult)) {
	if last := s.last.Load(); last != nil && at.Sub(last.at) < searchEvery {
		return nil, nil
	}
	return []promql.Query{{Text: risingQuery(containers), Time: at}}, func(results []promql.BatchResult) { s.accept(at, results[0]) }
}

func (s *LeakSearch) accept(at time.Time, r promql.BatchResult) {
	found := &rising{at: at}
	if r.Err == nil {
		found.rates = trend.ValuesOf(r.Result)
		found.lacking = problems.LackingNodes(&r.Result.Coverage)
	}
	s.last.Store(found)
}

// recent returns the last result, or nil if that is outdated or has failed. s may be nil.
func (s *LeakSearch) recent() *rising {
	if s == nil {
		return nil
	}
	if last := s.last.Load(); last != nil && last.rates != nil && time.Since(last.at) < 2*searchEvery {
		return last
	}
	return nil
}

// findRising returns containers whose memory has risen, including all of a namespace unless that is empty. The
// result of the rules' round also has the pods of namespaces that the caller may not see.
func (s *Source) findRising(ctx context.Context, r *trend.Reader, namespace string) (*rising, error) {
	if found := s.Search.recent(); found != nil {
		return found, nil
	}
	of := containers
	if namespace != "" {
		of = of.With(model.Equal(model.NamespaceLabel, namespace))
	}
	rates := r.Values(ctx, risingQuery(of))
	covered, err := r.Finish()
	found := &rising{at: r.At, rates: rates}
	if !covered.Whole() {
		found.lacking = []string{""}
	}
	return found, err
}
