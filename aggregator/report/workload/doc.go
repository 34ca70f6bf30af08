// Package workload serves /api/v1/workload. Nodes join their samples with their logs (see pkg/report/workload), and this
// package merges and judges the results. Package aggregator/requests then adds the traffic, sets regressed, and extends the verdict.
//
//	workloads.go     the steps of a request
//	reader.go        the queries: sum, namespaces, coverage
//	pass.go          the namespaces that fit the memory of one query
//	merger.go        the merge of a namespace: podsGuessed, podsUnassigned
//	group.go         pods, podsMissing, revisions, and a container's mean, p95, max, covered, restarts and oomKills
//	recommend.go     recommended, recommendationRule
//	peak.go          the room for peaks of memory in recommended, with its notes
//	fit.go           fitsNoNode, and the raises in recommended that no node could honour
//	throttling.go    throttlingUnknown, and the shares for recommended.throttled; package throttling runs the queries
//	judge.go         unused, overProvisioned, shortOfCpu, shortOfMemory, and the general notes
//	autoscalers.go   the notes about the targets of autoscalers
//	patch.go         patch, podSpec
//	compare.go       change, previous, verdict
//	health.go        readiness, autoscalers
//	allocatable.go   allocatable, for a past period
//	revisions.go     the revisions without their usage, for the check for bad rollouts
package workload
