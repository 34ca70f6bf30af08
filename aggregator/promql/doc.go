// Package promql evaluates PromQL over the samples on the nodes, with Prometheus' engine. It
// does not depend on HTTP; package api/prometheus serves it.
//
// [Evaluator.Instant] and [Evaluator.Range] evaluate one query. [Evaluator.Do] runs several
// operations in a [Session], under one deadline and one memory account. A Session also lists
// series and labels, and is a [storage.Queryable].
//
// A query passes through these steps:
//
//	limits.go      check the size of the text, and parse it
//	subquery.go    remove the time before the history from long subqueries
//	plan.go        replace aggregations that nodes can compute by placeholder selectors
//	pushdown.go    describe such an aggregation as one operation, of the summary or of a source
//	comparison.go  let nodes omit the series and groups that a comparison removes
//	sides.go       evaluate a filter first, and narrow the other side of its operator to its result
//	evaluation.go  read all selectors, reserve the engine's memory, and run the engine
//
// The selectors are read by:
//
//	selector.go    translates label matchers to queries of the fleet
//	fetch.go       reads raw samples, and reports missing nodes
//	up.go          builds up, which also has series of missing nodes
//	cache.go       caches the aggregations that nodes have computed
//	states.go      reads the kube_* series from the change logs, and spans.go gives them points
//	inferred.go    builds the series about hardware, and some kube_* series if nothing is watched
//	collected.go   reads the series of the agents' sources
//	imitation.go   imitates those series where a source was off, and remainder.go does so for aggregations
//	computed.go    evaluates rules, each as a query of its own
//	recorded.go    does so for the users' recording rules, which recordings.go checks
//	journal.go     keeps the series that other packages supply, such as ALERTS
//	listing.go     finds the series of a period without their samples, for labels.go
//
// The metric families are listed in family.go, derived.go and rules.go, and in the packages
// labelled, labelled/summary, state/series and kubestate.
package promql
