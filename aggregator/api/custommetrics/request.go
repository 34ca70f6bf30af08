package custommetrics

import (
	"cmp"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kubelabels "k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	custom "k8s.io/metrics/pkg/apis/custom_metrics"
	"sigs.k8s.io/custom-metrics-apiserver/pkg/provider"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/pods"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

const (
	// maxName limits each name in a request's path, in bytes.
	maxName = 253
	// maxListedPods is the most pods that a query names. For more, it reads all of their namespace.
	maxListedPods = 200
)

// A request is for one metric of some objects in one namespace.
type request struct {
	Config
	time     time.Time
	resource schema.GroupResource
	// name is that of the object. It is empty for several.
	namespace, name string
	// label names the objects in their series.
	label  string
	metric custom.MetricIdentifier
	// series are the matchers of the metric's selector, and objects those of the namespace and the label.
	series, objects model.Matchers
	// selected has the pods, sorted by name. It is nil for other objects.
	selected []*pods.Pod
	// rules has those of the namespace, and the trusted ones.
	rules *recording.Set
}

func (p *Provider) newRequest(name types.NamespacedName, info provider.CustomMetricInfo, series kubelabels.Selector) (_ *request, err error) {
	r := &request{Config: p.cfg, resource: info.GroupResource, namespace: name.Namespace, name: name.Name, label: labelOf(info.GroupResource)}
	if r.resource == namespaceResource && r.namespace == "" {
		r.namespace = r.name
	}
	switch {
	case max(len(r.namespace), len(r.name), len(r.label), len(info.Metric)) > maxName:
		return nil, query.Errorf(query.Invalid, "a name in the path is longer than %d bytes", maxName)
	case r.namespace == "":
		return nil, query.Errorf(query.Invalid, "custom metrics are served only for one namespace and its objects")
	case len(p.cfg.Namespaces) > 0 && !slices.Contains(p.cfg.Namespaces, r.namespace):
		return nil, query.Errorf(query.NotFound, "the namespace %s is not among those that Rollcall serves", r.namespace)
	}
	if r.series, err = matchersOf(series); err != nil {
		return nil, err
	}
	r.metric.Name = info.Metric
	if !series.Empty() {
		r.metric.Selector, _ = metav1.ParseToLabelSelector(series.String()) // It is optional, and cannot express !=.
	}
	r.rules = p.cfg.Evaluator.Recordings().For(r.namespace)
	return r, nil
}

// selectObjects sets the matchers of the objects, and finds the pods.
func (r *request) selectObjects(selector kubelabels.Selector) error {
	if err := r.Pods.Synced(); err != nil {
		return err
	}
	named := model.Present(r.label)
	switch {
	case r.resource == podResource:
		names := r.selectPods(selector)
		if len(names) == 0 {
			return query.Errorf(query.NotFound, "no running pod in the namespace %s matches %q", r.namespace, cmp.Or(r.name, selector.String(), "*"))
		}
		if len(names) <= maxListedPods {
			named = model.AnyOf(r.label, names...)
		}
	case !selector.Empty():
		return query.Errorf(query.Invalid, "only pods can be selected by their labels; name one of the %s", r.resource)
	case r.name != "":
		named = model.Equal(r.label, r.name)
	}
	r.objects = model.Matchers{model.Equal(model.NamespaceLabel, r.namespace)}
	if r.resource != namespaceResource || r.name != r.namespace {
		r.objects = append(r.objects, named)
	}
	return nil
}

func (r *request) selectPods(selector kubelabels.Selector) (names []string) {
	for pod := range r.Pods.All(r.namespace) {
		if (r.name == "" || pod.Name == r.name) && selector.Matches(pod.Labels) {
			r.selected = append(r.selected, pod)
			names = append(names, pod.Name)
		}
	}
	return names
}

// referenceTo returns the reference to one of the objects. It has no kind for a custom resource.
func (r *request) referenceTo(name string) custom.ObjectReference {
	ref := custom.ObjectReference{Name: name}
	ref.APIVersion, ref.Kind = builtinKinds()[r.resource].ToAPIVersionAndKind()
	if r.resource != namespaceResource {
		ref.Namespace = r.namespace
	}
	return ref
}
