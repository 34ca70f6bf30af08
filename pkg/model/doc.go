// Package model defines Rollcall's data model: slots, entities and metrics.
//
// Time is divided into slots, which are the same on all nodes: a slot starts at
// a multiple of the resolution (the sampling interval) in Unix time. Slots are
// stored in blocks of 15 minutes.
//
// An entity is a node, a pod, a container or a volume. In every slot an agent
// reads its kubelet once. The result is a [Scrape], which holds a [Sample] of
// each entity. A sample holds the metrics that the kubelet reported, as
// unsigned integers in the unit of each [Metric]. A metric that the kubelet did
// not report is absent, never 0.
//
// The package depends only on the standard library and Prometheus' package labels.
package model
