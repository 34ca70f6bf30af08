// Package batch runs many queries in turns on one processor, so that they can share their requests. The rules that are
// due at one time form such a batch. The package knows nothing of agents or of PromQL.
//
// [Run] starts the queries in order. One goroutine has the turn at a time, and keeps it until it ends or waits in one of
// these ways:
//
//   - [Gather] hands in a request. Once no query can continue, all gathered requests are sent together.
//   - [Leave] lets the query wait for a request of its own.
//   - [Group.Wait] waits for other goroutines of the same query.
//   - [Once.Do] waits for work that another goroutine has begun. With [Share], that may be a goroutine of another query.
//
// A query must not wait for its own goroutines in any other way, because they cannot run while it has the turn.
//
// A query that has computed for a second is slow. It continues without turns, so that the others do not wait for it.
//
// The context shows whether a query is in a batch. Everything but [Gather] and [Leave] also works outside one, so the
// same code can serve a rule and a client.
package batch
