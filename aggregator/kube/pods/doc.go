// Package pods watches the cluster's Pods and holds the metadata that samples are joined
// with: each pod's node, UID and labels.
//
// A [Store] holds the running pods. Of pending and finished ones it keeps only the node, for
// [Store.RuleOut]. The same watch feeds the change log, which has the states of all pods.
// To save memory, each [Pod] shares common values with other pods, such
// as the whole label set of a workload. Readers get an immutable snapshot ([Store.All]) and
// never wait for an update.
package pods
