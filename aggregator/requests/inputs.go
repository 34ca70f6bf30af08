package requests

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// Objects describes how workloads receive requests. [serving.Index] implements it, and documents the methods.
type Objects interface {
	Workload(namespace string, owner state.Owner) serving.Workload
	RoutedSince(namespace string, owner state.Owner) int64
	OwnerOfPod(namespace, pod string) (state.Owner, bool)
	IsActive(namespace, pod string) bool
	IsReady(namespace, pod string) bool
	HasReplica(namespace, pod string) bool
	CountTargets(namespace, pod, job string) int
	OwnersOfBackend(naming serving.Naming, namespace, name string) []state.Ref
	LowestThreshold() float64
	Unknown() string
	Unwatched(naming serving.Naming) string
}

// Inputs holds the series and the objects from which figures are derived.
type Inputs struct {
	// Store is nil if scraping is off.
	Store   Store
	Objects Objects
	// Trusted lists the namespaces whose proxies and collectors may report on others. Those of Shares may too.
	Trusted []string
	Shares  query.Shares
}

// reporters returns the namespaces whose series of a metric may describe the workloads of a namespace. Other tenants could
// forge them.
func (in Inputs) reporters(namespace, metric string) []string {
	return slices.Concat([]string{namespace}, in.Trusted, in.sharers(namespace, metric))
}

// sharers returns the namespaces that share a metric with a namespace.
func (in Inputs) sharers(namespace, metric string) (all []string) {
	for _, share := range in.Shares.ReadableIn(namespace, model.Matchers{model.Equal(model.NameLabel, metric)}) {
		all = append(all, share.Namespace)
	}
	return all
}

// mayReport reports, without a request, whether any of the reporters of a namespace has a metric.
func (in Inputs) mayReport(namespace, metric string) bool {
	has := func(reporter string) bool { return in.Store.MayHave(reporter, metric) }
	return has(namespace) || slices.ContainsFunc(in.sharers(namespace, metric), has)
}
