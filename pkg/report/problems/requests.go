package problems

import "github.com/rollcall-metrics/rollcall/pkg/state"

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
}

// failingRequests lists the failures, the one with the most failed requests as the worst.
func failingRequests(f *Facts) (all []Problem) {
	for _, one := range f.Failures {
		all = append(all, Problem{
			Type: FailingRequests, Severity: Critical, Kind: one.Workload.Kind, Namespace: one.Namespace, Name: one.Workload.Name,
			Since: one.Since, Detail: one.Detail, weight: one.PerSecond,
		})
	}
	return all
}
