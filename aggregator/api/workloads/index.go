package workloads

import (
	"iter"
	"regexp"
	"strings"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/kubestate"
	"github.com/rollcall-metrics/rollcall/pkg/query/usage"
)

// An index maps pods to their workloads.
type index struct {
	workloads  map[object]*workload
	containers int // of all workloads

	byPod map[object]*workload // by namespace and pod name
	// byName holds the workloads whose name is a prefix of their pods' names. The kind in its
	// keys is the form of the suffix: single or double.
	byName map[object]*workload
}

// An object identifies a Kubernetes object.
type object struct{ namespace, kind, name string }

// The forms of the suffix that a workload appends to its name to name a pod.
const (
	// single is -x7k2p for a DaemonSet or a Job, and -0 for a StatefulSet.
	single = "single"
	// double is -5d7bc94f68-x7k2p for a Deployment, and -29912345-x7k2p for a CronJob.
	double = "double"
)

// indexOf indexes pods. It skips pods that are known only from samples.
func indexOf(pods iter.Seq[*kubestate.Pod]) *index {
	x := &index{workloads: map[object]*workload{}, byPod: map[object]*workload{}, byName: map[object]*workload{}}
	for p := range pods {
		if p.Spec == nil {
			continue
		}
		owner := p.Workload()
		key := object{p.Namespace, owner.Kind, owner.Name}
		w := x.workloads[key]
		if w == nil {
			w = &workload{namespace: p.Namespace, owner: owner, used: map[string]*usage.Use{}}
			x.workloads[key] = w
			x.containers += len(p.Spec.Containers) + len(p.Spec.Sidecars)
			switch owner.Kind {
			case "Pod", "StaticPod":
			case "Deployment", "CronJob":
				x.byName[object{p.Namespace, double, owner.Name}] = w
			default:
				x.byName[object{p.Namespace, single, owner.Name}] = w
			}
		}
		w.addPod(p)
		x.byPod[object{namespace: p.Namespace, name: p.Name}] = w
	}
	return x
}

// generated matches the first part of a double suffix: a template hash or a time.
var generated = regexp.MustCompile(`^[0-9a-f]{8,10}$`)

// of returns the workload of a pod, or nil if the workload no longer exists. Pods that have
// ended are matched by name.
func (x *index) of(namespace, pod string) *workload {
	if w := x.byPod[object{namespace: namespace, name: pod}]; w != nil {
		return w
	}
	name, _, ok := cutLast(pod)
	if !ok {
		return nil
	}
	if w := x.byName[object{namespace, single, name}]; w != nil {
		return w
	}
	if name, part, ok := cutLast(name); ok && generated.MatchString(part) {
		return x.byName[object{namespace, double, name}]
	}
	return nil
}

// cutLast cuts a name at its last dash.
func cutLast(name string) (before, after string, ok bool) {
	i := strings.LastIndexByte(name, '-')
	if i <= 0 {
		return name, "", false
	}
	return name[:i], name[i+1:], true
}
