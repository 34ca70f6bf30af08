// Package problem serves /api/v1/problem. It gathers the facts that package problems checks.
//
// The current states and the newest samples are in memory, and past OOM kills in the fleet's cache. The searches for full
// volumes, throttling and leaks join the rules' round. A request therefore queries agents only about single pods and volumes.
//
// The checks in pkg/report/problems compute the problems, and the comment of that package lists the file of each type. The
// files here read the facts, and report in unchecked what they could not read.
//
//	problem.go      the entry points; noPods
//	run.go          the order of the reads
//	scope.go        the caller's rights, and the nodes that a request depends on
//	states.go       pods, nodes, the API server, the forecast of the retention, and alerts; alerting
//	workloads.go    workloads and autoscalers
//	running.go      the findings of aggregator/running: the control plane, flapping, refused pods and overdue CronJobs
//	newest.go       the newest samples of nodes and containers
//	agents.go       past OOM kills, and the wait for the search
//	search.go       the periodic search for full volumes (volumes.go) and throttling (throttling.go), which
//	                aggregator/search runs
//	leaks.go        memory leaks, from package growth
//	requests.go     failing requests and bad rollouts, from aggregator/requests
//	onsets.go       since, for crash loops, full volumes and throttling; package onset runs the queries. The other
//	                checks set since themselves, and near_memory_limit has none
//	messages.go     message
//	recoveries.go   recovered, in /api/v1/alerts
package problem
