package truth

import (
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/kubelet"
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
		"complete":                {100, nil, result{count(2), false}, true},
		"wrong number":            {100, nil, result{count(3), false}, false},
		"absent number":           {100, nil, result{Values{}, false}, false},
		"additional number":       {100, nil, result{Values{{"count", 0}: 2, {"count", 1}: 0}, false}, false},
		"false alarm":             {100, nil, result{count(2), true}, false},
		"reported gap":            {500, nil, result{count(1), true}, true},
		"unreported gap":          {500, nil, result{count(1), false}, false},
		"reported dead node":      {100, []string{"b"}, result{count(1), true}, true},
		"unreported dead node":    {100, []string{"b"}, result{count(1), false}, false},
		"more lost than reported": {100, []string{"b"}, result{count(0), true}, false},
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
