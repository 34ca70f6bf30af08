package requests

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// maxQuoted limits the value of a label in a sentence, in bytes.
const maxQuoted = 100

// A breakdown has the failed requests of a workload, by their status and by their endpoint.
type breakdown struct {
	total               float64
	statuses, endpoints map[string]float64
}

// failuresOf counts the failed requests of a workload. endpoints has the labels that may name their endpoint.
func (r *reader) failuresOf(ctx context.Context, f feed, w *apiv1.Workload, p Span, endpoints []string) breakdown {
	by := slices.Concat(f.statusLabels(), endpoints)
	ofPods := append([]string{model.PodLabel, f.ownerLabel}, by...)
	var terms []string
	for _, s := range f.statuses {
		failed := over("increase", f.selector(w, f.endpoints).With(f.failure(s)...), f.requests(), p.seconds())
		terms = append(terms, aggregation("sum", append(f.scrapeLabels(), ofPods...), failed))
	}
	// A pod that two jobs scrape counts once.
	text := aggregation("sum", by, aggregation("max", ofPods, strings.Join(terms, " or ")))
	b := breakdown{statuses: map[string]float64{}, endpoints: map[string]float64{}}
	for _, series := range r.queryFeed(ctx, f, text, p, 1) {
		if n := series.Floats[0].F; n > 0 && n < maxCount {
			b.total += n
			b.statuses[f.failedStatus(series.Metric)] += n
			b.endpoints[endpointOf(series.Metric, endpoints)] += n
		}
	}
	return b
}

// failedStatus returns the value of the first status that shows a failure.
func (c convention) failedStatus(series labels.Labels) string {
	for _, s := range c.statuses {
		value := series.Get(s.label)
		switch {
		case !c.failure(s).MatchSeries(series):
		case s.codes == outcomes: // It does not name the failure.
		case s.codes == httpClasses:
			return value + "xx"
		default:
			return value
		}
	}
	return ""
}

// endpointOf returns the value of the first label that names an endpoint.
func endpointOf(series labels.Labels, endpoints []string) string {
	for _, label := range endpoints {
		value := series.Get(label)
		namesPort := label == portLabel && !strings.HasPrefix(value, "/")
		if value != "" && !namesPort {
			return value
		}
	}
	return ""
}

// sentence names the status and the endpoint that account for most of the failures. It is empty if there are none.
func (b breakdown) sentence() string {
	status := b.majority(b.statuses)
	endpoint := b.majority(b.endpoints)
	switch {
	case status != "" && endpoint != "":
		return "Most errors have the status " + status + ", and most are at " + endpoint + "."
	case status != "":
		return "Most errors have the status " + status + "."
	case endpoint != "":
		return "Most errors are at " + endpoint + "."
	}
	return ""
}

// majority returns the value that has more than half of the failures, or "".
func (b breakdown) majority(byValue map[string]float64) string {
	if len(byValue) == 0 {
		return ""
	}
	value := slices.MaxFunc(slices.Collect(maps.Keys(byValue)), func(x, y string) int { return cmp.Compare(byValue[x], byValue[y]) })
	if byValue[value] <= b.total/2 {
		return ""
	}
	return printable(value)
}

// printable returns the value of a label as one short line.
func printable(value string) string {
	if len(value) > maxQuoted {
		value = value[:maxQuoted] + "…"
	}
	isUnprintable := func(r rune) bool { return !unicode.IsPrint(r) }
	return strings.Join(strings.FieldsFunc(strings.ToValidUTF8(value, ""), isUnprintable), " ")
}
