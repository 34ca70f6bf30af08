package index

import (
	"cmp"
	"slices"
	"strings"
)

// Pods holds the locations of all pods, sorted by namespace. The zero value is empty.
// Callers must not modify it, because derived values share unchanged namespaces.
type Pods []*Namespace

// A Namespace holds the locations of its pods, sorted by pod and node.
type Namespace struct {
	Name      string
	Locations []Location
}

// A Location is one pod on one node. It takes 32 bytes. A cluster of 5000 nodes has
// 150,000 of them, and more if its pods are short-lived.
type Location struct {
	Pod  string
	Node int32 // the node's number
	// Gone is the first slot in which the node no longer reported the pod. It is 0 if the
	// pod is in the node's newest scrape.
	Gone int64
}

// reaches reports whether the pod may have samples at or after from.
func (l Location) reaches(from int64) bool { return l.Gone == 0 || l.Gone > from }

// Removed, as the Gone of a [Change], removes the location.
const Removed = -1

// A Change adds, updates or removes a location.
type Change struct {
	Namespace string
	Location
	seq int32 // position among the changes of one call to With
}

func compareLocations(a, b Location) int {
	return cmp.Or(strings.Compare(a.Pod, b.Pod), cmp.Compare(a.Node, b.Node))
}

// With returns p with the changes applied. If several changes have the same location,
// the last one wins. With reorders changes.
func (p Pods) With(changes []Change) Pods {
	if len(changes) == 0 {
		return p
	}
	// Breaking ties by position is cheaper than a stable sort. The first round has
	// hundreds of thousands of changes.
	for i := range changes {
		changes[i].seq = int32(i)
	}
	slices.SortFunc(changes, func(a, b Change) int {
		return cmp.Or(strings.Compare(a.Namespace, b.Namespace), compareLocations(a.Location, b.Location), cmp.Compare(a.seq, b.seq))
	})
	next := make(Pods, 0, len(p)+1)
	for len(changes) > 0 {
		name := changes[0].Namespace
		n := 0
		for n < len(changes) && changes[n].Namespace == name {
			n++
		}
		for len(p) > 0 && p[0].Name < name {
			next, p = append(next, p[0]), p[1:]
		}
		ns := &Namespace{Name: name}
		if len(p) > 0 && p[0].Name == name {
			ns, p = p[0], p[1:]
		}
		next = append(next, ns.with(changes[:n]))
		changes = changes[n:]
	}
	return append(next, p...)
}

// with merges sorted changes into a copy of the namespace.
func (ns *Namespace) with(changes []Change) *Namespace {
	old := ns.Locations
	next := make([]Location, 0, len(old)+len(changes))
	for _, c := range changes {
		for len(old) > 0 && compareLocations(old[0], c.Location) < 0 {
			next, old = append(next, old[0]), old[1:]
		}
		if len(old) > 0 && compareLocations(old[0], c.Location) == 0 {
			c.Pod, old = old[0].Pod, old[1:] // reuse the string
		}
		if n := len(next); n > 0 && compareLocations(next[n-1], c.Location) == 0 {
			next = next[:n-1]
		}
		if c.Gone != Removed {
			next = append(next, c.Location)
		}
	}
	return &Namespace{ns.Name, append(next, old...)}
}

// Without returns p without the locations for which drop returns true, and without
// empty namespaces.
func (p Pods) Without(drop func(Location) bool) Pods {
	next := make(Pods, 0, len(p))
	for _, ns := range p {
		if slices.ContainsFunc(ns.Locations, drop) {
			ns = &Namespace{ns.Name, slices.DeleteFunc(slices.Clone(ns.Locations), drop)}
		}
		if len(ns.Locations) > 0 {
			next = append(next, ns)
		}
	}
	return next
}

// Find returns the locations of a pod. If pod is empty, it returns the whole namespace.
// If namespace is empty, it returns p.
func (p Pods) Find(namespace, pod string) Pods {
	if namespace == "" {
		return p
	}
	i, ok := slices.BinarySearchFunc(p, namespace, func(ns *Namespace, name string) int { return strings.Compare(ns.Name, name) })
	if !ok {
		return nil
	}
	if pod == "" {
		return p[i : i+1]
	}
	all := p[i].Locations
	from, ok := slices.BinarySearchFunc(all, pod, func(l Location, pod string) int { return strings.Compare(l.Pod, pod) })
	if !ok {
		return nil
	}
	to := from
	for to < len(all) && all[to].Pod == pod {
		to++
	}
	return Pods{{p[i].Name, all[from:to]}}
}

// GoneByNode counts the locations of ended pods for each node number below nodes.
func (p Pods) GoneByNode(nodes int) []int {
	gone := make([]int, nodes)
	for _, ns := range p {
		for _, l := range ns.Locations {
			if l.Gone != 0 {
				gone[l.Node]++
			}
		}
	}
	return gone
}

// Count returns the number of locations, and how many of them are of ended pods.
func (p Pods) Count() (locations, gone int) {
	for _, ns := range p {
		locations += len(ns.Locations)
		for _, l := range ns.Locations {
			if l.Gone != 0 {
				gone++
			}
		}
	}
	return locations, gone
}
