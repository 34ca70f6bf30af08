package truth

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// ahead is how far after its period a query reads, in seconds. A measurement can be two slots
// older than the slot that holds it.
const ahead = 3 * Slot

// A Survey describes which part of a history a server lacks. [Judge.Survey] has checked it
// against the samples that the server returns.
type Survey struct {
	// Lost and Missing are what the server reports.
	Lost    []Loss
	Missing []struct{ Node, Outcome string }
	// FromCopies is the number of nodes for which the server has read a copy.
	FromCopies int
	// Absent holds the slots that the server does not return, by node and sorted.
	Absent map[string][]int64
	// Faulty may be set to the nodes whose agents cannot open their disks. They fail some requests,
	// and a query of the present then reports them, because their copies may be a slot behind.
	Faulty []string
}

// A Loss is a period of a node's history that a server reports as lost.
type Loss struct {
	Node string
	Span
	Why string
}

// Survey queries every slot of every node until the slot last. It returns an error unless each
// sample is either returned once with its true value, or reported as lost or missing. A sample
// must not be both returned and lost.
func (j *Judge) Survey(ctx context.Context, last int64) (*Survey, error) {
	query := fmt.Sprintf("/api/v1/node?start=%d&end=%d", j.Begin, last)
	body, err := j.send(ctx, query, nil)
	if err != nil {
		return nil, about(query, err)
	}
	var resp struct {
		Nodes []struct {
			Name    string
			Metrics []struct{ Timestamp, Memory int64 }
		}
		Coverage struct {
			Survey
			Complete bool
		}
	}
	if err := json.Unmarshal(body, &resp); err != nil {
		return nil, about(query, err)
	}
	s, got, want := &resp.Coverage.Survey, Values{}, Values{}
	for _, n := range resp.Nodes {
		for _, p := range n.Metrics {
			got.add(n.Name, p.Timestamp*1000, float64(p.Memory))
		}
	}
	s.Absent = map[string][]int64{}
	for _, sample := range j.History.Samples(j.Begin, last) {
		if sample.Kind() != "node" {
			continue
		}
		_, returned := got[Key{sample.Node, sample.Slot * 1000}]
		if s.lost(sample.Node, sample.Slot) || !returned && s.missing(sample.Node) {
			s.Absent[sample.Node] = append(s.Absent[sample.Node], sample.Slot)
		} else {
			want.add(sample.Node, sample.Slot*1000, sample.Value(model.WorkingSet))
		}
	}
	err = got.Compare(exact, want)
	if resp.Coverage.Complete != s.Complete() {
		err = errors.Join(err, fmt.Errorf("complete is %t", resp.Coverage.Complete))
	}
	j.Compared += len(want)
	return s, about(fmt.Sprintf("%s, which reports %s", query, s), err)
}

// Complete reports whether nothing is lost or missing.
func (s *Survey) Complete() bool { return len(s.Lost)+len(s.Missing) == 0 }

func (s *Survey) String() string { return fmt.Sprintf("lost %v and missing %v", s.Lost, s.Missing) }

func (s *Survey) lost(node string, slot int64) bool {
	return slices.ContainsFunc(s.Lost, func(l Loss) bool { return l.Node == node && l.Contains(slot) })
}

func (s *Survey) missing(node string) bool {
	return slices.ContainsFunc(s.Missing, func(m struct{ Node, Outcome string }) bool { return m.Node == node })
}

// verdict checks a result of the surveyed server. A result without a warning must equal the whole
// truth. One with a warning needs a reason in its period, and may lack only the absent slots.
func (s *Survey) verdict(h *History, q question, got result) error {
	// The server may have cached steps from before a loss, or from before a node returned.
	variants := []variant{{}, {beforeReturn: true}}
	if got.incomplete {
		variants = slices.Insert(variants, 0, variant{absent: s.Absent}, variant{absent: s.Absent, beforeReturn: true})
		variants = append(variants, variant{absent: s.withoutFailed(h, q)})
	}
	var truths []Values
	var wrong error
	for _, v := range variants {
		want, err := q.truth(h.as(v))
		if err != nil {
			return fmt.Errorf("compute the truth: %w", err)
		}
		truths = append(truths, want)
		if wrong = got.values.Compare(q.tolerance, truths...); wrong == nil {
			break
		}
	}
	if wrong != nil {
		return fmt.Errorf("the result reports %q, and %w", got.report, wrong)
	}
	if got.incomplete && !s.explains(h, Span{q.times[0] - q.window - nearby, max(q.end, q.times[len(q.times)-1]) + ahead}) {
		return fmt.Errorf("the result reports %q, but its period lacks nothing", got.report)
	}
	return nil
}

// withoutFailed returns the absent slots, and all slots of the missing nodes that q may lack
// entirely. One is a faulty node, whose agent returns a part of its history to some requests only.
// The other is a node without later slots in an instant query, because the newest values never
// come from a copy.
func (s *Survey) withoutFailed(h *History, q question) map[string][]int64 {
	h = h.without(nil, 0)
	absent := map[string][]int64{}
	for node := range h.nodes {
		absent[node] = s.Absent[node]
		slots := h.slots(node)
		if newest := len(q.times) == 1 && slices.Max(slots) <= q.times[0]; s.missing(node) && (newest || slices.Contains(s.Faulty, node)) {
			absent[node] = slots
		}
	}
	return absent
}

// explains reports whether a node lacks samples during p. The time after a node's last sample
// counts only if the node is missing. Otherwise the node has left the cluster.
func (s *Survey) explains(h *History, p Span) bool {
	overlaps := func(o Span) bool { return o.From <= p.To && p.From <= o.To }
	h = h.without(nil, 0)
	for node := range h.nodes {
		if slices.ContainsFunc(s.Absent[node], p.Contains) || slices.ContainsFunc(h.gaps(node), func(g gap) bool {
			return overlaps(g.Span) && (g.To != Forever || s.missing(node) || slices.Contains(s.Faulty, node))
		}) {
			return true
		}
	}
	return slices.ContainsFunc(s.Lost, func(l Loss) bool { return overlaps(l.Span) })
}

// A variant is a view of a history that a result may be based on.
type variant struct {
	absent map[string][]int64 // slots, by node
	// beforeReturn lets the series of a node end when it left, even if its name has returned.
	beforeReturn bool
}

// as returns a copy of the history.
func (h *History) as(v variant) *History {
	rest := h.without(nil, 0)
	h.mu.Lock()
	defer h.mu.Unlock()
	rest.left = map[string][]int64{}
	for node, ends := range h.left {
		last := slices.Max(h.slots(node))
		rest.left[node] = slices.DeleteFunc(slices.Clone(ends), func(end int64) bool { return end < last && !v.beforeReturn })
	}
	for node, absent := range v.absent {
		maps.DeleteFunc(rest.nodes[node], func(slot int64, _ []Sample) bool { return slices.Contains(absent, slot) })
	}
	return rest
}
