package requests

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/search"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// maxNamedNamespaces limits the namespaces that a query names. For more, it reads all.
const maxNamedNamespaces = 100

// downQuery counts the targets that are down, for each job and pod of some namespaces. Such a target is no gap in the coverage.
func downQuery(namespaces []string) search.Query {
	ms := model.Matchers{model.Present(model.PodLabel)}
	if len(namespaces) <= maxNamedNamespaces {
		ms = ms.With(model.AnyOf(model.NamespaceLabel, namespaces...))
	}
	by := []string{model.NamespaceLabel, targets.JobLabel, model.PodLabel}
	return search.Query{Text: aggregation("count", by, ms.Selector(targets.Up)+" == 0")}
}

// unsearched describes where a search may have missed failing requests.
type unsearched struct {
	lacks map[problems.RequestLack]bool
	nodes map[string]bool
	// silent has the workloads with a ready pod whose targets are down. A proxy may still count their requests.
	silent []state.Ref
}

// unsearchedBy returns what a search has not covered.
func (in Inputs) unsearchedBy(s *searchReport) unsearched {
	u := unsearched{lacks: map[problems.RequestLack]bool{}, nodes: map[string]bool{}}
	for _, namespace := range s.omitted {
		u.add(namespace, "the pods have too many different metrics of requests")
	}
	if why := in.Objects.Unknown(); why != "" && len(s.conventions) > 0 {
		u.add("", why)
	}
	gaps := map[search.Gap]bool{}
	for _, result := range s.results {
		for _, g := range result.Gaps {
			gaps[g] = true
		}
	}
	if s.down.Gaps.HasFailed() { // Its other gaps may concern targets without requests.
		u.add("", whyQueryFailed)
	}
	for g := range gaps {
		u.addGap(in, g)
	}
	for _, sample := range s.down.Series {
		l := sample.Metric
		u.addDown(in, coverage.Target{Namespace: l.Get(model.NamespaceLabel), Job: l.Get(targets.JobLabel), Pod: l.Get(model.PodLabel)}, int(sample.F))
	}
	return u
}

// whyQueryFailed omits the error, which may name a tenant's metric.
const whyQueryFailed = "a query for the failed requests has failed"

func (u *unsearched) add(namespace, why string) { u.lacks[failureLack(namespace, why)] = true }

func (u *unsearched) addGap(in Inputs, g search.Gap) {
	t := g.Target
	switch {
	case g.Failed:
		u.add("", whyQueryFailed)
	case !g.OfTarget() && g.Node != "":
		u.nodes[g.Node] = true
	case !g.OfTarget(), t == coverage.AnyTarget():
		u.add("", "the scrapes of some targets are missing")
	case t.Namespace == "", u.addReporter(in, t, notScraped):
	default:
		owner, _ := in.Objects.OwnerOfPod(t.Namespace, t.Pod)
		if in.Objects.Workload(t.Namespace, owner).ErrorThreshold < 1 {
			lack := failureLack(t.Namespace, "a target is not scraped ("+g.Why+")")
			lack.Workload = owner.Name
			u.lacks[lack] = true
		}
	}
}

// addDown adds a pod in which some targets of a job are down. A pod that is not ready gets no requests. If another of its
// targets is up, the ports that are down usually serve no metrics.
func (u *unsearched) addDown(in Inputs, t coverage.Target, count int) {
	isSilent := in.Objects.IsReady(t.Namespace, t.Pod) && count >= in.Objects.CountTargets(t.Namespace, t.Pod, t.Job)
	if isSilent && in.Store.HasServed(t, requestMetrics()) && !u.addReporter(in, t, isDown) {
		u.silent = append(u.silent, in.workloadOfPod(t.Namespace, t.Pod)...)
	}
}

// addReporter adds a silent target if it is a proxy or a collector, and reports whether it is one.
func (u *unsearched) addReporter(in Inputs, t coverage.Target, targetState string) bool {
	serves := func(metric string) bool { return in.Store.HasServed(t, model.Equal(model.NameLabel, metric)) }
	i := slices.IndexFunc(conventions, func(c convention) bool {
		isCollector := c.mayBeRelayed && in.reportsOnOthers(t.Namespace, c.requests()) && serves(infoMetric)
		return (isCollector || c.isIngress()) && serves(c.requests())
	})
	if i < 0 {
		return false
	}
	c := conventions[i]
	namespace := t.Namespace
	if in.reportsOnOthers(t.Namespace, c.requests()) {
		namespace = ""
	}
	u.add(namespace, fmt.Sprintf("the requests at %s are unknown, because one of its targets %s", cmp.Or(c.proxy, "a collector"), targetState))
	return true
}

// isIngress reports whether a convention's metric comes only from proxies in front of other pods, and not from sidecars too.
func (c convention) isIngress() bool {
	isOfSidecar := func(other convention) bool { return other.requests() == c.requests() && len(other.backends) == 0 }
	return len(c.backends) > 0 && !slices.ContainsFunc(proxies, isOfSidecar)
}

// reportsOnOthers reports whether a namespace's series of a metric may describe the workloads of other namespaces.
func (in Inputs) reportsOnOthers(namespace, metric string) bool {
	isShared := func(s query.Share) bool { return s.Namespace == namespace && s.Matchers.Match(model.NameLabel, metric) }
	return slices.Contains(in.Trusted, namespace) || slices.ContainsFunc(in.Shares, isShared)
}

// sortedLacks returns the lacks in a stable order, because the list of problems names only the first of each reason.
func (u *unsearched) sortedLacks() []problems.RequestLack {
	return slices.SortedFunc(maps.Keys(u.lacks), func(a, b problems.RequestLack) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Workload, b.Workload), cmp.Compare(a.Why, b.Why))
	})
}
