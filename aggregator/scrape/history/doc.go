// Package history records which targets should have been scraped, so that queries can report those that were not.
//
// A node's stored series show the targets that its agent has scraped. They cannot show a target that began while the
// agent was down, that is on a node without an agent, or that Rollcall has refused. A [History] keeps two records:
//
//   - All targets of the last 15 minutes, in memory. They decide whether a query needs a node that does not respond.
//     Their [Groups] show which nodes it needs at all, and are kept for a day.
//   - The targets that were not scraped, and the nodes that were down, for the whole retention. These are objects
//     of the kind [state.KindUnscraped], which aggregators hand over and store with the cluster log. So are the
//     additions and removals of targets near a pause of their agent.
//
// Agents report the targets and the new pods that they have seen. That corrects both records after a watch has stalled, or after
// no aggregator has run. Nothing else is recorded for such a time, or beyond the budget of the change logs. A result that
// lies wholly in it lacks the targets without an agent, and has no warning.
//
// All times are in Unix seconds.
package history
