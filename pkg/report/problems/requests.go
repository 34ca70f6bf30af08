package problems

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// The built-in alerts about a workload's requests. They have the labels namespace, [WorkloadKindLabel] and [WorkloadLabel].
const (
	RequestsFailingAlert  = "WorkloadRequestsFailing"
	RolloutRegressedAlert = "WorkloadRolloutRegressed"
)

// The labels that name a workload of any kind in built-in alerts.
const (
	WorkloadKindLabel = "workload_kind"
	WorkloadLabel     = "workload"
)

// A Failure describes a workload of which many requests fail.
type Failure struct {
	Namespace string
	Workload  state.Owner
	// Since is in Unix seconds.
	Since     int64
	PerSecond float64
	// Detail has the share of the requests, where it was measured, the main endpoint or status, and any recent rollout.
	Detail string
	// Held is set if the last check could not judge the workload. The other fields are then from an earlier check.
	Held bool
}

// RequestFindings holds the results of the periodic checks of requests, for all namespaces. Callers must not modify it.
type RequestFindings struct {
	Failures    []Failure
	Regressions []Regression
	// MissingNodes has the nodes whose requests are unknown.
	MissingNodes map[string]bool
	Lacks        []RequestLack
}

// A RequestLack describes what such a check could not cover. Namespace and Workload are empty if it may concern any.
type RequestLack struct {
	Type                Type
	Namespace, Workload string
	Why                 string
	// NamesWorkload is set if Why already has the namespace and the name of the workload.
	NamesWorkload bool
}

// failingRequests lists the failures, the one with the most failed requests as the worst.
func failingRequests(f *Facts) (all []Problem) {
	for _, one := range f.Failures {
		p := Problem{
			Type: FailingRequests, Severity: Critical, Kind: one.Workload.Kind, Namespace: one.Namespace, Name: one.Workload.Name,
			Since: one.Since, Detail: one.Detail, weight: one.PerSecond,
		}
		if one.Held {
			p.hold()
		}
		all = append(all, p)
	}
	return all
}

// requestsMayFail reports whether the last check could not judge the requests of a workload.
func (f *Facts) requestsMayFail(w state.Ref) bool {
	return slices.ContainsFunc(f.RequestLacks, func(lack RequestLack) bool {
		isOfNamespace := lack.Namespace == "" || lack.Namespace == w.Namespace
		isOfWorkload := lack.Workload == "" || lack.Workload == w.Name
		return lack.Type == FailingRequests && isOfNamespace && isOfWorkload
	})
}

// requestsSucceed reports whether the last check has judged the requests of a workload, and found no failure.
func (f *Facts) requestsSucceed(w state.Ref) bool {
	fails := func(one Failure) bool { return one.Namespace == w.Namespace && one.Workload.Name == w.Name }
	return f.RequestsAreChecked && !slices.ContainsFunc(f.Failures, fails) && !f.requestsMayFail(w)
}
