package events

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestWarningInTwoLogsCountsOnce(t *testing.T) {
	source := func(node string, times ...int64) *state.Source {
		s := &state.Source{Node: node}
		for _, at := range times {
			about := state.Ref{Kind: state.KindPod}
			if at == 10 {
				about.Kind = state.KindNode
			}
			s.Log.Events = append(s.Log.Events, state.Event{Object: about, Node: node, First: at, Last: at})
		}
		return s
	}
	sources := []*state.Source{source("", 10, 20, 40, 50), source("a", 60, 70), source("b", 10, 30, 40), source("c", 50)}
	const distinct = 7
	for limit := 1; limit <= distinct+1; limit++ {
		r := Request{Period: always, Limit: limit}
		var list List
		for _, s := range sources {
			if err := r.Run(s, func(encoded []byte) error { return list.Add(encoded, limit) }); err != nil {
				t.Fatal(err)
			}
		}
		if list.Total != distinct || len(list.Events) != min(limit, distinct) {
			t.Errorf("limit %d: got %d of %d events, want a total of %d", limit, len(list.Events), list.Total, distinct)
		}
	}
}
