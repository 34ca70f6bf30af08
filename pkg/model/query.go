package model

import (
	"fmt"
	"math/bits"
	"strings"
)

// A Query selects chunks on one node.
type Query struct {
	// Pods selects the node's pods instead of the node itself.
	Pods bool
	// Volumes selects persistent volume claims instead of pods. It requires
	// Pods. Pod names then refer to claims.
	Volumes bool
	// Namespace, Pod and Container restrict the result if they are not empty.
	// Pod requires Namespace, and Container requires Pod.
	Namespace, Pod, Container string
	// Where further restricts the result to the entities that it matches.
	Where *Selector
	// Span lets a store skip other pods. It is not sent to other members.
	Span PodSpan
	// NoOwn omits a pod's own samples and keeps those of its containers. If a
	// pod has no other samples, its own are kept to show that it existed.
	NoOwn bool
	// Sum replaces the series of each pod with one series that has an empty
	// name: the sum of its containers in each slot. Where no container has a
	// value, the pod's own counts instead. The sum precedes downsampling. Sum
	// requires Pods, and excludes Container and NoOwn.
	Sum bool
	// WillSum is set if the caller applies Sum to the chunks itself. As with Sum,
	// a store may then omit the pods' own values that no sum uses. It is not sent
	// to other members.
	WillSum bool
	// From and To are the inclusive bounds of the slots, in Unix seconds.
	From, To int64
	// Metrics is the set of metrics to return. 0 means all except [Extended].
	Metrics Metrics
	// Step, if not 0, downsamples the slots to steps of that many seconds,
	// using Agg.
	Step int64
	Agg  Aggregate
}

// A PodSpan is a range of pods in the order of their namespaces and names, with both ends. They have no UID. The zero
// PodSpan has all pods.
type PodSpan struct{ First, Last PodRef }

// Has reports whether a pod lies in the span.
func (s PodSpan) Has(namespace, name string) bool {
	pod := PodRef{Namespace: namespace, Name: name}
	return s == PodSpan{} || s.First.Compare(pod) <= 0 && pod.Compare(s.Last) <= 0
}

// FirstStep returns the start of the step that contains From, or From if there
// are no steps.
func (q *Query) FirstStep() int64 {
	if q.Step == 0 {
		return q.From
	}
	return q.From - (q.From%q.Step+q.Step)%q.Step
}

// Metrics is a set of metrics: bit m is metric m.
type Metrics uint32

// AllMetrics is the set of all metrics.
const AllMetrics Metrics = 1<<NumMetrics - 1

// Derived is the set of metrics that are computed from others and not stored.
const Derived Metrics = 1<<CPUWindow | 1<<CPUMean

// Extended is the set of metrics that the first release lacked. A response
// includes them only if the query names them, because older aggregators reject
// a chunk with such a metric as corrupt. The newest scrape, which all
// aggregators fetch, never includes them.
const Extended = AllMetrics &^ (1<<NetworkRxErrors - 1)

// MetricsOf returns the set of the given metrics.
func MetricsOf(metrics ...Metric) Metrics {
	var s Metrics
	for _, m := range metrics {
		s |= 1 << m
	}
	return s
}

// Has reports whether m is in the set.
func (s Metrics) Has(m Metric) bool { return s&(1<<m) != 0 }

// Len returns the number of metrics in the set.
func (s Metrics) Len() int { return bits.OnesCount32(uint32(s)) }

// List returns the metrics in ascending order.
func (s Metrics) List() []Metric {
	var all []Metric
	for m := range NumMetrics {
		if s.Has(m) {
			all = append(all, m)
		}
	}
	return all
}

// An Aggregate is a function that reduces the slots of one step to one value.
// For counters, Mean is replaced by Last, because the mean of a counter is
// meaningless. A metric that is absent from all slots of a step is absent from
// the step.
type Aggregate string

// The aggregates. Mean is rounded half up.
const (
	Mean Aggregate = "mean"
	Max  Aggregate = "max"
	Min  Aggregate = "min"
	Last Aggregate = "last"
)

// ParseAggregate returns the aggregate with the given name.
func ParseAggregate(s string) (Aggregate, error) {
	names := []string{string(Mean), string(Max), string(Min), string(Last)}
	for _, name := range names {
		if s == name {
			return Aggregate(s), nil
		}
	}
	return "", fmt.Errorf("%q is not one of %s", s, strings.Join(names, ", "))
}

// Of returns the aggregate to apply to m: Last instead of Mean for a counter,
// otherwise a.
func (a Aggregate) Of(m Metric) Aggregate {
	if a == Mean && m.Counter() {
		return Last
	}
	return a
}
