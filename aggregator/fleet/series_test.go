package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

const cfsPeriods = "container_cpu_cfs_periods_total"

// Series serves a series of the node, of shop and of vault. The node "off" has no source, and the kubelet
// of the node "silent" is down. The node "careless" ignores the scope.
func (f *fakeAgents) Series(ctx context.Context, node string, r *eval.Request, _ agents.Tail, _ func(int) bool, each agents.RecordsFunc) (reply agents.SeriesReply, err error) {
	_, _ = f.Select(ctx, node, model.Query{}, nil)
	var m eval.Memory
	now := cmp.Or(r.Ended, time.Now().Unix())
	sampled := period.Set{{From: now - 3600, To: now}}
	if node != "off" {
		m.AddCollection(labelled.Collection{Source: labelled.Cadvisor, Interval: time.Minute, Enabled: sampled, Stored: sampled})
		for _, namespace := range []string{"", "shop", "vault"} {
			s := labelled.Series{Labels: labels.FromStrings("__name__", cfsPeriods, "instance", node, "namespace", namespace, "node", node).WithoutEmpty(), Interval: time.Minute}
			for t := now - 3600; t < now; t += 60 {
				s.Points = append(s.Points, aggregate.Point{T: t * 1000, V: 1})
			}
			m.AddSeries(s)
		}
	}
	r.Operations = slices.Clone(r.Operations)
	for i := 0; node == "careless" && i < len(r.Operations); i++ {
		r.Operations[i].Scope = eval.Scope{Namespaces: []string{"shop", "vault"}, Nodes: true}
	}
	if node == "silent" {
		reply.SampleGaps = query.SampleGaps{Why: "its kubelet is down", Newest: now - 1800, Resolution: 15 * time.Second}
	}
	reply.Report, err = (&eval.Node{Sources: &m, Resolution: 15 * time.Second, Sampled: sampled}).Run(ctx, r, func(i int, record []byte) error {
		return each(i, [][]byte{record})
	})
	return reply, err
}

func seriesFleet(t *testing.T, expected ...string) (*Fleet, *fakeAgents) {
	a := &fakeAgents{}
	fan := fanout.New(fanout.Config{}, a, prometheus.NewRegistry())
	t.Cleanup(fan.Close)
	f := newFleet(t, nodes(expected), true, fan, a)
	f.Resolution = 15 * time.Second
	return f, a
}

// counting returns the operation that counts the current series that have some label values.
func counting(pairs ...string) eval.Operation {
	now := time.Now().UnixMilli()
	o := eval.Operation{Kind: eval.Aggregate, Start: now, End: now, Lookback: time.Minute, Operator: aggregate.Count}
	for pair := range slices.Chunk(append(pairs, "__name__", cfsPeriods), 2) {
		o.Matchers = append(o.Matchers, labels.MustNewMatcher(labels.MatchEqual, pair[0], pair[1]))
	}
	return o
}

func counted(m *eval.Merger) (n float64) {
	for _, g := range m.Groups() {
		n += g.Values[0]
	}
	return n
}

func TestSeriesWithinTheScope(t *testing.T) {
	shop, everywhere := query.Namespaces{Names: []string{"shop"}, Hidden: 1}, query.Namespaces{All: true}
	for name, c := range map[string]struct {
		rights   rights
		served   []string
		matchers []string
		want     float64
		asked    string
	}{
		"all rights":               {rights: rights{true, everywhere}, want: 6, asked: "a careless"},
		"served namespaces":        {rights: rights{true, everywhere}, served: []string{"shop"}, want: 4, asked: "a careless"},
		"one instance":             {rights: rights{true, everywhere}, matchers: []string{"instance", "a"}, want: 3, asked: "a"},
		"no kubernetes_node":       {rights: rights{true, everywhere}, matchers: []string{"kubernetes_node", ""}, want: 6, asked: "a careless"},
		"namespace without pods":   {rights: rights{true, everywhere}, matchers: []string{"namespace", "empty"}},
		"tenant":                   {rights: rights{false, shop}, want: 2, asked: "a careless"},
		"tenant and one node":      {rights: rights{false, shop}, matchers: []string{"node", "a"}, want: 1, asked: "a careless"},
		"tenant who may see nodes": {rights: rights{true, shop}, want: 4, asked: "a careless"},
		"only nodes":               {rights: rights{nodes: true}, want: 2, asked: "a careless"},
		"another's namespace":      {rights: rights{true, shop}, matchers: []string{"namespace", "vault"}},
		"no rights":                {},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, a := seriesFleet(t, "a", "careless")
				m := eval.NewMerger(counting(c.matchers...), 100)
				outcomes, err := f.Scoped(query.Policy{Namespaces: c.served}).Series(query.WithCaller(t.Context(), query.NewCaller(c.rights)), []*eval.Merger{m}, time.Minute)
				if err != nil {
					t.Fatal(err)
				}
				covered := outcomes[0].Coverage
				if slices.Sort(a.asked); counted(m) != c.want || strings.Join(a.asked, " ") != c.asked || !covered.WholeExceptSampleGaps() {
					t.Errorf("counted %v on %v, want %v on %q; coverage %+v", counted(m), a.asked, c.want, c.asked, covered)
				}
				if !c.rights.nodes && (len(covered.Nodes) > 0 || len(covered.LeftOut) == 0) {
					t.Errorf("the coverage names %v, and leaves out %v", covered.Nodes, covered.LeftOut)
				}
			})
		})
	}
}

func TestSeriesOfASourceThatIsOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, a := seriesFleet(t, "a", "off", "silent")
		approximated := counting()
		approximated.Optional, approximated.OnlyEnabled = true, true
		mergers := []*eval.Merger{eval.NewMerger(counting("node", "a"), 100), eval.NewMerger(counting(), 100), eval.NewMerger(approximated, 100)}
		outcomes, err := f.Scoped(anonymous).Series(t.Context(), mergers, time.Minute)
		if err != nil || len(a.asked) != 3 {
			t.Fatalf("requests to %v: %v", a.asked, err)
		}
		for i, want := range []string{"3 true [] 0 0", "6 false [] 1 0", "6 true [off] 1 0"} {
			o := &outcomes[i]
			if got := fmt.Sprint(counted(mergers[i]), o.Coverage.WholeExceptSampleGaps(), o.Skipped, len(o.Disabled), len(o.Coverage.Lacking())); got != want {
				t.Errorf("operation %d: got %s, want %s", i, got, want)
			}
		}
		if text := outcomes[1].Coverage.UncollectedText(); !strings.Contains(text, "cadvisor on node off") || !strings.Contains(text, "sources.kubeletMetrics") {
			t.Errorf("got %q", text)
		}
	})
}

func TestSeriesOfADepartedNodeEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, o := newHolding(t, map[string][]string{"x": {"a"}}), counting("node", "x")
		o.Start, o.End, o.Step = (h.hour.To-1)*1000, h.hour.To*1000, time.Second
		m := eval.NewMerger(o, 100)
		outcomes, err := h.Scoped(anonymous).Series(t.Context(), []*eval.Merger{m}, time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		if g, c := m.Groups(), outcomes[0].Coverage; len(g) != 1 || g[0].Values[0] != 3 || !eval.IsAbsent(g[0].Values[1]) || !c.WholeExceptSampleGaps() || c.FromCopies != 1 {
			t.Errorf("got %v with the coverage %+v", g, c)
		}
	})
}

func TestSeriesFailsAsAWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, _ := seriesFleet(t, "a", "b")
		_, err := f.Scoped(anonymous).Series(t.Context(), []*eval.Merger{eval.NewMerger(counting(), 0)}, time.Minute)
		if _, ok := errors.AsType[*aggregate.TooMuchError](err); !ok {
			t.Errorf("beyond the limit: got %v", err)
		}
		_, err = f.Scoped(anonymous).Series(t.Context(), []*eval.Merger{eval.NewMerger(eval.Operation{}, 1)}, time.Minute)
		if e, ok := errors.AsType[*query.Error](err); !ok || e.Code != query.Invalid {
			t.Errorf("invalid operation: got %v", err)
		}
	})
}
