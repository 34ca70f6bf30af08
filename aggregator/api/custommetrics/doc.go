// Package custommetrics provides the values of custom.metrics.k8s.io and external.metrics.k8s.io, which
// HorizontalPodAutoscalers read. Package secure serves them. An external metric is a metric of the autoscaler's namespace.
//
// An evaluation passes through these steps:
//
//	subject.go    parse the request, and turn its selector into matchers
//	request.go    find its objects
//	names.go      find the series that its metric may stand for
//	shares.go     add the series that other namespaces share
//	fallback.go   refuse those while the namespace's own series are only missing
//	workloads.go  find the targets that supply the series
//	declared.go   choose between a rate and a value
//	duplicates.go find the pods that are scraped twice
//	read.go       sum the series for each object, with PromQL
//	gaps.go       find the sums that may be too low or outdated
//	health.go     read the recent scrapes of the targets
//	check.go      find the targets that fail or are new, which PromQL does not count as missing data
//	replicas.go   find the pods that a StatefulSet lacks
//	young.go      correct the rates of new targets and containers
//	explain.go    describe why there is no value
//	exported.go   find series whose labels were renamed
//
// A subject that is polled is evaluated once in each slot, together with all others (subscriptions.go).
//
// An autoscaler cannot read a warning. A sum with a gap is therefore served only if it cannot cause scaling down (result.go).
// Otherwise its pod is omitted, and the request for another object fails.
package custommetrics
