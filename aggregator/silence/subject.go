package silence

import (
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// subjectLabels lists the labels that name objects, by the conventions of kube-state-metrics. The most specific come first.
var subjectLabels = []struct {
	name       string
	kind       state.Kind
	namespaced bool
}{
	{"persistentvolumeclaim", state.KindClaim, true}, {"pod", state.KindPod, true}, {"deployment", state.KindDeployment, true},
	{"statefulset", state.KindStatefulSet, true}, {"daemonset", state.KindDaemonSet, true}, {"cronjob", state.KindCronJob, true},
	{"job_name", state.KindJob, true}, {"replicaset", state.KindReplicaSet, true}, {"horizontalpodautoscaler", state.KindAutoscaler, true},
	{"poddisruptionbudget", state.KindBudget, true}, {"resourcequota", state.KindQuota, true},
	{"persistentvolume", state.KindVolume, false}, {"node", state.KindNode, false},
}

// Subject returns the object that an alert with some labels is about. If they name none, only the namespace is set.
func Subject(l labels.Labels) state.Ref {
	namespace := l.Get("namespace")
	for _, ref := range named(l) {
		if ref.Namespace == namespace {
			return ref
		}
	}
	return state.Ref{Namespace: namespace}
}

// named returns all objects that the labels of an alert name, except the Namespace.
func named(l labels.Labels) (all []state.Ref) {
	namespace := l.Get("namespace")
	for _, label := range subjectLabels {
		if label.kind == state.KindDeployment { // A workload of any kind ranks with the others.
			all = append(all, workloadOf(l)...)
		}
		switch name := l.Get(label.name); {
		case name == "":
		case !label.namespaced:
			all = append(all, state.Ref{Kind: label.kind, Name: name})
		case namespace != "":
			all = append(all, state.Ref{Kind: label.kind, Namespace: namespace, Name: name})
		}
	}
	// kube-state-metrics has no labels for the objects of the Prometheus operator.
	object := state.Ref{Kind: state.Kind(l.Get("kind")), Namespace: namespace, Name: l.Get("name")}
	isComplete := object.Namespace != "" && object.Name != ""
	if isComplete && object.Kind.IsOfOperator() {
		all = append(all, object)
	}
	return all
}

// workloadOf returns the workload that the labels of the built-in alerts name, if there is one.
func workloadOf(l labels.Labels) []state.Ref {
	kind := l.Get(problems.WorkloadKindLabel)
	workload := state.Ref{Kind: state.Kind(kind), Namespace: l.Get("namespace"), Name: l.Get(problems.WorkloadLabel)}
	// Some exporters have the same labels, with a word in lower case that is no kind.
	isKind := kind != strings.ToLower(kind)
	isComplete := workload.Namespace != "" && workload.Name != ""
	if !isKind || !isComplete {
		return nil
	}
	return []state.Ref{workload}
}
