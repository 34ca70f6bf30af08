// Package scraper scrapes the targets that aggregators assign to the agent's node, and passes their samples to
// the store of labelled series. Labels, stale markers and the series about each scrape are those of Prometheus.
//
// Each target has a goroutine and a connection of its own. A response is parsed as it arrives.
//
// # Limits
//
// A target stores a scrape only within its share of the node's budget, which it claims at the end of each response. If the
// shares would exceed a limit, the largest target of the largest namespace loses its own. That target fails whole, and
// stores only that it is down. A response for which the memory has no room is only measured. If its target then wins
// a share, it is requested again.
//
// # Markers
//
// A scrape that is omitted or discarded for a reason of Rollcall's own gets a point of [targets.MarkerMetric]. So do the
// pods whose targets have not reached the agent. An agent that stops does not end its markers, as with any series.
// A batch has an error only if no target was scraped.
//
// # Files
//
//	scraper.go    the list of targets
//	handler.go    the routes of package targets
//	partial.go    a list that lacks a kind of monitor
//	sightings.go  the recent targets and pods, for aggregators
//	persist.go    the list on disk
//	handover.go   the state for the node's next agent
//	run.go        the start, and the work of each slot
//	recorder.go   the record of when the node was scraped
//	pause.go      the time in which the agent did not run
//	reconcile.go  the loops of the list
//	status.go     the metrics and the debug page
//
//	loop.go       the schedule of one target
//	catchup.go    the scrapes outside that schedule
//	retire.go     the end of a remote target, which another agent may continue
//	scrape.go     the steps of one scrape
//	client.go     the request
//	dial.go       the connection to a remote target
//	gzip.go       a compressed response
//	reading.go    the samples of the response
//	labels.go     the labels of a series
//	cache.go      the series of a target, from one scrape to the next
//	result.go     what a scrape stores
//	orphans.go    the series whose loop has gone
//	succession.go the series of a pod that awaits its successor
//	catalog.go    the metrics that a target reports
//	twice.go      the targets that collect the same metrics
//
//	budget.go     the limits of the node and of each namespace
//	usage.go      what these limits measure
//	account.go    the share of one target
//	contest.go    which target gives way
//	overflow.go   the size and the names of a response that has no room
//	sketch.go     the size of its distinct text
//	churn.go      the limit of replaced series
//	pacer.go      the limit of CPU
//	disk.go       the namespace that takes the most disk space
//
//	marker.go     the marker of a target
//	reasons.go    the reasons of markers
//	pods.go       when the node's pods started
//	unlisted.go   the markers of pods whose targets are unknown
//	late.go       the markers of targets that arrive late
package scraper
