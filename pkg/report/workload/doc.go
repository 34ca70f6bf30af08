// Package workload has the operations on change logs that serve workloads and the selection of pods.
//
// [Usage] joins a node's samples with its log, and returns a [Record] for each revision of a workload.
// Records can be merged, so an aggregator holds one per revision, however many pods and nodes there are.
// [Selection] returns the names of the pods that have certain labels or belong to a workload.
package workload
