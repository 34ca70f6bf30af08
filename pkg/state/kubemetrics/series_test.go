package kubemetrics

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// matchers parses conditions such as `pod = a`.
func matchers(t *testing.T, conditions ...string) (all model.Matchers) {
	t.Helper()
	for _, c := range conditions {
		parts := strings.SplitN(c, " ", 3)
		m, err := model.NewMatcher(parts[0], parts[1], parts[2])
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, m)
	}
	return all
}

// overWire returns an operation as an agent receives it.
func overWire[T Select | Aggregate](t *testing.T, op *T) *T {
	t.Helper()
	b, err := json.Marshal(op)
	received := new(T)
	if err == nil {
		err = json.Unmarshal(b, received)
	}
	if err != nil {
		t.Fatal(err)
	}
	return received
}

// collect runs an operation on logs.
func collect(t *testing.T, s *Select, p period.Period, logs ...state.Log) []Series {
	t.Helper()
	c, filter := NewCollector(p, nil), s.Filter(p)
	for _, log := range logs {
		if err := overWire(t, s).Run(&state.Source{Log: log.Select(&filter)}, c.Add); err != nil {
			t.Fatal(err)
		}
	}
	return c.Series()
}

// format returns the labels in PromQL's syntax, except those that are omitted.
func format(labels state.Labels, omit ...string) string {
	var pairs []string
	for _, l := range labels {
		if !slices.Contains(omit, l[0]) {
			pairs = append(pairs, fmt.Sprintf("%s=%q", l[0], l[1]))
		}
	}
	return "{" + strings.Join(pairs, ",") + "}"
}

// podRef identifies a pod in the namespace shop.
func podRef(name, uid string) state.Ref {
	return state.Ref{Kind: state.KindPod, Namespace: "shop", Name: name, UID: uid}
}

// pod returns a pod with the container app. Only a scheduled pod has its status.
func pod(node, phase string, restarts int32, owners ...state.Owner) *state.Object {
	requests := state.Amounts{{Resource: "cpu", Value: 0.1}, {Resource: "memory", Value: 1 << 20}}
	p := &state.Pod{Node: node, Phase: phase, Spec: &state.PodSpec{Containers: []state.Container{{Name: "app", Resources: state.Resources{Requests: requests}}}}}
	if node != "" {
		p.Containers = []state.ContainerStatus{{Name: "app", Restarts: restarts}}
	}
	return &state.Object{Pod: p, Owners: owners}
}

// history returns a history whose versions begin at the keys. A nil object ends it.
func history(ref state.Ref, versions map[int64]*state.Object) state.History {
	h := state.History{Ref: ref}
	for at, o := range versions {
		h.Versions = append(h.Versions, state.Version{Serial: uint64(at), At: at, Object: o})
	}
	slices.SortFunc(h.Versions, func(a, b state.Version) int { return int(a.At - b.At) })
	return h
}
