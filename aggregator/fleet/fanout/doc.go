// Package fanout sends one query to many nodes, and reports an outcome for each.
//
// A slow, dead or faulty node loses its own data, but does not delay the query beyond its
// timeout. A query contacts a limited number of nodes at a time, and gives up on a node
// that makes no progress. After a failure, the node's circuit breaker opens and queries skip
// the node. Later it is probed, separately from the queries. If the probe succeeds in
// time, even the query that triggered it includes the node. Every node ends up either
// answered or missing.
//
// The snapshot, the rules and the Dashboard have breakers of their own, which no client's query opens; see [Class].
//
// A request for a copy goes to its holder. It does not affect the holder's breaker, and a query
// sends each holder only a few at a time; see [Query.DoWithCopies].
//
// Resources are bounded. Queries to many nodes wait for each other, and are refused if the
// wait is too long. Responses count against the budgets of their [Query] and of the
// process until the query ends.
// Those of a request with a [budget.Account] also count against that account.
package fanout
