package remotewrite

import (
	"context"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite/delegation"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A fixedLog is a [ChangeLog].
type fixedLog struct{ state.Log }

func (l *fixedLog) Watched(string, int64) bool { return false }

func (l *fixedLog) Read(_ context.Context, _ string, f *state.Filter, _ state.Update, _ func()) (state.Log, error) {
	return l.Select(f), nil
}

// After a crash of the aggregators, the log no longer has the minute that was sent last.
func TestSentPodEndsAfterItsMinuteIsLost(t *testing.T) {
	changes := &fixedLog{state.Log{Watched: period.Set{{From: 0, To: 130}}, Histories: []state.History{{
		Ref:      state.Ref{Kind: state.KindPod, Namespace: "shop", Name: "cart", UID: "1"},
		Versions: []state.Version{{Object: &state.Object{Pod: &state.Pod{Spec: &state.PodSpec{}}}}},
	}}}}
	source := podStates{node: "node-1", changes: changes}
	if err := source.prepare(t.Context(), delegation.Minutes{First: 60, Last: 120}, nil); err != nil {
		t.Fatal(err)
	}

	changes.Log = state.Log{Watched: period.Set{{From: 170, To: 200}}}
	at := delegation.Minutes{First: 120, Last: 180}
	if err := source.prepare(t.Context(), at, nil); err != nil {
		t.Fatal(err)
	}
	var ends bool
	err := source.each(t.Context(), "kube_pod_info", at, func(s jobSeries) { ends = s.values[0] == 1 && eval.IsAbsent(s.values[1]) })
	if err != nil || !ends {
		t.Errorf("the pod's series does not end; error %v", err)
	}
}
