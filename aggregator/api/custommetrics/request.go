package custommetrics

import (
	"cmp"
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/pods"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// maxListedPods is the most pods that a query names. For more, it reads all of their namespace.
const maxListedPods = 200

// A request is one evaluation of a subject.
type request struct {
	Config
	*subject
	listing   *listing
	hints     *hints
	ownSeries *ownSeries
	time      time.Time
	// objects are the matchers of the namespace and the label.
	objects model.Matchers
	// selected has the pods, sorted by name. It is nil for other objects.
	selected []*pods.Pod
	// rules has the rules of the namespace, and the trusted ones.
	rules *recording.Set
}

// evaluate queries the nodes.
func (p *Provider) evaluate(ctx context.Context, s *subject) *result {
	r := &request{Config: p.cfg, subject: s, listing: p.listing, hints: p.hints, ownSeries: p.ownSeries, time: time.Now()}
	r.rules = r.Evaluator.Recordings().For(s.namespace)
	if err := r.selectObjects(); err != nil {
		return &result{time: r.time, err: err}
	}
	found, err := r.read(ctx)
	if err != nil {
		return &result{time: r.time, err: err}
	}
	return r.resultOf(ctx, found)
}

// selectObjects sets the matchers of the objects, and finds the pods.
func (r *request) selectObjects() error {
	if err := r.Pods.Synced(); err != nil {
		return err
	}
	named := model.Present(r.label)
	switch {
	case r.resource == podResource:
		names := r.selectPods()
		if len(names) == 0 {
			return query.Errorf(query.NotFound, "no running pod in the namespace %s matches %q", r.namespace, cmp.Or(r.name, r.objectSelector, "*"))
		}
		if len(names) <= maxListedPods {
			named = model.AnyOf(r.label, names...)
		}
	case r.name != "":
		named = model.Equal(r.label, r.name)
	}
	r.objects = model.Matchers{model.Equal(model.NamespaceLabel, r.namespace)}
	if r.resource != namespaceResource || r.name != r.namespace {
		r.objects = append(r.objects, named)
	}
	return nil
}

func (r *request) selectPods() (names []string) {
	for pod := range r.Pods.All(r.namespace) {
		isNamed := r.name == "" || pod.Name == r.name
		if isNamed && r.selector.Matches(pod.Labels) {
			r.selected = append(r.selected, pod)
			names = append(names, pod.Name)
		}
	}
	return names
}
