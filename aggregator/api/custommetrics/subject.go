package custommetrics

import (
	"slices"

	autoscaling "k8s.io/api/autoscaling/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kubelabels "k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	custom "k8s.io/metrics/pkg/apis/custom_metrics"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/autoscalers"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// maxName limits each name in a request's path, in bytes.
const maxName = 253

// A subjectKey is a request as a client has written it.
type subjectKey struct {
	resource schema.GroupResource
	// name is the name of the object. It is empty for several.
	namespace, name string
	metric          string
	// objectSelector and seriesSelector are the texts of the selectors.
	objectSelector, seriesSelector string
	isExternal                     bool
}

// A subject is one metric of some objects in one namespace. It is immutable.
type subject struct {
	subjectKey
	// label names the objects in their series.
	label    string
	selector kubelabels.Selector
	// series are the matchers of the metric's selector.
	series model.Matchers
}

// newSubject validates a request, and completes its key.
func (p *Provider) newSubject(key subjectKey, objects, series kubelabels.Selector) (_ *subject, err error) {
	if key.resource == namespaceResource && key.namespace == "" {
		key.namespace = key.name
	}
	key.objectSelector = objects.String()
	key.seriesSelector = series.String()
	s := &subject{subjectKey: key, label: labelOf(key.resource), selector: objects}
	switch {
	case max(len(s.namespace), len(s.name), len(s.label), len(s.metric)) > maxName:
		return nil, query.Errorf(query.Invalid, "a name in the path is longer than %d bytes", maxName)
	case s.namespace == "":
		return nil, query.Errorf(query.Invalid, "metrics are served only for one namespace and its objects")
	case len(p.cfg.Namespaces) > 0 && !slices.Contains(p.cfg.Namespaces, s.namespace):
		return nil, query.Errorf(query.NotFound, "the namespace %s is not among those that Rollcall serves", s.namespace)
	case s.resource != podResource && !objects.Empty():
		return nil, query.Errorf(query.Invalid, "only pods can be selected by their labels; name one of the %s", s.resource)
	}
	s.series, err = matchersOf(series)
	return s, err
}

// identifier returns the metric as a response describes it.
func (s *subject) identifier() custom.MetricIdentifier {
	id := custom.MetricIdentifier{Name: s.metric}
	if s.seriesSelector != "" {
		id.Selector, _ = metav1.ParseToLabelSelector(s.seriesSelector) // It is optional, and cannot express !=.
	}
	return id
}

// referenceTo returns the reference to one of the objects. It has no kind for a custom resource.
func (s *subject) referenceTo(name string) custom.ObjectReference {
	ref := custom.ObjectReference{Name: name}
	ref.APIVersion, ref.Kind = builtinKinds()[s.resource].ToAPIVersionAndKind()
	if s.resource != namespaceResource {
		ref.Namespace = s.namespace
	}
	return ref
}

// asSpecified returns the metric of one of the objects as an autoscaler specifies it.
func (s *subject) asSpecified(object string) autoscalers.Metric {
	m := autoscalers.Metric{Type: autoscaling.ObjectMetricSourceType, Name: s.metric, Selector: s.seriesSelector}
	switch {
	case s.isExternal:
		m.Type = autoscaling.ExternalMetricSourceType
	case s.resource == podResource && s.name == "":
		m.Type = autoscaling.PodsMetricSourceType
	case s.resource == namespaceResource:
		m.Kind = s.label
	default:
		m.Kind = s.label
		m.Object = object
	}
	return m
}
