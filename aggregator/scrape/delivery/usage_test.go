package delivery

import (
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

func TestNamespaces(t *testing.T) {
	target := func(namespace, node string, series int, limits targets.SeriesLimits) Target {
		listed := &targets.Target{Pod: model.PodRef{Namespace: namespace}, Confined: true}
		status := targets.Status{Health: targets.HealthUp, Series: series, Limits: limits}
		if series == 0 {
			status.Health = targets.HealthDown
			status.Largest = make([]targets.Count, 1)
		}
		return Target{Target: discovery.Target{Target: listed}, Node: node, Status: status}
	}
	small := targets.SeriesLimits{Namespace: 100, Node: 900, NodeSeries: 70}
	large := targets.SeriesLimits{Namespace: 900, Node: 900, NodeSeries: 800}
	var ofOldAgent targets.SeriesLimits
	r := Report{Targets: []Target{
		target("shop", "a", 30, small), target("shop", "a", 40, small),
		target("shop", "b", 200, large), target("shop", "b", 0, large),
		target("bank", "c", 5, ofOldAgent),
	}}
	want := []NamespaceUsage{
		{Namespace: "bank", Series: 5, OnNode: NodeUsage{"c", 5, 0}},
		{Namespace: "shop", Series: 270, Uncounted: 1, OverLimit: 1, OnNode: NodeUsage{"a", 70, 100}, FullestNode: NodeUsage{"b", 800, 900}},
	}
	if got := r.Namespaces(); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
