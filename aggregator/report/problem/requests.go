package problem

import (
	"context"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// Requests has the results of the periodic checks of requests. *requests.Checks implements it.
type Requests interface {
	// Findings waits for the first checks until ctx ends.
	Findings(ctx context.Context) problems.RequestFindings
}

// checksRequests reports whether the request may select workloads whose requests are checked.
func (r *run) checksRequests() bool {
	isOfWorkloads := r.request.Node == "" && r.request.Pod == ""
	return r.Requests != nil && isOfWorkloads && !r.pods.Empty()
}

// awaitRequests fetches the findings about all workloads.
func (r *run) awaitRequests(ctx context.Context) {
	if !r.checksRequests() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Until(r.deadline)/2)
	defer cancel()
	r.fetched.requests = r.Requests.Findings(ctx)
}

// readRequests reads the findings about the workloads that the caller may see. They may rest on the series of a trusted proxy,
// like the result of a trusted rule.
func (r *run) readRequests() {
	if !r.checksRequests() || len(r.facts.Pods) == 0 {
		return
	}
	found := &r.fetched.requests
	r.facts.Failures = slices.DeleteFunc(slices.Clone(found.Failures), func(f problems.Failure) bool { return !r.concerns(f.Namespace) })
	r.facts.Regressions = slices.DeleteFunc(slices.Clone(found.Regressions), func(f problems.Regression) bool { return !r.concerns(f.Namespace) })
	r.facts.RequestsAreChecked = true
	r.facts.RequestLacks = found.Lacks
	if r.hasPodOn(found.MissingNodes) {
		r.skip("the requests on a missing node are unknown", problems.FailingRequests)
	}
	r.skipLacks(found.Lacks)
}

// concerns reports whether the request selects a namespace, and the caller may see its pods.
func (r *run) concerns(namespace string) bool {
	isSelected := r.request.Namespace == "" || r.request.Namespace == namespace
	return isSelected && r.pods.Has(namespace)
}

// hasPodOn reports whether a selected pod is on one of some nodes.
func (r *run) hasPodOn(nodes map[string]bool) bool {
	if len(nodes) == 0 {
		return false
	}
	for name, o := range r.facts.Pods {
		isSelected := r.request.Workload.Name == "" || o.Workload(name.Name).Name == r.request.Workload.Name
		if isSelected && nodes[o.Pod.Node] {
			return true
		}
	}
	return false
}

// skipLacks records each reason once, with its first example.
func (r *run) skipLacks(all []problems.RequestLack) {
	seen := map[problems.RequestLack]bool{}
	for _, lack := range all {
		isOfOtherNamespace := lack.Namespace != "" && !r.concerns(lack.Namespace)
		isOfOtherWorkload := lack.Workload != "" && r.request.Workload.Name != "" && lack.Workload != r.request.Workload.Name
		reason := problems.RequestLack{Type: lack.Type, Why: lack.Why}
		if isOfOtherNamespace || isOfOtherWorkload || seen[reason] {
			continue
		}
		seen[reason] = true
		switch {
		case r.facts.APIServer.UnreachableSince != 0 && lack.Namespace == "":
			r.skip(problems.WhyUnreachable, lack.Type)
		case lack.Workload != "" && !lack.NamesWorkload:
			r.skip(lack.Why+", as for "+lack.Namespace+"/"+lack.Workload, lack.Type)
		case lack.Namespace != "" && lack.Workload == "" && r.request.Namespace == "":
			r.skip(lack.Why+", as in "+lack.Namespace, lack.Type)
		default:
			r.skip(lack.Why, lack.Type)
		}
	}
}
