// Package plan decides which parts of a query are computed before Prometheus' engine runs, mostly by the
// nodes. [Rewrite] replaces each such part by a placeholder selector, and returns its [Plan]. Planning
// reads no data.
//
//	pushdown.go    an aggregation of the summary or of a source
//	split.go       the parts in which nodes compute a long one
//	series.go      a function of each series
//	top.go         topk and bottomk
//	comparison.go  a comparison with a number, which lets nodes omit series and groups
//	ratio.go       a compared quotient, which lets nodes omit groups of both operands
//	reduction.go   a function of a subquery that is one pushdown
//	workloads.go   the join with workloads
//	equivalent.go  an aggregation that nodes can compute in another form
//	objects.go     an aggregation of series about Kubernetes objects
//	sides.go       a filter whose result narrows the other side of its operator
//	inline.go      a rule whose definition nodes can aggregate
package plan
