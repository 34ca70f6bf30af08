package fleet

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// fussyAgents take 100 ms. On node-0, they reject any request for the pod "poison".
type fussyAgents struct{ *fakeAgents }

func (f fussyAgents) Series(ctx context.Context, node string, r *eval.Request, tail agents.Tail, reserve func(int) bool, each agents.RecordsFunc) (agents.SeriesReply, error) {
	time.Sleep(100 * time.Millisecond)
	for _, o := range r.Operations {
		if node == "node-0" && o.Matchers.Required("pod") == "poison" {
			return agents.SeriesReply{}, errors.New("the query needs too much memory")
		}
	}
	return f.fakeAgents.Series(ctx, node, r, tail, reserve, each)
}

// A panel is one query of a dashboard.
type panel struct {
	matchers []string
	// namespaces are those that the caller may see, or nil for all.
	namespaces []string
	limit      int
	// cancelAfter is 0 unless the caller leaves.
	cancelAfter time.Duration
	want        string
}

func (p *panel) run(t *testing.T, f *Fleet) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	if p.cancelAfter > 0 {
		time.AfterFunc(p.cancelAfter, cancel)
	}
	m := eval.NewMerger(counting(p.matchers...), p.limit)
	outcomes, err := f.Scoped(query.Policy{Anonymous: true, Namespaces: p.namespaces}).Series(Gathered(ctx), []*eval.Merger{m}, 5*time.Second)
	got := "failed"
	if err == nil {
		got = fmt.Sprintf("%v from %d nodes", counted(m), outcomes[0].Coverage.Answered)
	}
	if got != p.want {
		t.Errorf("%+v: got %s, %v", p, got, err)
	}
}

func TestConcurrentQueriesShareRequests(t *testing.T) {
	const size = 70
	for name, other := range map[string]panel{
		"an equal query":      {limit: 1, want: "210 from 70 nodes"},
		"another scope":       {namespaces: []string{"shop"}, limit: 1, want: "140 from 70 nodes"},
		"too large a result":  {want: "failed"},
		"a caller who leaves": {limit: 1, cancelAfter: 50 * time.Millisecond, want: "0 from 0 nodes"},
		"a query that fails":  {matchers: []string{"pod", "poison"}, limit: 1, want: "0 from 69 nodes"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var nodes []string
				for i := range size {
					nodes = append(nodes, fmt.Sprint("node-", i))
				}
				f, a := seriesFleet(t, nodes...)
				f.Agents = fussyAgents{a}
				var loading sync.WaitGroup
				loading.Go(func() { other.run(t, f) })
				synctest.Wait()
				(&panel{limit: 1, want: "210 from 70 nodes"}).run(t, f)
				loading.Wait()
				if len(a.asked) != size {
					t.Errorf("%d nodes have served %d requests", size, len(a.asked))
				}
			})
		})
	}
}
