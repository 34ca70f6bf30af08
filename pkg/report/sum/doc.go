// Package sum adds up the usage of the pods of each namespace.
//
// Pods are added up slot by slot, and only that sum is downsampled. The reverse
// order would count a pod that ran for one slot as if it had run for the whole
// step. While agents have different sampling intervals, a sum lacks each node
// in the slots that it does not sample.
//
// Each node adds up its own pods ([Node]), and an aggregator adds up the nodes'
// records as they arrive ([Totals]). Its memory therefore does not depend on
// the number of nodes. For a mean, a record has one number per step. For other
// aggregates, it needs one per slot.
package sum
