package scrape

import (
	"cmp"
	"path"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
)

// A role is what a cgroup measures.
type role uint8

const (
	node role = iota
	pod
	// sandbox is a pod's pause container, which has the pod's network.
	sandbox
	container
)

// An owner identifies what a cgroup measures. After a restart, two cgroups may have the same owner.
type owner struct {
	role                      role
	namespace, pod, container string
}

// ownerOf returns the owner of the cgroup with cAdvisor's labels. It returns false for other cgroups,
// such as those of system services and QoS classes.
func ownerOf(ls labels.Labels) (owner, bool) {
	o := owner{namespace: ls.Get("namespace"), pod: ls.Get("pod")}
	id, name := ls.Get("id"), ls.Get("container")
	switch {
	case id == "/":
		return owner{role: node}, true
	case o.namespace == "" || o.pod == "":
		return owner{}, false
	case name != "" && name != "POD": // CRI-O and Docker call the sandbox POD
		o.role, o.container = container, name
	case name == "POD" || ls.Get("name") != "" || ls.Get("image") != "":
		o.role = sandbox
	case strings.HasPrefix(path.Base(id), "crio-"): // CRI-O's monitor of a container
		return owner{}, false
	default:
		o.role = pod
	}
	return o, true
}

// appendLabels appends the names and values of the labels that package exposition gives the owner.
func (o owner) appendLabels(pairs []string) []string {
	switch o.role {
	case node:
		return append(pairs, "id", "/")
	case container:
		pairs = append(pairs, "container", o.container, "image", "unknown")
	case pod, sandbox:
	}
	return append(pairs, "namespace", o.namespace, "pod", o.pod)
}

// A cgroup is one that a response lists.
type cgroup struct {
	id    string
	owner owner
	start float64 // in Unix seconds; 0 if unknown
}

// cgroups holds the cgroups of a response by their id.
type cgroups map[string]*cgroup

// of returns the cgroup with cAdvisor's labels, or nil if it has no owner.
func (all cgroups) of(ls labels.Labels) *cgroup {
	if group := all[ls.Get("id")]; group != nil {
		return group
	}
	o, ok := ownerOf(ls)
	if !ok {
		return nil
	}
	group := &cgroup{id: ls.Get("id"), owner: o}
	all[group.id] = group
	return group
}

// newest returns the cgroup of each owner that started last. cAdvisor lists an ended container for a
// while beside its successor. Start times are whole seconds, so the id breaks a tie. That gives the same
// result for each response.
func (all cgroups) newest() map[owner]*cgroup {
	newest := make(map[owner]*cgroup, len(all))
	for _, group := range all {
		if all.nested(group) {
			continue
		}
		if other := newest[group.owner]; other == nil || cmp.Or(cmp.Compare(other.start, group.start), cmp.Compare(group.id, other.id)) < 0 {
			newest[group.owner] = group
		}
	}
	return newest
}

// nested reports whether a cgroup lies below that of a container or a sandbox, which includes its usage.
// cAdvisor labels a cgroup by the end of its path, so a nested one can have the labels of any owner.
func (all cgroups) nested(group *cgroup) bool {
	for id := path.Dir(group.id); id != "/" && id != "."; id = path.Dir(id) {
		parent := all[id]
		if parent != nil && (parent.owner.role == container || parent.owner.role == sandbox) {
			return true
		}
	}
	return false
}
