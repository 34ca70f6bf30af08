// Package requests adds requests, errors and latency to workloads, and finds the workloads whose requests fail and the rollouts
// that have made them worse. It reads the metrics of applications and proxies with PromQL.
//
// A convention describes a known metric (conventions.go, proxies.go). A feed is the part of its series that describes some
// workloads. It comes from their pods (feed.go), a collector (relayed.go), or a proxy in front of them (backends.go). Probes
// and streams are left out (probes.go, streams.go). What a feed has counted of one workload is a reading (detect.go, tally.go).
// Each figure is taken from one reading (choice.go).
//
//	source.go     a workload's figures, with its charts (charts.go) and notes (notes.go)
//	current.go    the cached figures of many workloads, for the table of their health
//	compare.go    the comparison of two revisions (revisions.go), its judgement (judge.go), its words (verdict.go) and the
//	              endpoint to blame (culprit.go)
//	failures.go   the periodic check for failing requests: the search (search.go), what it has missed (search_gaps.go), and
//	              the judgement of its suspects (examine.go, failing.go, errors.go)
//	outage.go     the sources that have fallen silent, and what the figures then lack
//	rollouts.go   the periodic check for bad rollouts
//	checks.go     the results of both, for problems and alerts
//
// Times are in Unix seconds. Queries cover a [Span], which has the ends of a range in PromQL.
package requests
