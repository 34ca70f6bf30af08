package eval

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

const (
	counter          = "container_cpu_cfs_periods_total"
	begin      int64 = 1_800_000_000_000
	slot             = 15 * time.Second
	splitLimit       = 100 // bytes
)

var everything = Scope{AllNamespaces: true, Nodes: true}

func matching(name string) model.Matchers { return model.Matchers{model.Equal(model.NameLabel, name)} }

// run sends an operation through its encoding to the nodes, and merges their records.
func run(t *testing.T, o Operation, nodes ...*Node) *Merger {
	t.Helper()
	sent, filter := o.Split(splitLimit)
	body, _ := json.Marshal(Request{Operations: []Operation{sent}})
	r, err := ParseRequest(body)
	if err != nil {
		t.Fatal(err)
	}
	m := NewMerger(o, 1e8)
	for _, n := range nodes {
		var records [][]byte
		_, err := n.Run(t.Context(), r, func(_ int, record []byte) error {
			records = append(records, bytes.Clone(record))
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		sentRecords := len(records)
		records = filter.Apply(records)
		if len(filter.matchers) == 0 && sent.Scope.AllNamespaces == o.Scope.AllNamespaces && len(records) < sentRecords {
			t.Errorf("the node sent %d records outside the scope", sentRecords-len(records))
		}
		if err := m.Add(records...); err != nil {
			t.Fatal(err)
		}
	}
	return m
}

// minutely returns a node with a counter in each namespace, which is 0, 60 and 120 at those seconds.
func minutely(namespaces ...string) *Node {
	var m Memory
	for _, namespace := range namespaces {
		m.AddSeries(labelled.Series{
			Labels: labels.FromStrings(model.NameLabel, counter, "namespace", namespace).WithoutEmpty(), Source: labelled.Cadvisor, Interval: time.Minute,
			Points: []aggregate.Point{{T: begin, V: 0}, {T: begin + 60_000, V: 60}, {T: begin + 120_000, V: 120}},
		})
	}
	return &Node{Sources: &m, Resolution: slot}
}

func TestPointsOfSelectors(t *testing.T) {
	for name, c := range map[string]struct {
		window, lookback time.Duration
		ended            int64
		want             string // seconds=value
	}{
		"measurements":   {want: "120=120"},
		"long window":    {window: 150 * time.Second, want: "120=120"},
		"short window":   {window: time.Minute, want: "90=90 105=105 120=120 135=135 150=150 165=165 180=180 195=195"},
		"long lookback":  {lookback: 5 * time.Minute, want: "120=120"},
		"short lookback": {lookback: time.Minute, want: "120=120 180=120 240=120 270=NaN"},
		"departed node":  {lookback: time.Minute, ended: begin/1000 + 135, want: "120=120 135=NaN"},
	} {
		t.Run(name, func(t *testing.T) {
			o := Operation{Kind: Select, Scope: everything, Start: begin + 90_000, End: begin + 600_000, Window: c.window, Lookback: c.lookback}
			m := NewMerger(o, 100)
			if _, err := minutely("shop").Run(t.Context(), &Request{Operations: []Operation{o}, Ended: c.ended}, func(_ int, b []byte) error { return m.Add(b) }); err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, p := range m.Series()[0].Points {
				got = append(got, fmt.Sprint((p.T-begin)/1000, "=", p.V))
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("got %v, want %s", got, c.want)
			}
		})
	}
}

func TestHavingOmitsOnlyWholeGroups(t *testing.T) {
	for name, c := range map[string]struct {
		scope Scope
		above float64
		want  int
	}{
		"passes":                        {everything, 200, 1},
		"fails":                         {everything, 240, 0},
		"passes, but none of its parts": {Scope{Namespaces: []string{"shop", "vault"}}, 200, 1},
	} {
		o := Operation{
			Kind: Aggregate, Scope: c.scope, Start: begin + 120_000, End: begin + 120_000, Lookback: time.Minute,
			Operator: aggregate.Sum, Having: aggregate.Comparison{Op: ">", Number: c.above},
		}
		if got := run(t, o, minutely("shop", "vault")).Groups(); len(got) != c.want || c.want > 0 && got[0].Values[0] != 240 {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestRankingWithinOneNamespace(t *testing.T) {
	o := Operation{
		Kind: Aggregate, Scope: Scope{Namespaces: []string{"0"}}, Start: begin, End: begin, Lookback: time.Minute,
		Operator: aggregate.Sum, Grouping: []string{"node", "pod"}, Top: 1,
	}
	var sent []float64
	err := gauges("a", 1, 9, 3, 9, 2).Aggregate(t.Context(), &o, 0, func(g *Group) error {
		sent = append(sent, g.Values[0])
		return nil
	})
	if err != nil || !slices.Equal(sent, []float64{3}) {
		t.Errorf("the node sent %v, %v; want only 3", sent, err)
	}
}

func TestLongListsOfNodesAreNotSent(t *testing.T) {
	for _, label := range []string{"node", "instance", "kubernetes_node"} {
		list := model.OneOf(label, []string{"a", strings.Repeat("b", splitLimit)})
		o := Operation{Kind: Aggregate, Matchers: matching("node_load1").With(list), Operator: aggregate.Sum, Grouping: []string{label}}
		if sent, _ := o.Split(splitLimit); len(sent.Matchers) != 1 || !o.GroupsByNode() {
			t.Errorf("%s: sent %v; groups by node: %t", label, sent.Matchers, o.GroupsByNode())
		}
	}
}

func TestOversizedRequests(t *testing.T) {
	pattern := strings.Repeat("x{1000}", 200)
	for want, operations := range map[string]string{
		"bytes, and the limit": strings.Repeat("{},", MaxBody/3) + "{}",
		"are not between":      strings.Repeat("{},", MaxOperations) + "{}",
		"counting repetitions": `{"join":{"info":{"matchers":[["pod","=~","` + pattern + `"]]}}}`,
	} {
		if _, err := ParseRequest([]byte(`{"operations":[` + operations + `]}`)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestScope(t *testing.T) {
	n := minutely("", "shop", "vault")
	for name, c := range map[string]struct {
		scope Scope
		want  int
	}{
		"everything":       {everything, 3},
		"pods":             {Scope{AllNamespaces: true}, 2},
		"tenant":           {Scope{Namespaces: []string{"shop"}}, 1},
		"tenant and nodes": {Scope{Namespaces: []string{"shop"}, Nodes: true}, 2},
		"nodes":            {Scope{Nodes: true}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			listed := run(t, Operation{Kind: List, Scope: c.scope, Start: begin, End: begin}, n).Series()
			groups := run(t, Operation{Kind: Aggregate, Scope: c.scope, Start: begin, End: begin, Lookback: time.Minute, Operator: aggregate.Count}, n).Groups()
			if len(listed) != c.want || len(groups) != 1 || !groups[0].Labels.IsEmpty() || groups[0].Values[0] != float64(c.want) {
				t.Errorf("listed %v and counted %v, want %d", listed, groups, c.want)
			}
		})
	}
}

func TestGroupsBeyondTheMemoryOfANode(t *testing.T) {
	var m Memory
	const groups = maxHeldValues/aggregate.MaxSteps + 5
	for i := range 2 * groups {
		m.AddSeries(labelled.Series{
			Labels: labels.FromStrings("a", strconv.Itoa(i/groups), "b", strconv.Itoa(i%groups)), Points: []aggregate.Point{{T: begin, V: float64(i / groups)}},
		})
	}
	all := run(t, Operation{
		Kind: Aggregate, Scope: everything, Start: begin, End: begin + (aggregate.MaxSteps-1)*1000, Step: time.Second,
		Lookback: time.Minute, Operator: aggregate.Avg, Grouping: []string{"b"},
	}, &Node{Sources: &m}).Groups()
	if len(all) != groups {
		t.Fatalf("%d groups, want %d", len(all), groups)
	}
	for _, g := range all {
		if g.Values[59] != 0.5 || !IsAbsent(g.Values[60]) {
			t.Errorf("%v has %v", g.Labels, g.Values[59:61])
		}
	}
}

// Each group has two series that lie far apart, and its sum is twice its number.
func TestNodeOmitsGroupsBeyondItsMemory(t *testing.T) {
	const held = maxHeldValues / aggregate.MaxSteps
	for name, c := range map[string]struct {
		groups, top int
		having      aggregate.Comparison
		want        int // groups in the response
	}{
		"bottomk":         {groups: 3 * held, top: -1, want: 1},
		"comparison":      {groups: 3 * held, having: aggregate.Comparison{Op: "<", Number: 1}, want: 1},
		"too many passes": {groups: maxPasses*held + 1, top: -1, want: held + 2},
	} {
		t.Run(name, func(t *testing.T) {
			var m Memory
			for i := range 2 * c.groups {
				group := i % c.groups
				m.AddSeries(labelled.Series{
					Labels: labels.FromStrings("a", strconv.Itoa(i/c.groups), "b", fmt.Sprintf("%04d", group)),
					Points: []aggregate.Point{{T: begin, V: float64(group)}},
				})
			}
			o := Operation{
				Kind: Aggregate, Scope: everything, Start: begin, End: begin + (aggregate.MaxSteps-1)*1000, Step: time.Second,
				Lookback: time.Minute, Operator: aggregate.Sum, Grouping: []string{"b", "node"}, Top: c.top, Having: c.having,
			}
			sums := map[string]float64{}
			err := (&Node{Sources: &m}).Aggregate(t.Context(), &o, 0, func(part *Group) error {
				sums[part.Labels.Get("b")] += part.Values[0]
				return nil
			})
			if _, first := sums["0000"]; err != nil || !first || len(sums) != c.want {
				t.Fatalf("%d groups and error %v, want %d with the first", len(sums), err, c.want)
			}
			for name, sum := range sums {
				if group, _ := strconv.Atoi(name); sum != float64(2*group) {
					t.Errorf("group %s is %v", name, sum)
				}
			}
		})
	}
}

func TestNodeSendsOnlyTheStepsAtWhichAGroupRanks(t *testing.T) {
	var m Memory
	for pod, values := range map[string][2]float64{"a": {1, 4}, "b": {3, 2}} {
		m.AddSeries(labelled.Series{
			Labels: labels.FromStrings("node", "n", "pod", pod),
			Points: []aggregate.Point{{T: begin, V: values[0]}, {T: begin + 1000, V: values[1]}},
		})
	}
	o := Operation{
		Kind: Aggregate, Scope: everything, Start: begin, End: begin + 1000, Step: time.Second,
		Lookback: time.Minute, Operator: aggregate.Avg, Grouping: []string{"node", "pod"}, Top: 1,
	}
	got := map[string]string{}
	err := (&Node{Sources: &m}).Aggregate(t.Context(), &o, 0, func(g *Group) error {
		got[g.Labels.Get("pod")] = fmt.Sprint(g.Values, g.Counts, slices.IndexFunc(g.Values, IsAbsent))
		return nil
	})
	if want := "map[a:[NaN 4] [0 1] 0 b:[3 NaN] [1 0] 1]"; err != nil || fmt.Sprint(got) != want {
		t.Errorf("got %v and error %v, want %s", got, err, want)
	}
}

// gauges returns a node with one series for each value. Its pods alternate between two namespaces.
func gauges(node string, values ...float64) *Node {
	var m Memory
	for i, v := range values {
		m.AddSeries(labelled.Series{
			Labels: labels.FromStrings("node", node, "namespace", strconv.Itoa(i%2), "pod", node+strconv.Itoa(i)),
			Points: []aggregate.Point{{T: begin, V: v}},
		})
	}
	return &Node{Sources: &m}
}

func TestTopAndLongConditions(t *testing.T) {
	padding := strings.Repeat("x", splitLimit)
	byNode := Operation{Operator: aggregate.Sum, Grouping: []string{"node"}, Top: 1}
	for name, c := range map[string]struct {
		Operation
		scope    Scope
		matchers model.Matchers
		want     string
	}{
		"largest":                 {Operation{Top: 2}, everything, nil, "[6 9]"},
		"smallest, with a tie":    {Operation{Top: -1}, everything, nil, "[1 1]"},
		"NaN is last":             {Operation{Top: 5}, everything, nil, "[1 1 5 6 9]"},
		"NaN fills the ranking":   {Operation{Top: -6}, everything, nil, "[NaN 1 1 5 6 9]"},
		"groups in several parts": {byNode, Scope{Namespaces: []string{"0", "1"}}, nil, "[11]"},
		"long list of pods":       {byNode, everything, model.Matchers{model.OneOf("pod", []string{"a0", "b1", padding})}, "[5]"},
		"long scope":              {byNode, Scope{Namespaces: []string{"1", padding}}, nil, "[6]"},
		"long list, each series":  {Operation{Top: 1}, everything, model.Matchers{model.OneOf("pod", []string{"a0", "b1", padding})}, "[5]"},
	} {
		o := c.Operation
		o.Kind, o.Start, o.End, o.Lookback = Aggregate, begin, begin, time.Minute
		o.Scope, o.Matchers = c.scope, c.matchers
		var got []float64
		for _, g := range run(t, o, gauges("b", 9, 1), gauges("a", 5, 6), gauges("c", math.NaN(), 1)).Groups() {
			got = append(got, g.Values[0])
		}
		slices.Sort(got)
		if fmt.Sprint(got) != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}

func TestMergerLimits(t *testing.T) {
	o := Operation{Kind: Aggregate, Start: begin, End: begin + 1000, Step: time.Second, Lookback: time.Minute}
	add := func(m *Merger) (err error) {
		for i := range 3 {
			err = m.Add(appendGroup(nil, &o, &Group{Labels: labels.FromStrings("a", strconv.Itoa(i)), Values: []float64{1, 1}}))
		}
		return err
	}
	if _, ok := errors.AsType[*aggregate.TooMuchError](add(NewMerger(o, 5))); !ok {
		t.Error("six values fit a limit of five")
	}
	m, full := NewMerger(o, 6), errors.New("full")
	if m.Charge(func(int64) error { return full }); add(m) != full || m.Err() != full {
		t.Errorf("got %v", m.Err())
	}
}
