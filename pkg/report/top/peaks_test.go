package top

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A cluster runs rankings on its nodes.
type cluster struct {
	nodes map[string]*state.Source
	// edit, if not nil, may change a node's operation. Its error is that of the run, and the node sends nothing.
	edit func(node string, o *Operation) error

	runs        int
	probedSlots int64
}

func (c *cluster) run(o *Operation, nodes []string, add func(string, []byte) error) (failure error) {
	c.runs++
	for _, p := range o.Probes {
		c.probedSlots += p.slots()
	}
	if nodes == nil {
		nodes = slices.Sorted(maps.Keys(c.nodes))
	}
	body, _ := json.Marshal(o)
	for _, node := range nodes {
		var sent Operation
		err := json.Unmarshal(body, &sent)
		if err == nil && c.edit != nil {
			err = c.edit(node, &sent)
		}
		if err == nil {
			err = sent.Run(c.nodes[node], &state.Filter{}, func(record []byte) error { return add(node, record) })
		}
		failure = cmp.Or(failure, err)
	}
	return failure
}

func (c *cluster) rank(t *testing.T, r Request) Result {
	t.Helper()
	var reserved int64
	ranking, err := Rank(r, c.run, func(bytes int64) error { reserved += bytes; return nil })
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range ranking.best {
		reserved -= s.size()
	}
	if r.Limit == 0 && reserved != 0 {
		t.Errorf("%d bytes remain reserved beyond those of the items", reserved)
	}
	ranking.Items = slices.Collect(ranking.All())
	return ranking.Result
}

const spikySeconds = 20 * 3600 // in buckets of 20 slots

// spiky returns two nodes whose highest values share a bucket, but no slot. Their sum is highest in the slot 3000.
func spiky(t *testing.T) *cluster {
	c := &cluster{nodes: map[string]*state.Source{}}
	for node, own := range map[string]int64{"a": 100, "b": 101} {
		c.nodes[node] = source(t, spikySeconds, 1, func(_ int, slot int64) uint64 {
			return max(10, map[int64]uint64{own: 900, 3000: 600}[slot])
		})
	}
	return c
}

func TestPeakOfAGroupIsThatOfOneSlot(t *testing.T) {
	for _, step := range []int64{0, 600} {
		r := request(Namespaces, spikySeconds, 0)
		r.Step = step
		c := spiky(t)
		result := c.rank(t, r)
		got := result.Items[0].CPU
		if got.Peak != 1200 || got.PeakAt != t0+15*3000 || got.PeakAtMost != 0 || got.P95 != 20 || got.Change != 1180 {
			t.Errorf("with the step %d: got %+v", step, got)
		}
		if result.PeakStep != 15 || result.P95Step != 300 || c.probedSlots != 2*2*20 {
			t.Errorf("with the step %d: got %+v after %d probed slots", step, result, c.probedSlots)
		}
	}
}

func TestPeaksWithoutProbes(t *testing.T) {
	c := spiky(t)
	if got := c.rank(t, request(Namespaces, 3600, 0)).Items[0].CPU; got.Peak != 910 || c.runs != 1 {
		t.Errorf("an hour: got %+v after %d runs", got, c.runs)
	}
	c = spiky(t)
	delete(c.nodes, "b")
	if got := c.rank(t, request(Namespaces, spikySeconds, 0)).Items[0].CPU; got.Peak != 900 || got.PeakAtMost != 0 || c.runs != 1 {
		t.Errorf("one node: got %+v after %d runs", got, c.runs)
	}
}

func TestUnfinishedSearch(t *testing.T) {
	for name, tc := range map[string]struct {
		// From this run on, the node b fails with err, or else has a released agent.
		run  int
		err  error
		want [3]float64 // peak, peakAtMost, peakStep
	}{
		"the first probe fails": {2, ErrIncomplete, [3]float64{900, 1800, 300}},
		"a later probe fails":   {3, ErrIncomplete, [3]float64{910, 1200, 15}},
		"a released agent":      {1, nil, [3]float64{109, 0, 300}},
		"a rollback in between": {3, nil, [3]float64{910, 1200, 15}},
	} {
		c := spiky(t)
		c.edit = func(node string, o *Operation) error {
			if node != "b" || c.runs < tc.run {
				return nil
			}
			o.Bounds = false
			o.Probes = nil
			return tc.err
		}
		result := c.rank(t, request(Namespaces, spikySeconds, 0))
		stats := result.Items[0].CPU
		if got := [3]float64{stats.Peak, stats.PeakAtMost, float64(result.PeakStep)}; got != tc.want {
			t.Errorf("%s: got %v, want %v", name, got, tc.want)
		}
	}
}

func TestPeakOccurredWithoutBudget(t *testing.T) {
	c := spiky(t)
	r := request(Namespaces, spikySeconds, 0)
	m := merger{Request: &r, reserve: func(int64) error { return nil }, open: map[key]*summary{}}
	if err := c.run(&Operation{Request: r, Bounds: true}, nil, m.add); err != nil {
		t.Fatal(err)
	}
	f := peakFinder{Request: &r, run: c.run, reserve: m.reserve, groups: slices.Collect(maps.Values(m.open))}
	if err := f.find(new(Result)); err != nil {
		t.Fatal(err)
	}
	if got := r.stats(f.groups[0], cpu); got.Peak != 910 || got.PeakAt != t0+1500 || got.PeakAtMost != 1200 {
		t.Errorf("got %+v", got)
	}
}

// Three nodes have noise, spikes and gaps. Rankings must equal those of the sums of all slots.
func TestRandomPeaks(t *testing.T) {
	const slots, pods = 1200, 13
	for seed := range uint64(24) {
		random := rand.New(rand.NewPCG(seed, 0))
		c := &cluster{nodes: map[string]*state.Source{}}
		of := []Level{Namespaces, Workloads}[seed%2]
		sums := map[string]*[slots]float64{}
		for _, node := range []string{"a", "b", "c"} {
			c.nodes[node] = source(t, 15*slots, pods, func(pod int, slot int64) uint64 {
				v := 1 + random.Uint64N(20)
				switch dice := random.IntN(200); {
				case pod == 0:
					return v
				case dice == 0:
					v *= 4
				case dice < 5 && node != "a":
					v = 0
				}
				name := fmt.Sprint("team-", pod%10)
				if of == Workloads {
					name += fmt.Sprint("/web", pod)
				}
				if sums[name] == nil {
					sums[name] = new([slots]float64)
				}
				sums[name][slot] += float64(v)
				return v
			})
		}
		first := random.Int64N(100)
		r := request(of, 15*slots, random.IntN(6))
		r.From += 15*first - 7
		r.By = []Statistic{Peak, Change}[random.IntN(2)]
		r.Step = 15 * random.Int64N(30)
		r.P95OfSlots = seed%3 == 0
		r.Shortlist = seed%8 >= 2
		c.edit = func(node string, o *Operation) error {
			if node == "c" && seed%8 >= 6 {
				ignoreShortlist(o)
			}
			return nil
		}
		score := func(name string) float64 {
			values := sums[name][first:]
			if r.By == Change {
				return slices.Max(values) - slices.Min(values)
			}
			return slices.Max(values)
		}
		names := slices.SortedFunc(maps.Keys(sums), func(a, b string) int { return cmp.Or(cmp.Compare(score(b), score(a)), cmp.Compare(a, b)) })
		result := c.rank(t, r)
		for i, name := range names[:cmp.Or(r.Limit, len(names))] {
			item := result.Items[i]
			values := sums[name][first:]
			peak := slices.Max(values)
			at := t0 + 15*(first+int64(slices.Index(values, peak)))
			got := fmt.Sprintln(key{namespace: item.Namespace, name: item.Name}.text(), item.CPU.Peak, item.Memory.Peak/(1<<20), item.CPU.PeakAt, item.CPU.Change, item.CPU.PeakAtMost)
			if want := fmt.Sprintln(name, peak, peak, at, peak-slices.Min(values), 0); got != want {
				t.Errorf("seed %d: got %swant %s", seed, got, want)
			}
			p95 := slices.Sorted(slices.Values(values))[(95*len(values)-1)/100]
			if r.P95OfSlots && (item.CPU.P95 != p95 || result.P95Step != 0) {
				t.Errorf("seed %d: %s has the p95 %v over %d s, want %v", seed, name, item.CPU.P95, result.P95Step, p95)
			}
		}
	}
}

// The highest slots of the nodes overlap for 5 s.
func TestPeakOfDifferentIntervals(t *testing.T) {
	c := &cluster{nodes: map[string]*state.Source{
		"a": sourceOf(t, slotRun{0, 20, []uint64{1, 1, 9}}, slotRun{60, 60, []uint64{2}}),
		"b": sourceOf(t, slotRun{0, 15, []uint64{1, 1, 7, 1, 1, 1, 1, 1}}),
	}}
	for _, seconds := range []int64{120, 7200, 14 * 86400} {
		got := c.rank(t, request(Namespaces, seconds, 0)).Items[0].CPU
		if got.Peak != 16 || got.PeakAt != t0+40 || got.PeakAtMost != 0 {
			t.Errorf("over %d s: got %+v", seconds, got)
		}
	}
}

func TestPeaksWithSharedBounds(t *testing.T) {
	const seconds, pods = 30 * MaxSteps, 20
	node := source(t, seconds, pods, func(pod int, slot int64) uint64 {
		if slot == int64(100*pod) {
			return 50
		}
		return uint64(1 + slot%7)
	})
	c := &cluster{nodes: map[string]*state.Source{"a": node, "b": node}}
	r := request(Workloads, seconds, 0)
	r.Step = 30
	for _, item := range c.rank(t, r).Items {
		if got := item.CPU; got.Peak != 100 || got.Change != 98 || got.PeakAtMost != 0 {
			t.Errorf("%s has the peak %v, at most %v, and the change %v", item.Name, got.Peak, got.PeakAtMost, got.Change)
		}
	}
}

func TestSearchContinuesWithACopy(t *testing.T) {
	c := spiky(t)
	ranking, err := Rank(request(Namespaces, spikySeconds, 0), func(o *Operation, nodes []string, add func(string, []byte) error) error {
		if err := c.run(o, nodes, add); err != nil || len(o.Probes) == 0 {
			return err
		}
		return ErrIncomplete
	}, func(int64) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	if got := slices.Collect(ranking.All())[0].CPU; got.Peak != 1200 {
		t.Errorf("got %+v", got)
	}
}

func TestBatchesAreValidOperations(t *testing.T) {
	half := task{probe: Probe{Interval: 1, Periods: period.Set{{To: maxProbedSlots / 2}}}}
	var got []int
	for _, batch := range batchesOf(slices.Repeat([]task{half}, 5)) {
		got = append(got, len(batch))
	}
	if !slices.Equal(got, []int{2, 2, 1}) {
		t.Errorf("the batches have %v tasks", got)
	}
}

func TestInvalidProbes(t *testing.T) {
	for name, p := range map[string]Probe{
		"metric":     {Metric: 2, Interval: 15},
		"interval":   {},
		"odd period": {Interval: 15, Periods: period.Set{{From: 1, To: 30}}},
		"order":      {Interval: 15, Periods: period.Set{{From: 60, To: 90}, {From: 15, To: 30}}},
		"size":       {Interval: 15, Periods: period.Set{{To: t0}}},
	} {
		o := Operation{Request: request(Namespaces, 60, 0), Probes: []Probe{p}}
		if o.Run(&state.Source{}, &state.Filter{}, nil) == nil {
			t.Errorf("%s: the probe is accepted", name)
		}
	}
}

func TestDamagedProbeAddsNothing(t *testing.T) {
	for name, record := range map[string][]byte{
		"index":    appendProbed(nil, 1, []float64{1, 2}),
		"short":    appendProbed(nil, 0, []float64{1}),
		"long":     appendProbed(nil, 0, []float64{1, 2, 3}),
		"negative": appendProbed(nil, 0, []float64{1, -2}),
	} {
		sums := [][]float64{{0, 0}}
		if err := (&probeSums{byProbe: sums}).add(record); err == nil || slices.Max(sums[0]) != 0 {
			t.Errorf("%s: got %v, %v", name, sums, err)
		}
	}
}
