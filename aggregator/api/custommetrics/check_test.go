package custommetrics

import (
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

func TestNeedsNewPods(t *testing.T) {
	established := []target{{hasOlderTarget: true}}
	for name, c := range map[string]struct {
		found   reading
		targets []target
		want    bool
	}{
		"a sum of rates":               {reading{isAdditive: true, window: time.Minute}, established, true},
		"a gauge":                      {reading{}, established, true},
		"a quantile of older pods":     {reading{window: time.Minute}, established, false},
		"a quantile of a new workload": {reading{window: time.Minute}, []target{{hasOlderTarget: true}, {}}, true},
		"a quantile without targets":   {reading{window: time.Minute}, nil, true},
	} {
		t.Run(name, func(t *testing.T) {
			if got := needsNewPods(&c.found, c.targets); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}

func TestSelectorExcludesTargets(t *testing.T) {
	all := []target{
		{pod: "a", labels: labels.FromStrings(instanceLabel, "a")},
		{pod: "b", labels: labels.FromStrings(instanceLabel, "b")},
		{pod: "unlabelled"},
	}
	for name, c := range map[string]struct {
		selector model.Matchers
		want     []string
	}{
		"one instance":             {model.Matchers{model.Equal(instanceLabel, "a")}, []string{"a", "unlabelled"}},
		"a label of the series":    {model.Matchers{model.Equal("queue", "mail")}, []string{"a", "b", "unlabelled"}},
		"an instance of no target": {model.Matchers{model.Equal(instanceLabel, "c")}, []string{"a", "b", "unlabelled"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := requestOf()
			r.series = c.selector
			var got []string
			for _, kept := range r.withoutUnselected(slices.Clone(all)) {
				got = append(got, kept.pod)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}
