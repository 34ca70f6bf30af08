package trends

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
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
	whole bool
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
		found.rates = valuesOf(r.Result)
		found.whole = r.Result.Coverage.Whole()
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

// findRising returns the containers of a namespace, or of all, whose memory has risen.
func (s *Source) findRising(ctx context.Context, r *reader, namespace string) (*rising, error) {
	grant, err := s.Policy.Scope(ctx).Samples(ctx, query.Subject{Pods: true, Namespace: namespace})
	if err != nil {
		return nil, err
	}
	// The namespaces of a team are on fewer nodes, so their own search is quick and may lack nothing.
	if _, seesAll := grant.Namespaces(); namespace == "" && (seesAll || query.CallerOf(ctx) == nil) {
		if found := s.Search.recent(); found != nil {
			return found, nil
		}
	}
	of := containers
	if namespace != "" {
		of = of.With(model.Equal(model.NamespaceLabel, namespace))
	}
	rates := r.values(ctx, risingQuery(of))
	covered, err := r.finish()
	return &rising{at: r.at, rates: rates, whole: covered.Whole()}, err
}
