// Package placement decides which agents hold the copies of each node's history.
//
// Every aggregator runs a [Keeper], and there is no leader. In each round, the keeper computes
// orders from the nodes, the inventory and its memory of earlier rounds. That computation is
// deterministic, so aggregators with the same view send the same orders. With different views
// they may make a copy too many, but they never drop the last one.
//
// The rules:
//
//  1. Each node, living or departed, gets [Config.Copies] copies. Nodes without any come first.
//  2. A copy counts if its holder stays, it has all periods of all kinds that any agent has, and it follows the
//     node's agent if that is alive. A copy that is being made counts while it makes progress.
//  3. Copies stay where they are, so a node that joins moves nothing.
//  4. One copy goes to a node that is older than a day. Room for the series comes next, then other
//     zones, and then the emptier of two candidates. A leaving node is chosen only if there is no other.
//  5. An agent that lacks periods of its own node restores them from the holders.
//  6. An aggregator renews the grants of the copies that it wants. It drops another copy only once
//     its grant has lapsed, which shows that no aggregator wants it. So aggregators with different
//     settings do not undo each other's orders. Only a lack of room drops a copy sooner.
//  7. Before a copy is dropped, another holder with the same periods must promise to keep its own.
//  8. An aggregator that has just started, or that reaches only a minority of the agents, drops
//     nothing. For a limited time it also orders only the first copy of each node.
//
// The files:
//
//	nodes.go     the facts about nodes
//	plan.go      one round: its input, its result and its steps
//	history.go   the copies of one node, and which of them count
//	stock.go     the periods of each kind of data
//	choose.go    the choice of new holders
//	transfer.go  sources, progress and restoring
//	release.go   when a stopping agent may exit
//	cluster.go   the choice of holders for the cluster log
//	drop.go      renewing grants and dropping copies
//	keeper.go    when rounds run; send.go delivers their orders
//	status.go    /debug/copies; metrics.go exports its counts
package placement
