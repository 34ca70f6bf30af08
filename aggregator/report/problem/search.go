package problem

import (
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/search"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// searchEvery is the interval of a [Search]. The kubelet measures volumes once a minute.
const searchEvery = time.Minute

// A Search finds the full volumes and the throttled containers of all namespaces.
type Search = search.Runner[searchReport]

// A searchReport is the result of a [Search].
type searchReport struct {
	at        time.Time
	volumes   volumeReport
	throttled throttlingReport
}

// NewSearch returns a search without a result.
func NewSearch(env search.Env) *Search {
	return search.NewRunner(env, searchEvery, func(at time.Time, last *searchReport) search.Plan[searchReport] {
		if last == nil {
			last = new(searchReport)
		}
		window := env.Resolution
		if at.Sub(last.at) > volumeStartUp { // A full volume may have vanished unnoticed.
			window = volumeStartUp
		}
		return search.Plan[searchReport]{
			Queries: append([]search.Query{throttlingQuery()}, volumeQueries(window, last.volumes)...),
			Conclude: func(results []search.Result) *searchReport {
				return &searchReport{at: at, throttled: last.throttled.next(results[0]), volumes: last.volumes.next(results[1:])}
			},
		}
	})
}

// skipGaps records the gaps of a search that concern the selected pods. data names what the search reads, and total counts
// the nodes of the cluster.
func (r *run) skipGaps(t problems.Type, data string, gaps search.Gaps, total int) {
	if gaps.HasFailed() {
		r.skip("the search of "+data+" failed or timed out", t)
		return
	}
	lacking := map[string]bool{}
	var uncollected search.Gap
	for _, g := range gaps {
		if !r.needs(g.Node) {
			continue
		}
		lacking[g.Node] = true
		if uncollected.Why == "" {
			uncollected = g
		}
	}
	if len(lacking) == 0 {
		return
	}
	if !r.selectsAll() {
		total = len(r.nodesOfPods())
	}
	nodes := fmt.Sprintf("%d of %s", len(lacking), obs.Count(max(len(lacking), total), "node"))
	if uncollected.Why == "" {
		r.skip(fmt.Sprintf("%s on %s could not be read in full", data, nodes), t)
		return
	}
	r.unchecked = append(r.unchecked, problems.Unchecked{
		Types: []problems.Type{t},
		Why:   fmt.Sprintf("%s are missing for %s: %s", data, nodes, uncollected.Why),
		Off:   uncollected.Off && len(lacking) >= total,
	})
}
