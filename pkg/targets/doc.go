// Package targets defines what aggregators order agents to scrape, and what agents report about it.
//
// An aggregator posts an [Update] to each agent: when the node's [List] has changed, and otherwise once a
// minute. The agent replies with the [Catalog] of each target, and reports their [Status] on request.
//
// # Confinement
//
// A target is confined unless both its monitor and its pod are in trusted namespaces. Aggregators and agents both
// apply [Target.Validate], so such a target can only reach its own pod. Its series have the pod's namespace,
// and neither Rollcall's jobs nor its kinds of names.
//
// # Remote targets
//
// A target without an agent of its own is in the list of one other node. Its ID, and so its schedule, is the same on any node.
package targets
