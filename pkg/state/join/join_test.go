package join

import (
	"errors"
	"iter"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/series"
)

// Package api/prometheus compares the results with those of the engine.
func TestErrors(t *testing.T) {
	source := &state.Source{
		Node: "node-1", Resolution: 15 * time.Second,
		Log: state.Log{Watched: period.Set{{From: 1, To: 2000}}, Histories: []state.History{{
			Ref:      state.Ref{Kind: state.KindPod, Namespace: "shop", Name: "web"},
			Versions: []state.Version{{At: 1, Object: &state.Object{Pod: &state.Pod{Spec: &state.PodSpec{}}}}},
		}}},
		Chunks: func(model.Query) iter.Seq2[[]byte, error] {
			return func(yield func([]byte, error) bool) { yield(nil, errors.New("disk failure")) }
		},
	}
	operation := func(of model.Kinds, family string) *Workloads {
		q := aggregate.Request{Of: of, Metric: model.WorkingSet, Operator: aggregate.Sum, Window: time.Minute, Start: 1e6, End: 1e6}
		w, _ := Workloads{Owners: series.Selection{Families: []string{family}}}.For(q, source.Resolution)
		return w
	}
	for want, w := range map[string]*Workloads{
		"disk failure":          operation(model.Containers, Owners),
		"of pods or containers": operation(model.Nodes, Owners),
		"selections must be":    operation(model.Containers, Info),
		`parameter "window"`:    {Request: "window=soon"},
	} {
		if err := w.Run(source, func([]byte) error { return nil }); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
