// Package export sends the series that only an aggregator has to the store of remote write: the states of objects, the
// series of recording rules, ALERTS, and up wherever no agent can send it. Agents send their own series.
//
// These series are not stored, so the export needs no queue. It computes them for each full minute, and
// backfills from the history in the same way. A series gets a stale marker in the first minute in which it has no value.
//
// Agents also send the states of their pods and the recording rules of their containers, which are most of the series; see
// package delegation. The aggregator sends these only for nodes whose agent is dead, old, absent or stuck.
//
// One aggregator at a time holds a claim, and runs the sender of package remotewrite. Its successor continues from the
// last position that was shared, so it repeats a few minutes at most, with the same timestamps.
//
//	config.go     flags
//	exporter.go   runs the sender while this aggregator holds the claim
//	claim.go      the document that aggregators share
//	marks.go      the position, for the current store and earlier ones
//	plan.go       the queries for a batch of minutes
//	division.go   the nodes whose series no agent sends
//	states.go     the series of the change logs
//	rules.go      which recording rules are exported
//	feed.go       the batch in progress, as the sender reads it
//	read.go       runs the queries
//	series.go     the samples and stale markers of a result
//	patience.go   when to wait for missing data
//	status.go     /debug/export, and the series for alerts
package export
