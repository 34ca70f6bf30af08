package top

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// releases has, for each earlier release, a function that removes the fields of an operation that its agents ignore.
var releases = []func(*Operation){
	func(*Operation) {},
	ignoreShortlist,
	func(o *Operation) {
		ignoreShortlist(o)
		o.Bounds = false
		o.Probes = nil
	},
}

func ignoreShortlist(o *Operation) {
	o.Synopses = false
	o.MaximaOf = nil
	o.Groups = nil
}

// randomNodes returns four nodes whose pods differ in size, and have noise, spikes, gaps and short lives. Some are equal.
func randomNodes(t *testing.T, random *rand.Rand, slots int64) map[string]*state.Source {
	nodes := map[string]*state.Source{}
	for _, name := range []string{"a", "b", "c", "d"} {
		pods := 3 + random.IntN(14)
		sizes := random.Perm(pods + 1)
		nodes[name] = source(t, 15*slots, pods, func(pod int, slot int64) uint64 {
			size := uint64(1 + 5*sizes[pod])
			hasEnded := size%7 == 0 && slot > slots/2
			switch dice := random.IntN(300); {
			case pod == 0, pod > 11:
				return 10
			case hasEnded, dice == 0 && name == "a":
				return 0
			case dice == 1:
				return 3 * size
			}
			return size + random.Uint64N(10)
		})
	}
	return nodes
}

func randomOrder(random *rand.Rand) Order {
	return Order{[]Sort{CPU, Memory}[random.IntN(2)], []Statistic{Last, Mean, Peak, Change}[random.IntN(4)]}
}

func randomRequest(random *rand.Rand, slots int64) Request {
	r := request([]Level{Namespaces, Workloads}[random.IntN(2)], 15*slots, 1+random.IntN(5))
	r.From += random.Int64N(300)
	order := randomOrder(random)
	r.Sort = []Sort{order.Sort, order.Sort, order.Sort, Name}[random.IntN(4)]
	r.By = order.By
	r.Step = 15 * random.Int64N(30)
	r.Max = random.IntN(2) == 0
	r.Text = []string{"", "", "", "1"}[random.IntN(4)]
	for range random.IntN(3) {
		r.Also = append(r.Also, randomOrder(random))
	}
	return r
}

func TestShortlistDoesNotChangeTheResult(t *testing.T) {
	const slots = 600
	for seed := range uint64(12) {
		random := rand.New(rand.NewPCG(seed, 0))
		c := &cluster{nodes: randomNodes(t, random, slots)}
		for i := range 12 {
			c.edit = func(node string, o *Operation) error {
				if node == "b" {
					releases[i%len(releases)](o)
				}
				return nil
			}
			r := randomRequest(random, slots)
			want := c.rank(t, r)
			r.Shortlist = true
			if got := c.rank(t, r); !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d, %+v:\ngot  %s\nwant %s", seed, r, describe(got), describe(want))
			}
		}
	}
}

func TestAlsoHasTheItemsOfOtherRankings(t *testing.T) {
	const slots = 600
	random := rand.New(rand.NewPCG(1, 0))
	c := &cluster{nodes: randomNodes(t, random, slots)}
	for range 20 {
		r := randomRequest(random, slots)
		r.Shortlist = true
		got := c.rank(t, r)
		all := slices.Concat(got.Items, got.Also)
		for _, order := range r.orders() {
			alone := *order
			alone.Also = nil
			for _, want := range c.rank(t, alone).Items {
				if !slices.ContainsFunc(all, func(item Item) bool { return reflect.DeepEqual(item, want) }) {
					t.Fatalf("%+v lacks %s: %s", r, want.Name, describe(got))
				}
			}
		}
	}
}

// A node fails after it has sent its synopses. The items must come from the other nodes.
func TestNodeFailsBetweenTheRuns(t *testing.T) {
	const slots = 600
	for seed := range uint64(8) {
		random := rand.New(rand.NewPCG(seed, 0))
		c := &cluster{nodes: randomNodes(t, random, slots)}
		r := randomRequest(random, slots)
		r.By = Peak // Other scores can rise without a node.
		r.Sort = Memory
		r.Text = ""
		r.Also = nil
		r.Step = 0
		r.Shortlist = true
		withoutB := func(o *Operation, nodes []string, add func(string, []byte) error) error {
			return c.run(o, nodes, func(node string, record []byte) error {
				if node == "b" && !o.Synopses {
					return nil
				}
				return add(node, record)
			})
		}
		ranking, err := Rank(r, withoutB, func(int64) error { return nil })
		if err != nil {
			t.Fatal(err)
		}
		delete(c.nodes, "b")
		got := slices.Collect(ranking.All())
		if want := c.rank(t, r); !reflect.DeepEqual(got, want.Items) {
			t.Errorf("seed %d:\ngot  %s\nwant %s", seed, describe(Result{Items: got}), describe(want))
		}
	}
}

func TestShortlistSparesOtherNodes(t *testing.T) {
	c := &cluster{nodes: map[string]*state.Source{
		"large": source(t, 7200, 1, func(int, int64) uint64 { return 500 }),
		"small": source(t, 7200, 10, func(pod int, slot int64) uint64 {
			if pod == 1 { // That is the namespace of the large pod.
				return 0
			}
			return sawtooth(pod, slot)
		}),
	}}
	requests := map[string]int{}
	c.edit = func(node string, _ *Operation) error { requests[node]++; return nil }
	r := request(Namespaces, 7200, 1)
	r.Shortlist = true
	if got := c.rank(t, r); got.Total != 10 || requests["small"] != 1 || requests["large"] != 2 {
		t.Errorf("got %s after the requests %v", describe(got), requests)
	}
}

func describe(r Result) string {
	text := fmt.Sprintf("total %d, peakStep %d, p95Step %d", r.Total, r.PeakStep, r.P95Step)
	for _, item := range slices.Concat(r.Items, r.Also) {
		text += fmt.Sprintf("\n%s/%s: %d pods, mean %v, peak %v, change %v", item.Namespace, item.Name, item.Pods, item.CPU.Mean, item.CPU.Peak, item.CPU.Change)
	}
	return text
}
