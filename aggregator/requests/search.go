package requests

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/search"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// suspectShare is the part of its threshold that one pod or backend of a workload must reach in the search. The search covers
	// more time than the check, and counts unusual probes.
	suspectShare = 0.2
	// maxPrefixed limits the metrics with a prefix in one search, and maxPrefixedPerNamespace limits one namespace.
	maxPrefixed, maxPrefixedPerNamespace = 256, 32
	// gapWindow is how long missing data counts after it has returned. Counters make up for missed scrapes.
	gapWindow = 15 * time.Second
)

// A searchReport has the pods and backends of which some requests fail, in the whole cluster. Its search has one query for each
// convention in use, so it reads only the nodes of the targets that serve one.
type searchReport struct {
	at          time.Time
	conventions []convention
	// omitted has the namespaces with metrics beyond the limits.
	omitted []string
	// results has an element for each convention.
	results []search.Result
	// down is the result of [downQuery].
	down search.Result
}

// planSearch plans a search for the metrics that each namespace serves. lowest is the lowest threshold of any workload.
func planSearch(at time.Time, metrics map[string][]string, lowest float64) search.Plan[searchReport] {
	s := newSearchReport(at, metrics)
	if len(s.conventions) == 0 {
		return search.Plan[searchReport]{Conclude: func([]search.Result) *searchReport { return s }}
	}
	return search.Plan[searchReport]{
		Queries: append([]search.Query{downQuery(slices.Sorted(maps.Keys(metrics)))}, s.queries(lowest)...),
		Conclude: func(results []search.Result) *searchReport {
			s.down = results[0]
			s.results = results[1:]
			return s
		},
	}
}

// newSearchReport returns a report without results.
func newSearchReport(at time.Time, metrics map[string][]string) *searchReport {
	s := &searchReport{at: at}
	var turns [maxPrefixedPerNamespace + 1][]string
	namespaces := map[string][]string{}
	for _, namespace := range slices.Sorted(maps.Keys(metrics)) {
		turn := 0
		for _, metric := range slices.Sorted(slices.Values(metrics[namespace])) {
			namespaces[metric] = append(namespaces[metric], namespace)
			if hasPrefix(metric) {
				turns[turn] = append(turns[turn], metric)
				turn = min(turn+1, maxPrefixedPerNamespace)
			}
		}
	}
	// Namespaces take turns, so that none displaces another's metrics.
	admitted := map[string]bool{}
	for _, metric := range slices.Concat(turns[:maxPrefixedPerNamespace]...) {
		if len(admitted) < maxPrefixed {
			admitted[metric] = true
		}
	}
	var names []string
	for _, metric := range slices.Sorted(maps.Keys(namespaces)) {
		if admitted[metric] || !hasPrefix(metric) {
			names = append(names, metric)
		} else {
			s.omitted = append(s.omitted, namespaces[metric]...)
		}
	}
	slices.Sort(s.omitted)
	s.omitted = slices.Compact(s.omitted)
	s.conventions = conventionsOf(names)
	return s
}

// isRequestMetric reports whether a metric counts the requests of a convention.
func isRequestMetric(metric string) bool {
	return requestMetrics().Matches(metric) && len(conventionsOf([]string{metric})) > 0
}

// hasPrefix reports whether a metric of requests is not in the table by its whole name.
func hasPrefix(metric string) bool {
	return !slices.ContainsFunc(conventions, func(c convention) bool { return c.requests() == metric })
}

// queries returns the query of each convention.
func (s *searchReport) queries(lowest float64) (all []search.Query) {
	for _, c := range s.conventions {
		selector := c.where.With(c.withoutProbes(c.endpoints)...)
		sum := func(ms model.Matchers) string {
			return aggregation("sum", c.searchLabels(), over("rate", ms, c.requests(), currentLength))
		}
		var failed []string
		for _, st := range c.statuses {
			failed = append(failed, sum(selector.With(c.failure(st)...))+" > 0")
		}
		// Without a filter, the divisor would be narrowed to the dividend's pods, and take a further round.
		text := fmt.Sprintf("(%s) / (%s > 0) >= %v", strings.Join(failed, " or "), sum(selector), suspectShare*lowest)
		all = append(all, search.Query{Text: text, Window: gapWindow})
	}
	return all
}

// searchLabels returns the labels that may show whose requests a series counts.
func (c convention) searchLabels() []string {
	by := []string{model.NamespaceLabel}
	for _, b := range c.backends {
		by = append(by, b.label, cmp.Or(b.namespaceLabel, model.NamespaceLabel))
	}
	if len(c.backends) == 0 {
		by = append(by, model.PodLabel)
	}
	if c.mayBeRelayed {
		by = append(by, targets.JobLabel, exportedJobLabel, senderNamespaceLabel, senderPodLabel)
	}
	return by
}

// suspects has workloads, each with the highest share of failed requests among its pods and backends.
type suspects map[state.Ref]float64

// suspectsOf attributes the results of a search to workloads. lacks has the proxies with errors that belong to none.
func (r *reader) suspectsOf(ctx context.Context, s *searchReport) (found suspects, lacks []problems.RequestLack) {
	found = suspects{}
	unattributed := map[[2]string]string{} // one backend for each namespace and proxy
	jobs := map[labels.Label]float64{}
	for i, c := range s.conventions {
		for _, sample := range s.results[i].Series {
			refs := r.workloadsOf(c, sample.Metric)
			for _, ref := range refs {
				found[ref] = max(found[ref], sample.F)
			}
			// Traefik's routers repeat the errors of its services, under names that may stand for several.
			isIngress := len(c.backends) > 0 && !c.isOutbound && c.counter != traefikRouters
			if isIngress && len(refs) == 0 && sample.F >= defaultThreshold {
				proxy := [2]string{sample.Metric.Get(model.NamespaceLabel), c.proxy}
				unattributed[proxy] = max(unattributed[proxy], c.backendName(sample.Metric))
			}
			if c.mayBeRelayed && !sample.Metric.Has(senderPodLabel) {
				job := senderJob(sample.Metric)
				jobs[job] = max(jobs[job], sample.F)
			}
		}
	}
	r.addSenders(ctx, found, jobs, s.at.Unix())
	for proxy, backend := range unattributed {
		why := fmt.Sprintf("the errors of the backend %s at %s cannot be attributed to one workload", printable(backend), proxy[1])
		lacks = append(lacks, failureLack(proxy[0], why))
	}
	slices.SortFunc(lacks, func(a, b problems.RequestLack) int { return cmp.Compare(a.Why, b.Why) })
	return found, lacks
}

// backendName returns the name of the backend in a proxy's series.
func (c convention) backendName(series labels.Labels) string {
	for _, b := range c.backends {
		if c.undisplaced(b).MatchSeries(series) && series.Has(b.label) {
			return series.Get(b.label)
		}
	}
	return ""
}

// workloadsOf returns the workloads whose requests a series of the search may count.
func (in Inputs) workloadsOf(c convention, series labels.Labels) (all []state.Ref) {
	reporter := series.Get(model.NamespaceLabel)
	for _, b := range c.backends {
		all = append(all, in.Objects.OwnersOfBackend(c.naming, series.Get(b.namespaceLabel), series.Get(b.label))...)
	}
	all = append(all, in.workloadOfPod(reporter, series.Get(model.PodLabel))...)
	all = append(all, in.workloadOfPod(series.Get(senderNamespaceLabel), series.Get(senderPodLabel))...)
	return slices.DeleteFunc(all, func(ref state.Ref) bool { return !slices.Contains(in.reporters(ref.Namespace, c.requests()), reporter) })
}

// workloadOfPod returns at most one workload.
func (in Inputs) workloadOfPod(namespace, pod string) []state.Ref {
	owner, ok := in.Objects.OwnerOfPod(namespace, pod)
	if !ok {
		return nil
	}
	return []state.Ref{{Kind: owner.Kind, Namespace: namespace, Name: owner.Name}}
}

// addSenders adds the workloads that have sent some jobs to a collector. jobs has the share of failed requests of each.
func (r *reader) addSenders(ctx context.Context, found suspects, jobs map[labels.Label]float64, end int64) {
	const maxJobs = 500
	if len(jobs) == 0 || !r.Store.MayHave("", infoMetric) {
		return
	}
	values := map[string][]string{}
	for job := range jobs {
		values[job.Name] = append(values[job.Name], job.Value)
	}
	by := []string{model.NamespaceLabel, targets.JobLabel, exportedJobLabel, senderNamespaceLabel, senderPodLabel}
	for label, names := range values {
		s := model.Matchers{model.Present(senderPodLabel)}
		if len(names) <= maxJobs {
			s = s.With(model.AnyOf(label, names...))
		}
		text := aggregation("group", by, s.Selector(infoMetric))
		for _, series := range r.query(ctx, text, Span{From: end - currentLength, To: end}, 1) {
			share, ok := jobs[senderJob(series.Metric)]
			if !ok {
				continue
			}
			for _, ref := range r.workloadsOf(convention{counter: infoMetric}, series.Metric) {
				found[ref] = max(found[ref], share)
			}
		}
	}
}
