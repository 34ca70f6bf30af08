// Package changelog holds the change logs of Kubernetes objects in an aggregator's memory.
//
// Watches feed a [Recorder]. It has one log per node, with the Node, its pods and their events, and
// one log per kind for the objects without a node. A [Sender] delivers each node's changes to its
// agent, after which the recorder drops all but the current versions. The history that no node's agent takes
// stays in memory, within a budget that grows with the retention, from [Config.Budget] to [Config.MaxBudget].
// An [Archive] stores it on some agents as the cluster log, and restores
// it from there. A [Handover] passes it directly to an aggregator that starts, which also works without
// agents and with aggregators of 52dc209.
//
// The watched time of a log that the recorder returns is the time for which memory alone is
// complete. It ends with the current second. All times are in Unix seconds.
//
// The changes of an unwatched period are reduced to their end state. A rollout or deletion in it is dated at its end.
package changelog
