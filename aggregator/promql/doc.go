// Package promql evaluates PromQL over the samples on the nodes, with Prometheus' engine. It
// does not depend on HTTP; package api/prometheus serves it.
//
// [Evaluator.Instant] and [Evaluator.Range] evaluate one query. [Evaluator.Do] runs several
// operations in a [Session], under one deadline and one memory account. A Session also lists
// series and labels, and is a [storage.Queryable].
//
// A query passes through these steps:
//
//	parse.go        check the size of the text, and parse it
//	subquery.go     remove the time before the history from long subqueries
//	query.go        plan the query
//	run*.go         compute the plans, mostly on the nodes
//	read*.go        read the other selectors, with one file for each kind of series
//	recorded*.go    evaluate the users' recording rules that a selector matches, for any reader
//	evaluation.go   reserve the engine's memory, and run the engine
//	annotations.go  turn the warnings and infos into texts
//
// The files list*.go find the series of a period without their samples.
//
// These subpackages do not query the fleet:
//
//	plan           which parts of a query the nodes compute
//	limits         what a query may cost
//	catalog        Rollcall's metrics, with the built-in rules
//	recording      users' recording rules
//	journal        the series that the aggregator supplies, such as ALERTS
//	selector       the metrics that a selector matches
//	reach          the selectors of a rule that can never match
//	mismatch       the likely mistake of a selector that matches nothing
//	spelling       the names that a user may have meant
//	approximation  the switch between a source's series and their approximations
//	cache          the results of range queries
//	seriesset      the series that the engine reads
//	syntax         operations on syntax trees
package promql
