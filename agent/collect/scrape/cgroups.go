package scrape

import (
	"cmp"
	"path"
	"regexp"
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
	// unlabelled is a container or a sandbox of an unknown pod.
	unlabelled
	// anonymous is a cgroup within a pod that cAdvisor has not matched to a container. It may be a helper of
	// the runtime.
	anonymous
)

var (
	// runtimeName matches the name that CRI-O and Docker give a container: k8s_CONTAINER_POD_NAMESPACE_UID_ATTEMPT.
	// Kubernetes allows no underscore in any of these parts.
	runtimeName = regexp.MustCompile(`^k8s_([^_]+)_([^_]+)_([^_]+)_[0-9a-f-]{32,36}_\d+$`)
	// withinPod matches the path of a cgroup below that of a pod, with the drivers cgroupfs and systemd.
	withinPod = regexp.MustCompile(`kubepods.*[/-]pod[0-9a-f_-]+(\.slice)?[/:].`)
)

// An owner identifies what a cgroup measures. After a restart, two cgroups may have the same owner.
type owner struct {
	role                      role
	namespace, pod, container string
}

// known reports whether the owner's series can be labelled.
func (o owner) known() bool { return o.role != unlabelled && o.role != anonymous }

// ownerOf returns the owner of the cgroup with cAdvisor's labels. It returns false for other cgroups,
// such as those of system services and QoS classes.
func ownerOf(ls labels.Labels) (owner, bool) {
	o := owner{namespace: ls.Get("namespace"), pod: ls.Get("pod")}
	id, name := ls.Get("id"), ls.Get("container")
	switch {
	case id == "/":
		return owner{role: node}, true
	case o.namespace == "" || o.pod == "":
		return ownerWithoutPod(ls)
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

// ownerWithoutPod is [ownerOf] for a cgroup without the labels of a pod. With the kubelet's feature
// PodAndContainerStatsFromCRI, some runtimes set only id, name and image. The id is then not a path.
func ownerWithoutPod(ls labels.Labels) (owner, bool) {
	id, name := ls.Get("id"), ls.Get("name")
	parts := runtimeName.FindStringSubmatch(name)
	switch {
	case parts != nil && parts[1] == "POD":
		return owner{role: sandbox, namespace: parts[3], pod: parts[2]}, true
	case parts != nil:
		return owner{role: container, namespace: parts[3], pod: parts[2], container: parts[1]}, true
	case !path.IsAbs(id):
		return owner{role: unlabelled}, true
	case !withinPod.MatchString(id):
		return owner{}, false
	case name != "" || ls.Get("image") != "":
		return owner{role: unlabelled}, true
	default:
		return owner{role: anonymous}, true
	}
}

// appendLabels appends the names and values of the labels that package exposition gives the owner.
func (o owner) appendLabels(pairs []string) []string {
	switch o.role {
	case node:
		return append(pairs, "id", "/")
	case container:
		pairs = append(pairs, "container", o.container, "image", "unknown")
	case pod, sandbox, unlabelled, anonymous:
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
		if !group.owner.known() || all.nested(group) {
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

// unattributed returns the cgroups of containers whose pod is unknown. Anonymous cgroups count only if no
// container is known. The agent is a container itself, so cAdvisor then has no connection to the runtime.
func (all cgroups) unattributed() map[*cgroup]bool {
	hasContainers := false
	for _, group := range all {
		hasContainers = hasContainers || group.owner.role == container
	}
	found := map[*cgroup]bool{}
	for _, group := range all {
		role := group.owner.role
		if (role == unlabelled || role == anonymous && !hasContainers) && !all.nested(group) {
			found[group] = true
		}
	}
	return found
}
