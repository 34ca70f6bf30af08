package main

import "slices"

// RuleOut implements [fleet.PodLocations]. A stand-in kubelet always has the same namespaces, so the
// times do not matter.
func (o objects) RuleOut(nodes map[string]int64, matches func(namespace string) bool) {
	for _, n := range o.all() {
		namespaces := n.kubelet.Namespaces
		if n.role != nil {
			namespaces = n.role.Namespaces
		}
		if slices.ContainsFunc(namespaces(), matches) {
			delete(nodes, n.name)
		}
	}
}

// KnownSince implements [fleet.PodLocations].
func (objects) KnownSince(int64) bool { return true }
