package objects

import (
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// hasThreshold reports whether the objects of a kind can set the threshold of their workload.
func hasThreshold(kind state.Kind) bool {
	return kind == state.KindDeployment || kind == state.KindStatefulSet || kind == state.KindDaemonSet
}

// convertServing sets the fields of an object that the index of serving needs, if there is one.
func (w *Watches) convertServing(o *Converted, m metav1.Object) {
	if w.cfg.Serving == nil {
		return
	}
	if p, ok := m.(*corev1.Pod); ok {
		o.template = w.converter.template(p)
	}
	if hasThreshold(o.change.Kind) {
		o.threshold = serving.ParseThreshold(m.GetAnnotations())
	}
}

// servingPod returns the pod of a change whose owners are complete.
func servingPod(c changelog.Change, t *serving.Template) serving.Pod {
	return serving.Pod{Namespace: c.Namespace, Name: c.Name, Object: c.Object, Template: t}
}

// replaceServing passes a list to the index. list has the changes of the served objects, in the order of objects.
func (f *Feed[O]) replaceServing(objects []Converted, list []changelog.Change) {
	index := f.all.cfg.Serving
	if index == nil {
		return
	}
	var pods []serving.Pod
	thresholds := map[state.Ref]serving.Threshold{}
	for _, o := range objects {
		if o.change.Object == nil {
			continue
		}
		c := list[0]
		list = list[1:]
		if o.template != nil {
			pods = append(pods, servingPod(c, o.template))
		}
		if o.threshold != (serving.Threshold{}) {
			thresholds[state.Ref{Kind: c.Kind, Namespace: c.Namespace, Name: c.Name}] = o.threshold
		}
	}
	if f.kind == state.KindPod {
		index.ReplacePods(pods)
	}
	if hasThreshold(f.kind) {
		index.ReplaceThresholds(f.kind, thresholds)
	}
}

// reportServing passes a failure of the watch of Pods to the index, or nil if it works.
func (f *Feed[O]) reportServing(failed *watcher.Failure) {
	status := serving.Failing
	switch {
	case failed == nil:
		status = serving.Current
	case apierrors.IsForbidden(failed.Err):
		status = serving.Forbidden
	}
	f.all.cfg.Serving.SetStatus(serving.Pods, status)
}
