// Package kubemetrics derives the series of kube-state-metrics from change logs.
//
// [Families] lists the metrics. A series is a list of spans with a constant value, and exists only
// while its log is watched. [Points] converts spans to PromQL samples: one at each change, one in
// every slot, and a stale marker at each end. A plain selector therefore returns the state at the time
// of the query.
//
// There are two operations on a log. [Select] returns series, and a [Collector] joins those of all
// logs. [Aggregate] evaluates a function and an aggregation, and a [Merger] combines the groups of all
// logs. Its result equals that of Prometheus' engine over the points.
package kubemetrics
