// Package exposition maps the metric catalogue of package model to Prometheus series, with the
// names and labels of the kubelet's /metrics/resource and /metrics/cadvisor.
//
// Scraping, remote write and PromQL all use this mapping, so a metric that gets a Prometheus name
// in the catalogue appears in all three. A [Dialect] lists the differences between them.
//
//	families.go  the metric families
//	labels.go    the labels of a series
//	newest.go    the newest values of one node, for a scrape
//	gather.go    those values in the data model of the Prometheus client library
//	stored.go    the newest values of labelled series, in the same data model
package exposition
