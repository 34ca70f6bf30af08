// Package story is the cluster of the demo: four nodes with a day of history and its incidents.
//
// Samples, states and events derive from one timeline of nodes, pods and runs of containers, so they
// agree. A pod uses the sum of its containers, and a node the sum of its pods and its system. Each CPU
// rate is the increase of its counter. All changes happen at the start of a slot.
//
//	story.go        the timeline
//	cast.go         the nodes and the healthy workloads
//	incidents.go    the incidents of workloads
//	autoscaler.go   the autoscalers, of which one is stuck
//	outage.go       the node that dies
//	evaluations.go  the times for which the history of alerts is computed
//	load.go         usage as a function of time
//	scrape.go       the samples of a node; summary.go has them in the kubelet's format
//	series.go       the labelled series of a node
//	application.go  the metrics that pods serve
//	changes.go      the changes of objects; pod.go, node.go and workload.go have their states
package story
