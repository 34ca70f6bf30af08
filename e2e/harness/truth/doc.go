// Package truth checks that every protocol returns what the kubelets served, or reports what is
// missing. It shares no logic with the product.
//
// A [Scenario] describes the pods and faults of a cluster. Its [Kubelet] serves them to an agent,
// and records each response in a [History]. A [Judge] sends random queries and compares the
// results with that history.
package truth
