package catalog

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// TargetLabels holds the labels that have the same value in all series of a source. Callers must not
// modify it.
var TargetLabels = map[labelled.Source]map[string]string{
	labelled.Proc:     {"job": summary.NodeExporter},
	labelled.Host:     {"job": summary.NodeExporter},
	labelled.Cadvisor: {"job": "kubelet", "metrics_path": string(exposition.Cadvisor)},
	labelled.Kubelet:  {"job": "kubelet", "metrics_path": string(exposition.Kubelet)},
}

// OwnLabels returns the label names of a collected metric, without those of its node and its target.
func OwnLabels(metric string) []string {
	f := labelled.FamilyOf(metric)
	if f.Type == labelled.Histogram && strings.HasSuffix(metric, "_bucket") {
		return append(slices.Clip(f.Labels), "le")
	}
	return f.Labels
}

// labelsOfCollected returns all label names of a collected metric, without the metric name.
func labelsOfCollected(metric string) []string {
	target := TargetLabels[labelled.FamilyOf(metric).Source]
	return slices.AppendSeq(slices.Concat(OwnLabels(metric), summary.NodeLabels(target["job"])), maps.Keys(target))
}

// MatchingCollected returns the collected metrics that can have matching series. The result is
// incomplete if ctx has ended.
func MatchingCollected(ctx context.Context, ms model.Matchers) (found []string) {
	if name := ms.Required(model.NameLabel); name != "" && labelled.FamilyOf(name) == nil {
		return nil
	}
	for _, f := range labelled.Families() {
		target := TargetLabels[f.Source]
		for _, metric := range f.Metrics() {
			if ctx.Err() == nil && ms.Match(model.NameLabel, metric) && !slices.ContainsFunc(ms, func(m *labels.Matcher) bool {
				varies := m.Name == model.NameLabel || slices.Contains(OwnLabels(metric), m.Name) || slices.Contains(summary.NodeLabels(target["job"]), m.Name)
				return !varies && !m.Matches(target[m.Name])
			}) {
				found = append(found, metric)
			}
		}
	}
	return found
}

// WithNames returns the matchers with those of the metric name replaced by a list. Nodes then read,
// and report on, only the sources of these metrics.
func WithNames(ms model.Matchers, metrics ...string) model.Matchers {
	return append(ms.Without(model.NameLabel), model.OneOf(model.NameLabel, metrics))
}
