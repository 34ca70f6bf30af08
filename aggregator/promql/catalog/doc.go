// Package catalog lists Rollcall's metrics, and finds those that label matchers can select. These are
// the kinds of series:
//
//	summary.go  series of the kubelet's summary, and up
//	derived.go  series that the aggregator computes from each point of those
//	sources.go  series that agents collect from their sources
//	objects.go  series about Kubernetes objects and hardware
//	builtin.go  series that a [Rule] defines, as a recording rule would
//
// A derived series, a series about hardware or a rule may have the name of a source's metric. It is then
// that metric's approximation. Packages journal and recording have the other two kinds.
package catalog
