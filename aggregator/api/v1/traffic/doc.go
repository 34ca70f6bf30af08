// Package traffic adds requests, errors and latency to workloads, and judges their rollouts by them. It reads the
// applications' own metrics with PromQL.
//
//	conventions.go  the known metrics of requests
//	feed.go         the series of a convention that describe some workloads
//	detect.go       the choice of one feed for each workload
//	tally.go        what a feed has counted in some time
//	presence.go     when it has had series
//	charts.go       the PromQL of a workload's charts
//	revisions.go    the pods and the time of each revision
//	compare.go      the samples around a rollout
//	judge.go        whether a rollout has made things worse
//	verdict.go      the same in words
//	rollouts.go     the search for such rollouts, for the list of problems
//
// Times are in Unix seconds. As in PromQL, a period here excludes its start and includes its end.
package traffic
