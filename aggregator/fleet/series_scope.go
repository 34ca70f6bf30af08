package fleet

import (
	"context"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// scopeSeries sets the scope and the sources of o, and returns its input to the planner. It reviews only
// the rights that o needs. leftOut describes what the caller may not see.
func (s *Scoped) scopeSeries(ctx context.Context, o *eval.Operation) (op operation, leftOut []string, err error) {
	const namespace, pod, container = string(model.NamespaceLabel), string(model.PodLabel), string(model.ContainerLabel)
	ofPods, ofKubelet := false, false
	for _, f := range eval.Families(o.Matchers) {
		if !slices.Contains(o.Sources, f.Source) {
			o.Sources = append(o.Sources, f.Source)
		}
		ofPods = ofPods || slices.Contains(f.Labels, namespace)
		ofKubelet = ofKubelet || f.Source == labelled.Cadvisor || f.Source == labelled.Kubelet
	}
	if op.selection, err = seriesSelection(o, ofKubelet, s.fleet.Resolution); err != nil {
		return op, nil, err
	}
	if len(o.Sources) == 0 {
		op.idle = true
		return op, nil, nil
	}
	scope, asked := s.policy.Scope(ctx), []query.Grant(nil)
	if ofPods {
		if op.grant, err = scope.Samples(ctx, query.Subject{Pods: true, Namespace: op.namespace}); err != nil {
			return op, nil, err
		}
		if asked = append(asked, op.grant); !op.grant.Empty() {
			o.Scope.Namespaces, o.Scope.AllNamespaces = op.grant.Namespaces()
			o.Scope.Namespaces = slices.DeleteFunc(o.Scope.Namespaces, func(name string) bool { return !op.matches(name) })
			slices.Sort(o.Scope.Namespaces)
		}
	}
	if !ofPods || o.Matchers.Match(namespace, "") && o.Matchers.Match(pod, "") && o.Matchers.Match(container, "") {
		nodes, err := scope.Objects(ctx, query.Subject{})
		if err != nil {
			return op, nil, err
		}
		if asked = append(asked, nodes); !nodes.Empty() || !ofPods {
			// Every node has series without a namespace, so the pod index rules out none.
			op.grant, o.Scope.Nodes = nodes, !nodes.Empty()
			op.namespace, op.pod, op.where = "", "", op.where.Without(model.NamespaceLabel)
		}
	}
	for _, g := range asked {
		var notes coverage.Coverage
		if g.Redact(&notes); len(notes.LeftOut) > 0 {
			leftOut = notes.LeftOut
		}
	}
	return op, leftOut, nil
}

// seriesSelection returns the nodes, pods and slots that an operation selects. ofKubelet is set if it may
// select series of the kubelet, which are read rarely and lack the label kubernetes_node.
func seriesSelection(o *eval.Operation, ofKubelet bool, resolution time.Duration) (selection, error) {
	p := o.Period()
	sel := selection{from: p.From - int64(2*resolution/time.Second), to: p.To - 1}
	if ofKubelet { // The series of a pod outlast its samples until the next reading.
		sel.from = p.From - int64(eval.Reach(resolution)/time.Second)
	}
	for _, m := range o.Matchers {
		label := model.Label(m.Name)
		if m.Name == "instance" || m.Name == "kubernetes_node" && (!ofKubelet || !m.Matches("")) {
			label = model.NodeLabel
		}
		switch equal := m.Type == labels.MatchEqual; {
		case label == model.PodLabel && equal:
			sel.pod = m.Value
		case label == model.NamespaceLabel && equal && m.Value != "" && sel.namespace == "":
			sel.namespace = m.Value
		case label == model.NamespaceLabel, label == model.NodeLabel:
			condition, err := model.NewMatcher(label, m.Type.String(), m.Value)
			if err != nil {
				return sel, query.Errorf(query.Invalid, "the matcher of %s: %v", m.Name, err)
			}
			sel.where = sel.where.With(condition)
		}
	}
	if sel.namespace == "" {
		sel.pod = ""
	}
	return sel, nil
}
