// Package summary presents the samples of the kubelet's summary as labelled series.
//
// A [Family] gives a metric of package model its name and labels in PromQL. [Points] converts the stored
// samples of one entity to the points of a series. A [Reader] does both for the history of a node, so that
// package eval computes the summary like any source. The aggregator uses the same functions for the samples
// that it reads itself.
package summary
