// Package index records which nodes have samples of which pods, and for which time
// range. With it, a query about a pod or a namespace goes to the few nodes that can
// have samples, instead of to all nodes.
//
// The package does no I/O. Package snapshot collects the pod names from the agents,
// applies them to [Pods], and builds an [Index] after each round. All values are
// immutable and safe for concurrent use. Times are slots in Unix seconds.
package index

import (
	"iter"
	"slices"
)

// A Node describes how complete the index is for one node.
type Node struct {
	// Name is empty if the node's number is not in use.
	Name string
	// Listed reports whether the index has all pods of which the node had samples at
	// its last response. A node that is not listed may have samples of any pod.
	Listed bool
	// Through is the last slot for which the node has reported its pods. It is 0 if the
	// agent or its kubelet failed in the last round, so that unknown pods may run there.
	Through int64
	// Reported is the last slot up to which the index has all pods of a listed node, even if
	// the node has failed since. It is 0 for other nodes.
	Reported int64
	// Expires is the slot in which a listed node is due to list all its pods again.
	Expires int64
	// Overflow has the node's further recent pods, and Past its older ones.
	Overflow Overflow
	Past     Past
}

// An Index maps pods to the nodes that have samples of them. Its methods return nodes
// in the order of their numbers.
type Index struct {
	pods           Pods
	nodes          []Node // by number
	pastNamespaces []string
}

// New returns an index. Each [Location] in pods must refer to an element of nodes.
// pastNamespaces lists the namespaces in any node's [Past].
func New(pods Pods, nodes []Node, pastNamespaces []string) *Index {
	return &Index{pods, nodes, pastNamespaces}
}

// Namespaces returns the sorted namespaces of which any node has reported samples.
func (x *Index) Namespaces() []string {
	names := slices.Clone(x.pastNamespaces)
	for _, ns := range x.pods {
		names = append(names, ns.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Has reports whether a node has certainly reported samples of the pod, or of the namespace if
// pod is empty. If not, the nodes of [Index.Uncertain] may still have some.
func (x *Index) Has(namespace, pod string) bool {
	return len(x.pods.Find(namespace, pod)) > 0 || pod == "" && slices.Contains(x.pastNamespaces, namespace)
}

// Uncertain returns the nodes whose [Overflow] or [Past] may have the pod, or the namespace if pod is
// empty. Only a query to these nodes shows whether they have samples of it.
func (x *Index) Uncertain(namespace, pod string) (names []string) {
	k := keyOf(namespace, pod)
	var inPast []key
	if slices.Contains(x.pastNamespaces, namespace) {
		inPast = []key{k}
	}
	for _, n := range x.nodes {
		if n.Overflow.has(k, 0) || n.Past.mayHave(inPast, 0) {
			names = append(names, n.Name)
		}
	}
	return names
}

// Running reports whether the pod is in a node's newest scrape. An empty pod matches
// any pod of the namespace.
func (x *Index) Running(namespace, pod string) bool {
	return slices.ContainsFunc(x.pods.Find(namespace, pod), func(ns *Namespace) bool {
		return slices.ContainsFunc(ns.Locations, func(l Location) bool { return l.Gone == 0 && x.nodes[l.Node].Name != "" })
	})
}

// Covers reports whether [Index.Candidates] can plan a query that ends at to, so that
// the nodes need not be queried for their pods first. now is the current slot.
func (x *Index) Covers(namespace, pod string, to, now int64) bool {
	// Only a current index can show that a pod or namespace does not exist.
	if !x.Running(namespace, pod) {
		return false
	}
	return !slices.ContainsFunc(x.nodes, func(n Node) bool {
		switch {
		case !n.Listed: // always a candidate
			return false
		case n.Through == 0:
			// A failed node is a candidate for a namespace, but not for a running pod. It
			// may have recovered since, and may have had the pod.
			return pod != ""
		}
		return n.Through < to || n.Expires <= now
	})
}

// Candidates returns the nodes that may have samples of the pod, or of the namespace if
// pod is empty, at or after from. These are the nodes that have reported such samples,
// the nodes that are not listed, and the nodes that failed in the last round. Failed
// nodes are omitted for a running pod, because a pod runs on one node at a time.
func (x *Index) Candidates(namespace, pod string, from int64) []string {
	return x.match(namespace, []string{pod}, from, pod == "" || !x.Running(namespace, pod))
}

// Holders returns the nodes that have reported samples of any of the pods at or after
// from, and the nodes that are not listed.
func (x *Index) Holders(namespace string, pods []string, from int64) []string {
	return x.match(namespace, pods, from, false)
}

// Without returns the nodes that have reported no samples of a matching namespace at or after
// from. Each has the slot from which it may have run such pods without reporting them, which is
// no earlier than from.
func (x *Index) Without(matches func(namespace string) bool, from int64) map[string]int64 {
	found := make([]bool, len(x.nodes))
	for _, ns := range x.pods {
		if matches(ns.Name) {
			ns.mark(found, from)
		}
	}
	var keys []key
	for _, namespace := range x.pastNamespaces {
		if matches(namespace) {
			keys = append(keys, keyOf(namespace, ""))
		}
	}
	nodes := map[string]int64{}
	for number, n := range x.nodes {
		if n.Name != "" && !found[number] && n.Overflow.last <= from && !n.Past.mayHave(keys, from) { // An overflow may hold any namespace.
			nodes[n.Name] = max(from, n.Reported)
		}
	}
	return nodes
}

// A Placement is a pod on a node.
type Placement struct {
	Namespace, Pod, Node string
	// Ended is set unless the pod is in the node's newest scrape.
	Ended bool
}

// Placements yields the pods of the matching namespaces that may have samples at or after from, sorted by namespace
// and name. They are all such pods of the nodes in [Index.Complete].
func (x *Index) Placements(matches func(namespace string) bool, from int64) iter.Seq[Placement] {
	return func(yield func(Placement) bool) {
		for _, ns := range x.pods {
			if !matches(ns.Name) {
				continue
			}
			for _, l := range ns.Locations {
				if l.reaches(from) && !yield(Placement{ns.Name, l.Pod, x.nodes[l.Node].Name, l.Gone != 0}) {
					return
				}
			}
		}
	}
}

// Complete returns the nodes for which the index has the name of each pod with samples at or after from.
func (x *Index) Complete(from int64) map[string]bool {
	nodes := make(map[string]bool, len(x.nodes))
	for _, n := range x.nodes {
		hasUnnamed := n.Overflow.last > from || n.Past.Until > max(from, 0)
		if n.Listed && n.Through != 0 && !hasUnnamed {
			nodes[n.Name] = true
		}
	}
	return nodes
}

// WithoutPods returns the nodes that certainly have no samples, at or after from, of a pod with any of some names in any
// of some namespaces.
func (x *Index) WithoutPods(namespaces, names []string, from int64) map[string]bool {
	found := make([]bool, len(x.nodes))
	for _, namespace := range namespaces {
		for _, name := range names {
			for _, ns := range x.pods.Find(namespace, name) {
				ns.mark(found, from)
			}
		}
	}
	nodes := x.Complete(from)
	for number, n := range x.nodes {
		if found[number] {
			delete(nodes, n.Name)
		}
	}
	return nodes
}

// mark sets found for the number of each node that has samples at or after from.
func (ns *Namespace) mark(found []bool, from int64) {
	for _, l := range ns.Locations {
		found[l.Node] = found[l.Node] || l.reaches(from)
	}
}

// match implements Holders. If failed is set, it also returns the failed nodes.
func (x *Index) match(namespace string, pods []string, from int64, failed bool) []string {
	found := make([]bool, len(x.nodes))
	for _, pod := range pods {
		for _, ns := range x.pods.Find(namespace, pod) {
			ns.mark(found, from)
		}
		k := keyOf(namespace, pod)
		for number := range x.nodes {
			n := &x.nodes[number]
			found[number] = found[number] || n.Overflow.has(k, from) || n.Past.mayHave([]key{k}, from)
		}
	}
	var names []string
	for number, n := range x.nodes {
		if n.Name != "" && (found[number] || !n.Listed || failed && n.Through == 0) {
			names = append(names, n.Name)
		}
	}
	return names
}
