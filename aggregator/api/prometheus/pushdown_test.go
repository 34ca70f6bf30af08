package prometheus

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// mixedFleet returns the fleet of rolledOut with series of sources. One metric has several series per
// container, and NaN. Node-2 approximates the others, and node-1 did so until 20 minutes ago.
func mixedFleet(t *testing.T) *recordedFleet {
	recorded := rolledOut(t, func(s *model.Sample) { // The approximation of container_memory_cache needs these.
		memory, _ := s.Get(model.WorkingSet)
		s.Set(model.Usage, 2*memory)
		s.Set(model.RSS, memory/2)
	})
	delete(recorded.logs, "") // The test data has samples from before a pod was scheduled.
	f, now := recorded.Fleet.(*fakeFleet), time.Now().Unix()
	r := rand.New(rand.NewPCG(5, 6))
	recently := period.Set{{From: now/60*60 - 1200, To: now + 60}}
	counter := func() func(int64) float64 {
		total := 0.0
		return func(int64) float64 {
			total += 100 * r.Float64()
			return total
		}
	}
	gauge := func(int64) float64 {
		if r.IntN(30) == 0 {
			return math.NaN()
		}
		return 1e9 * r.Float64()
	}
	for p := range 5 {
		container := []string{"namespace", []string{"shop", "batch"}[p%2], "pod", fmt.Sprint("pod-1-", p), "container", "app", "image", "unknown"}
		f.collect("node-1", "container_memory_cache", recently, gauge, container...)
		for _, device := range []string{"vda", "vdb"} {
			f.collect("node-1", "container_fs_reads_total", recently, counter(), append(container, "device", device)...)
			f.collect("node-1", "container_fs_writes_total", recently, counter(), append(container, "device", device)...)
		}
	}
	f.collect("node-1", "node_network_receive_bytes_total", recently, counter(), "device", "ens5")
	for _, node := range []string{"node-1", "node-2"} {
		f.collect(node, "node_load1", period.Set{{From: now/60*60 - 7200, To: now + 60}}, gauge)
	}
	return recorded
}

// A queryGenerator creates random queries of the forms that nodes compute, and of similar ones.
type queryGenerator struct{ *rand.Rand }

func (g queryGenerator) oneOf(choices ...string) string { return choices[g.IntN(len(choices))] }

func (g queryGenerator) selector() string {
	name := g.oneOf(
		"container_cpu_usage_seconds_total", "container_memory_working_set_bytes", "container_network_receive_bytes_total",
		"node_memory_working_set_bytes", "container_fs_reads_total", "container_memory_cache", "node_network_receive_bytes_total", "node_load1",
	)
	var matchers []string
	for range g.IntN(3) {
		if strings.HasPrefix(name, "node_") {
			matchers = append(matchers, g.oneOf(`node="node-1"`, `instance!="node-1"`, `kubernetes_node=~"node-.*"`, `kubernetes_node=""`, `pod=""`))
			continue
		}
		matchers = append(matchers, g.oneOf(
			`namespace="shop"`, `namespace!="shop"`, `namespace=~"batch|"`, `namespace=""`, `pod="pod-1-2"`, `pod=~"pod-.-[0-2]"`, `pod!=""`,
			`container=""`, `container!=""`, `container="app"`, `image!=""`, `id="/"`, `job="kubelet"`, `node="node-2"`, `instance=~".*1"`,
			`pod=~"pod-1-1|pod-2-2|`+strings.Repeat("x", 5000)+`"`,
		))
	}
	return name + "{" + strings.Join(matchers, ",") + "}"
}

// operand returns an expression with a series for each selected one.
func (g queryGenerator) operand(offset string) string {
	selector := g.selector()
	text := selector + offset
	if g.IntN(3) > 0 {
		function := g.oneOf(
			"rate", "irate", "increase", "delta", "deriv", "changes", "resets", "avg_over_time", "sum_over_time",
			"min_over_time", "max_over_time", "count_over_time", "last_over_time", "present_over_time", "stddev_over_time",
		)
		text = fmt.Sprintf("%s(%s[%s]%s)", function, selector, g.oneOf("40s", "1m", "5m", "20m"), offset)
		if g.IntN(6) == 0 {
			text = fmt.Sprintf("(%s and %s%s)", text, selector, offset)
		}
	}
	if g.IntN(4) == 0 {
		text = "(" + text + g.comparison() + ")"
	}
	return text
}

// comparison has numbers that no value is near, because rounding would decide the result.
func (g queryGenerator) comparison() string {
	return g.oneOf(" > ", " < ", " >= ", " != ", " > bool ") + g.oneOf("0.4321", "1.2345", "9.8765", "432109876.5")
}

// query returns a query, and whether it is a topk or bottomk.
func (g queryGenerator) query() (text string, ranks bool) {
	offset := g.oneOf("", "", "", " offset 3m")
	text = g.operand(offset)
	grouping := g.oneOf("", "by (namespace)", "by (node)", "by (instance, pod)", "by (container, image, device)", "without (container)", "without (node, instance, pod)", "by (kubernetes_node)")
	if g.IntN(4) == 0 && !strings.Contains(text, "node_") {
		owners := g.oneOf(relabel, relabel, relabel+`{workload="web"}`, relabel+`{namespace="batch"}`, `{__name__=~"namespace_workload_pod:.*"}`)
		text = g.oneOf("", "", "8 * ") + text
		text += " * on (namespace, pod) group_left (" + g.oneOf("", "workload", "workload, workload_type") + ") " + owners + offset
		grouping = g.oneOf("", "by (workload)", "by (namespace, workload_type)", "by (node, workload, container)")
	}
	switch g.IntN(12) {
	case 0:
		text = "8 * " + text
	case 1:
		devices := func() string { return g.oneOf("", `device="vda"`, `namespace="shop"`) }
		text = fmt.Sprintf("rate(container_fs_reads_total{%s}[5m]) + rate(container_fs_writes_total{%s}[5m])", devices(), devices())
	}
	if g.IntN(5) > 0 {
		text = fmt.Sprintf("%s %s (%s)", g.oneOf("sum", "sum", "min", "max", "count", "avg", "group"), grouping, text)
	}
	switch g.IntN(6) {
	case 0:
		return fmt.Sprintf("%s(%d, %s)", g.oneOf("topk", "bottomk"), 1+g.IntN(3), text), true
	case 1:
		return text + g.comparison(), false
	}
	return text, false
}

// times returns the parameters of a range of one step or many. Ranges overlap, so that some are cached.
func (g queryGenerator) times() []string {
	step := []int64{15, 60, 97, 300}[g.IntN(4)]
	end := (time.Now().Unix() - g.Int64N(600)) / step * step
	start := end - []int64{0, 600, 1800}[g.IntN(3)]/step*step
	return []string{"start", fmt.Sprint(start), "end", fmt.Sprint(end), "step", fmt.Sprint(step)}
}

// withoutLabels returns the values of each time by their rank. PromQL does not define which series win a tie.
func withoutLabels(all map[string]float64) map[string]float64 {
	byTime := map[string][]float64{}
	for key, v := range all {
		at := key[strings.LastIndex(key, "]")+1:]
		byTime[at] = append(byTime[at], v)
	}
	ranked := map[string]float64{}
	for at, values := range byTime {
		slices.Sort(values)
		for rank, v := range values {
			ranked[fmt.Sprint(at, " rank ", rank)] = v
		}
	}
	return ranked
}

// difference describes a difference between two results, or is empty. Parts of sums are rounded, so the
// tolerance is relative to the largest value.
func difference(got, want map[string]float64) string {
	tolerance := 0.0
	for _, v := range want {
		if !math.IsNaN(v) && !math.IsInf(v, 0) {
			tolerance = max(tolerance, 1e-8*math.Abs(v))
		}
	}
	for key, v := range want {
		g, ok := got[key]
		if equal := g == v || math.IsNaN(g) && math.IsNaN(v) || math.Abs(g-v) <= tolerance; !ok || !equal {
			return fmt.Sprintf("%s is %v (present: %t), want %v", key, g, ok, v)
		}
	}
	if len(got) != len(want) {
		return fmt.Sprintf("%d values, want %d", len(got), len(want))
	}
	return ""
}

func TestPushdownKeepsResults(t *testing.T) {
	still(t, func(t *testing.T) { testPushdownKeepsResults(t, 0, 600) })
}

func TestPushdownKeepsResults_Slow(t *testing.T) {
	testenv.Slow(t, "runs 4800 random queries")
	still(t, func(t *testing.T) { testPushdownKeepsResults(t, 600, 2400) })
}

func testPushdownKeepsResults(t *testing.T, firstSeed, seeds int) {
	f := mixedFleet(t)
	pushing, plain := handlerOf(f), handlerOf(f, func(c *promql.Config) { c.NoPushdown = true })
	withValues := 0
	for seed := firstSeed; seed < firstSeed+seeds; seed++ {
		g := queryGenerator{rand.New(rand.NewPCG(uint64(seed), 1))}
		text, ranks := g.query()
		for range 2 {
			parameters := append(g.times(), "query", text)
			got, want := values(t, get(pushing, "/api/v1/query_range", parameters...)), values(t, get(plain, "/api/v1/query_range", parameters...))
			if ranks {
				got, want = withoutLabels(got), withoutLabels(want)
			}
			if d := difference(got, want); d != "" {
				t.Errorf("seed %d: %.300s, %v: %s", seed, text, parameters[:6], d)
			}
			withValues += min(1, len(want))
		}
	}
	if withValues < seeds || f.joins.Load() < int32(seeds/30) {
		t.Errorf("of %d queries, only %d had values and %d were joins", 2*seeds, withValues, f.joins.Load())
	}
}

// Rankings, joins and the cache work for the series of sources as for the summary.
func TestSourcesArePushedDown(t *testing.T) { still(t, testSourcesArePushedDown) }

func testSourcesArePushedDown(t *testing.T) {
	recorded := mixedFleet(t)
	f := recorded.Fleet.(*fakeFleet)
	f.replies = f.replies[:1] // The other node lacks the source, which would keep results from the cache.
	h, end := handlerOf(recorded), time.Now().Unix()/60*60
	const rate = "rate(container_fs_reads_total[3m])"
	for _, text := range []string{
		"topk(2, " + rate + ")",
		"topk(2, sum by (node, pod) (" + rate + "))",
		"sum by (workload) (" + rate + " * on (namespace, pod) group_left (workload) " + relabel + ")",
	} {
		for _, wantSteps := range []int64{16, 4} { // The newest steps are not cached.
			f.steps.Store(0)
			got := values(t, get(h, "/api/v1/query_range", "query", text, "start", fmt.Sprint(end-900), "end", fmt.Sprint(end), "step", "60"))
			if steps := f.steps.Load(); len(got) == 0 || steps < wantSteps || steps > wantSteps+1 || f.selected.Load() > 0 {
				t.Errorf("%s: %d values from %d steps and %d raw reads, want %d steps", text, len(got), steps, f.selected.Load(), wantSteps)
			}
		}
	}
}
