// Package capacity has the operations with which each node compares the requests and the usage of its pods with its
// allocatable resources.
//
// [History] covers a period, and reads the node's samples and its change log. [Occupancy] covers one second, and reads
// only the log. Each yields one record for a node, so the size of a result does not depend on the turnover of pods.
package capacity
