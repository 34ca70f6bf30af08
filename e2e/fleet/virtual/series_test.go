package virtual

import (
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

func TestScrapedSeriesFollowTheirPods(t *testing.T) {
	cfg := configOf(2)
	cfg.Lifetime = 6 * time.Hour
	cfg.Deployments = []Deployment{
		{Namespace: "shop", Name: "cart-5dc9c6f44c", Nodes: []int{1}, Endpoint: &Endpoint{Job: "cart"}},
		{Namespace: "other", Name: "web-5dc9c6f44c"},
	}
	c := castOf(t, cfg)
	for _, l := range c.all() {
		l.learnNames()
	}
	all := newHistories(c)
	up := model.Matchers{model.Equal(model.NameLabel, targets.Up)}
	nowMs := time.Now().UnixMilli()
	for s := range all["node-1"].series.Select(t.Context(), 0, nowMs, up) {
		t.Errorf("a node without targets has %v", s.Labels)
	}

	var selected, listed []string
	open := 0
	for s := range all["node-2"].series.Select(t.Context(), 0, nowMs, up) {
		if labelled.HasValue(s.Points) {
			selected = append(selected, s.Labels.String())
		}
		if !s.Points[len(s.Points)-1].IsStale() {
			open++
		}
	}
	if len(selected) < 4 || open > 1 {
		t.Errorf("a day has %d series, and %d have no end; want at least 4 and at most 1", len(selected), open)
	}
	listing := labelled.Listing{
		End: nowMs, Matchers: up,
		Skip: func(labelled.Source, []labels.Label) bool { return false },
		Found: func(l labels.Labels) error {
			listed = append(listed, l.String())
			return nil
		},
	}
	if err := listing.Run(t.Context(), all["node-2"].series); err != nil {
		t.Fatal(err)
	}
	if !slices.Equal(listed, selected) {
		t.Errorf("listed %v, want %v", listed, selected)
	}
}
