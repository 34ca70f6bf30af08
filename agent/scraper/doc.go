// Package scraper scrapes the targets that aggregators assign to the agent's node, and passes their samples to
// the store of labelled series. Labels, stale markers and the series about each scrape are those of Prometheus.
//
// Each target has a goroutine and a connection of its own. A response is parsed as it arrives, and each new series
// is charged to the budgets of the node and of the target's namespace. A target that exceeds a limit fails whole,
// and stores only that it is down.
//
//	scraper.go    the list of targets, and the record of when they were scraped
//	reconcile.go  the loops of that list
//	handler.go    the routes of package targets
//	persist.go    the list on disk
//	loop.go       the schedule and the status of one target
//	client.go     the request
//	parse.go      the response, in pieces
//	reading.go    the samples of one scrape
//	cache.go      the series of a target, from one scrape to the next
//	labels.go     the labels of a series
//	budget.go     the limits of the node and of each namespace
package scraper
