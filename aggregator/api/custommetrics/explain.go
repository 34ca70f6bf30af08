package custommetrics

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	prommodel "github.com/prometheus/common/model"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/pods"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/reach"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/spelling"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// maxSuggestions limits the names that an error suggests.
const maxSuggestions = 3

// explain returns why a reading has no value.
func (r *request) explain(ctx context.Context, found *reading) error {
	if g := r.firstGap(found); g != nil {
		return query.Errorf(query.Incomplete, "%s is unknown, because %s", r.metric, g.why)
	}
	for _, name := range slices.Sorted(maps.Keys(found.sums)) {
		switch {
		case r.selected != nil && !r.isSelected(name):
		case found.hadNaN[name]:
			const text = "%s is unknown, because one of its series is NaN for the %s %s; the others may only scale up, so select them by their labels"
			return query.Errorf(query.Incomplete, text, r.metric, r.label, name)
		default:
			return query.Errorf(query.NotFound, "%s is %v for the %s %s, which an autoscaler cannot use", r.metric, found.sums[name], r.label, name)
		}
	}
	if remedy := r.describeExported(ctx, found); remedy != "" {
		return query.Errorf(query.NotFound, "%s", remedy)
	}
	var causes []string
	if r.selected != nil && catalog.MayBeScraped(found.matchers()) {
		all, err := r.readTargets(ctx, r.objects, 0)
		if err != nil {
			return err
		}
		all = slices.DeleteFunc(all, func(t target) bool { return !r.isSelected(t.pod) })
		if i := slices.IndexFunc(all, func(t target) bool { return !t.isUp }); i >= 0 {
			causes = append(causes, r.gapOfTarget(all[i], "is down").why)
		}
		if len(all) == 0 {
			causes = append(causes, r.describeUnscraped(r.selected[0]))
		}
	}
	if len(r.candidates()) == 0 {
		causes = append(causes, r.describeUnknown())
	}
	if len(causes) == 0 {
		causes = append(causes, r.describeUnmatched(found))
	}
	return query.Errorf(query.NotFound, "%s", strings.Join(causes, "; "))
}

func (r *request) isSelected(name string) bool {
	_, found := slices.BinarySearchFunc(r.selected, name, func(pod *pods.Pod, name string) int { return strings.Compare(pod.Name, name) })
	return found
}

// firstGap returns a gap that concerns any of the objects, or nil.
func (r *request) firstGap(found *reading) *gap {
	if r.selected == nil && len(found.gaps) > 0 {
		return &found.gaps[0]
	}
	for _, pod := range r.selected {
		if g := found.gapOf(pod); g != nil {
			return g
		}
	}
	return nil
}

// describeUnscraped describes a pod without any scrape.
func (r *request) describeUnscraped(pod *pods.Pod) string {
	if len(r.Discovery.TargetsOf(pod.Namespace, pod.Name)) > 0 {
		return describeFirstScrape(pod.Name)
	}
	return fmt.Sprintf("the pod %s has no target: it needs a ServiceMonitor, a PodMonitor or the annotation prometheus.io/scrape", pod.Name)
}

// describeUnknown describes a metric that does not exist.
func (r *request) describeUnknown() string {
	text := fmt.Sprintf("no target or recording rule in the namespace %s has the metric %q", r.namespace, r.metric)
	names := namesOf(metricsIn(r.rules, r.Evaluator.Scraped(), func(namespace string) bool { return namespace == r.namespace }))
	if similar := nearest(nameOf(strings.TrimSuffix(r.metric, "_per_second")), names); len(similar) > 0 {
		text += fmt.Sprintf("; did you mean %s?", strings.Join(similar, " or "))
	}
	return text
}

// describeUnmatched describes a metric that exists, but not with the requested labels.
func (r *request) describeUnmatched(found *reading) string {
	ms := r.matchersFor(found.candidate).Without(model.NameLabel)
	if r.selected != nil { // One pod is enough of an example.
		ms = r.series.With(model.Equal(model.NamespaceLabel, r.namespace), model.Equal(r.label, r.selected[0].Name))
	}
	text := "there is no series " + ms.Selector(found.metric)
	if found.isRate {
		text += fmt.Sprintf(" with two samples in the last %v", prommodel.Duration(found.rateWindow))
	}
	if len(ms.Only(reach.ExportedNamespace)) > len(r.series.Only(reach.ExportedNamespace)) {
		text += "; shared series count only if their own label namespace names yours, or if the metric's selector has " + reach.ExportedNamespace
	}
	return text
}

// nearest returns the names that are most like a wanted one, best first.
func nearest(wanted string, names []string) []string {
	names = spelling.Nearest(wanted, names)
	return names[:min(len(names), maxSuggestions)]
}
