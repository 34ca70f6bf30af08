// Package running judges a cluster by what runs. A status is only what a controller last wrote, so a [Monitor] compares
// the statuses with the pods, and notices what does not happen. That takes memory of the past, so it checks in the
// background. The list of problems and the built-in alerts both read its findings.
//
//	monitor.go        the schedule of the checks, and what a failing watch does to them
//	census.go         one reading of the current objects
//	alerts.go         the series and the causes of the alerts
//	outages.go        no_ready_pod, for the workloads whose status is absent or outdated
//	refusals.go       pods_refused
//	cronjobs.go       cronjob_overdue
//	controllers.go    controllers_stalled
//	scheduler.go      scheduler_stalled
//	apiserver.go      writes_refused, api_server_flapping
//	nodes.go          node_flapping
//	flapping.go       the count of recurring failures
package running
