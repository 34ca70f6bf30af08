// Package aggregate has the parts of PromQL that nodes compute: points, the functions of a window, comparisons
// with a number, and the operators of aggregations. Their results equal those of Prometheus' engine.
//
// Package eval applies them to labelled series, and the metrics of package state to spans.
package aggregate
