// Package custommetrics provides the values of custom.metrics.k8s.io, which HorizontalPodAutoscalers read. Package secure
// serves them.
//
// A request passes through these steps:
//
//	request.go    find its objects, and turn its selector into matchers
//	names.go      find the series that its metric may stand for
//	shares.go     add the series that other namespaces share
//	read.go       sum them for each object, with PromQL
//	gaps.go       find the sums that may be too low or outdated
//	workloads.go  find the targets that supply the series
//	health.go     find those whose scrapes fail, which PromQL does not count as missing data
//	young.go      correct the rates of new targets
//	explain.go    describe why there is no value
//
// An autoscaler cannot read a warning. A pod with a gap is therefore omitted, and the request for another object fails.
package custommetrics
