package custommetrics

import (
	"context"
	"fmt"
	"time"

	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/reach"
	"github.com/rollcall-metrics/rollcall/pkg/bounded"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// hints caches whether other namespaces have series about a namespace, because the search may query many nodes.
type hints = bounded.Map[hintKey, hint]

const maxHints, hintLifetime = 10_000, 5 * time.Minute

type hintKey struct{ namespace, metric string }

type hint struct {
	exists bool
	made   time.Time
}

func newHints() *hints { return bounded.NewMap[hintKey, hint](maxHints, hintLifetime) }

// describeExported returns the remedy if a reading is empty because scraping has renamed the labels of its series. Otherwise it
// returns "". An error only costs the hint.
func (r *request) describeExported(ctx context.Context, found *reading) string {
	const remedy = "set honorLabels: true in the monitor of their exporter"
	shares := r.sharesOf(found.candidate)
	readable := model.AnyOf(model.NamespaceLabel, append(exportersOf(shares), r.namespace)...)
	for _, label := range r.requestedTargetLabels() {
		exported := "exported_" + label
		if r.hasSeries(query.Within(ctx, r.namespace), found.matchers().With(readable, model.Present(exported))) {
			return fmt.Sprintf("the series of %s have the label %s instead of %s; %s", found.metric, exported, label, remedy)
		}
	}
	if found.hasOwnWorkloads || len(shares) > 0 {
		return ""
	}
	for _, m := range r.candidatesAnywhere() {
		if r.isExportedElsewhere(ctx, m) {
			return fmt.Sprintf("another namespace has series of %s with %s=%q; an administrator must trust that namespace and %s, "+
				"or, except for the type Pods, share the series", m.metric, reach.ExportedNamespace, r.namespace, remedy)
		}
	}
	return ""
}

// requestedTargetLabels returns the labels of the request that a target may have set itself.
func (r *request) requestedTargetLabels() (all []string) {
	for _, label := range []string{model.PodLabel, model.ContainerLabel, "service", targets.JobLabel, instanceLabel} {
		if label == r.label || len(r.series.Only(label)) > 0 {
			all = append(all, label)
		}
	}
	return all
}

// candidatesAnywhere returns the candidates that the targets of any namespace have.
func (r *request) candidatesAnywhere() (all []candidate) {
	for _, m := range candidatesOf(r.metric) {
		if r.Evaluator.Scraped().Has("", m.metric) {
			all = append(all, m)
		} else if r.isExternal {
			for _, metric := range r.listing.withCapitals(m.metric) {
				all = append(all, candidate{metric: metric})
			}
		}
	}
	return all
}

// isExportedElsewhere reports whether other namespaces have series of a candidate about the request's namespace. It reveals nothing
// else of them.
func (r *request) isExportedElsewhere(ctx context.Context, m candidate) bool {
	key := hintKey{r.namespace, m.metric}
	if cached, ok := r.hints.Get(key); ok && time.Since(cached.made) < hintLifetime {
		return cached.exists
	}
	ms := m.matchers().With(model.Not(model.Equal(model.NamespaceLabel, r.namespace)), model.Equal(reach.ExportedNamespace, r.namespace))
	exists := r.hasSeries(ctx, ms)
	r.hints.Put(key, hint{exists: exists, made: r.time}, 1)
	return exists
}

func (r *request) hasSeries(ctx context.Context, ms model.Matchers) bool {
	result, err := r.instant(ctx, fmt.Sprintf("count(%s)", ms.Selector("")))
	if err != nil {
		return false
	}
	defer result.Close()
	return len(result.Value.(engine.Vector)) > 0
}
