package growth

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/report/trend"
	"github.com/rollcall-metrics/rollcall/aggregator/search"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
)

const (
	// searchEvery is the interval of a [LeakSearch].
	searchEvery = 5 * time.Minute
	// risingWindow is how long a leak takes to show.
	risingWindow = time.Hour
)

// A LeakSearch finds the containers whose memory has risen, together with the rules. That reads an hour of all containers, which
// in a large cluster takes longer than a request may. It also remembers the leaks. It is safe for concurrent use.
type LeakSearch struct {
	*search.Runner[rising]
	resolution time.Duration

	mu    sync.Mutex
	leaks leaks
}

type leaks = search.Findings[container, growth.Container]

// rising has the containers whose anonymous memory has risen in the last [risingWindow].
type rising struct {
	// rates are in bytes per second.
	rates map[labels.Labels]float64
	gaps  search.Gaps
}

// NewLeakSearch returns a search without a result.
func NewLeakSearch(env search.Env) *LeakSearch {
	plan := search.Plan[rising]{
		Queries: []search.Query{{Text: risingQuery(containers), Window: risingWindow}},
		Conclude: func(results []search.Result) *rising {
			found := &rising{rates: map[labels.Labels]float64{}, gaps: results[0].Gaps}
			for _, sample := range results[0].Series {
				found.rates[sample.Metric] = sample.F
			}
			return found
		},
	}
	runner := search.NewRunner(env, searchEvery, func(time.Time, *rising) search.Plan[rising] { return plan })
	return &LeakSearch{Runner: runner, resolution: env.Resolution}
}

func risingQuery(of model.Matchers) string {
	const text = "max by (node, namespace, pod, container) (deriv(%s[%.0fs]) > %d)"
	return fmt.Sprintf(text, of.Selector("container_memory_rss"), risingWindow.Seconds(), leastRate)
}

// gapsOf returns the gaps of the queries that a request has run itself.
func (s *LeakSearch) gapsOf(covered *coverage.Coverage, err error) search.Gaps {
	if err != nil {
		return search.Gaps{{Failed: true}}
	}
	return search.GapsOf(covered, time.Now().Add(-risingWindow), s.resolution)
}

// hold adds the earlier leaks whose outcome is unknown to some new ones, and remembers them all.
func (s *LeakSearch) hold(found leaks, outcomeOf func(container) search.Outcome) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found.Hold(s.leaks, outcomeOf)
	s.leaks = maps.Clone(found)
}

// findRising returns containers whose memory has risen, including all of a namespace unless that is empty. The
// result of the rules' round also has the pods of namespaces that the caller may not see.
func (s *Source) findRising(ctx context.Context, r *trend.Reader, namespace string) *rising {
	if found := s.Search.Recent(); found != nil && !found.gaps.HasFailed() {
		return found
	}
	of := containers
	if namespace != "" {
		of = of.With(model.Equal(model.NamespaceLabel, namespace))
	}
	rates := r.Values(ctx, risingQuery(of))
	covered, err := r.Finish()
	return &rising{rates: rates, gaps: s.Search.gapsOf(&covered, err)}
}
