package truth

import (
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
)

// The judge rejects each kind of wrong result. Node b has no samples from 300 to 600.
func TestVerdict(t *testing.T) {
	s := &Scenario{Nodes: []*Node{{Name: "a", Interval: Slot}, {Name: "b", Interval: Slot, Outages: []Span{{300, 600}}}}}
	h := &History{}
	for _, n := range s.Nodes {
		for slot := int64(Slot); slot < 900; slot += Slot {
			k := Kubelet{Scenario: s, Node: n, History: h, Now: func() time.Time { return time.Unix(slot, 0) }}
			_, _ = k.Fetch(t.Context(), kubelet.Light)
		}
	}
	count := func(x float64) Values { return Values{{"count", 0}: x} }
	for name, c := range map[string]struct {
		at    int64
		down  []string
		got   result
		right bool
	}{
		"complete":                {100, nil, result{count(2), false, ""}, true},
		"wrong number":            {100, nil, result{count(3), false, ""}, false},
		"absent number":           {100, nil, result{Values{}, false, ""}, false},
		"additional number":       {100, nil, result{Values{{"count", 0}: 2, {"count", 1}: 0}, false, ""}, false},
		"false alarm":             {100, nil, result{count(2), true, ""}, false},
		"reported gap":            {500, nil, result{count(1), true, ""}, true},
		"unreported gap":          {500, nil, result{count(1), false, ""}, false},
		"reported dead node":      {100, []string{"b"}, result{count(1), true, ""}, true},
		"unreported dead node":    {100, []string{"b"}, result{count(1), false, ""}, false},
		"more lost than reported": {100, []string{"b"}, result{count(0), true, ""}, false},
	} {
		j := Judge{History: h, Down: c.down, Now: func() time.Time { return time.Unix(899, 0) }}
		err := j.verdict(question{times: []int64{c.at}, truth: func(h *History) (Values, error) {
			return count(float64(len(h.Samples(c.at-Slot, c.at)))), nil
		}}, c.got)
		if (err == nil) != c.right {
			t.Errorf("%s: the verdict is %v", name, err)
		}
	}
}

// With a survey, the judge accepts only the lack of what the survey names. Node b has left at 600,
// and its slots from 300 to 345 are lost.
func TestVerdictWithSurvey(t *testing.T) {
	h := &History{}
	for name, end := range map[string]int64{"a": 900, "b": 600} {
		for slot := int64(Slot); slot < end; slot += Slot {
			k := Kubelet{Scenario: &Scenario{}, Node: &Node{Name: name, Interval: Slot}, History: h, Now: func() time.Time { return time.Unix(slot, 0) }}
			_, _ = k.Fetch(t.Context(), kubelet.Light)
		}
	}
	j := Judge{History: h, Lacks: &Survey{Lost: []Loss{{Node: "b", Span: Span{300, 345}}}, Absent: map[string][]int64{"b": {300, 315, 330}}}}
	for name, c := range map[string]struct {
		at            int64
		nodes         float64
		warned, right bool
	}{
		"complete":                {150, 2, false, true},
		"false alarm":             {150, 2, true, false},
		"reported loss":           {315, 1, true, true},
		"unreported loss":         {315, 1, false, false},
		"more lost than reported": {345, 1, true, false},
		"counted twice":           {345, 3, true, false},
		"after the node has left": {750, 1, false, true},
		"warning for that time":   {750, 1, true, false},
	} {
		err := j.verdict(question{times: []int64{c.at}, truth: func(h *History) (Values, error) {
			return Values{{}: float64(len(h.Samples(c.at, c.at)))}, nil
		}}, result{values: Values{{}: c.nodes}, incomplete: c.warned})
		if (err == nil) != c.right {
			t.Errorf("%s: the verdict is %v", name, err)
		}
	}
}
