package main

import (
	"context"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/agent/collect"
	"github.com/rollcall-metrics/rollcall/e2e/fleet/story"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// storyInterval is the interval of a story's sources. Agents read /proc more often, which would slow down
// the demo's start.
const storyInterval = time.Minute

// A storySource is a source of labelled series that reads a story.
type storySource struct {
	spec collect.Spec
	read func(slot int64, add story.AddFunc)
}

// storySources returns the sources of a story's node.
func storySources(n *story.Node) []collect.Source {
	return []collect.Source{
		storySource{collect.Spec{
			Name: labelled.Proc, Interval: storyInterval, Phase: time.Second,
			Target: labels.FromStrings("job", "node-exporter", "kubernetes_node", n.Name),
		}, n.Proc},
		storySource{collect.Spec{
			Name: labelled.Host, Interval: storyInterval, Phase: time.Second,
			Target: labels.FromStrings("job", "node-exporter", "kubernetes_node", n.Name),
		}, n.Host},
		storySource{collect.Spec{
			Name: labelled.Cadvisor, Interval: storyInterval, Phase: time.Second,
			Target: labels.FromStrings("job", "kubelet", "metrics_path", "/metrics/cadvisor"),
		}, n.Cadvisor},
	}
}

// Spec implements [collect.Source].
func (s storySource) Spec() collect.Spec { return s.spec }

// Read implements [collect.Source]. A story has values only at the start of a slot.
func (s storySource) Read(_ context.Context, out *collect.Samples) error {
	slot := model.SlotOf(out.Time(), story.Resolution)
	s.read(slot, func(metric string, value float64, pairs ...string) { out.AddAt(1000*slot, metric, value, pairs...) })
	return nil
}
