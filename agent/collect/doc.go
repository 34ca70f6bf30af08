// Package collect reads the agent's sources of labelled series, and passes the results to a store.
//
// A [Source] only parses. The [Collector] schedules it, adds the node's labels, applies the catalogue,
// --namespaces and the series budget, and reports failures. Each source has its own goroutine and
// shares no lock with the sampler, so a slow source delays neither another source nor a summary.
package collect
