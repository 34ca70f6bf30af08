package fleet

import (
	"context"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// maxSourceConditions is like [agents.MaxWhere] for all operations on sources in a request. A pod can have
// hundreds of their series, so a longer list of pods is still cheaper than the series of the other pods.
const maxSourceConditions = 64 << 10

// scopeSeries limits one of some operations to the scope of its request. It reviews only the rights that o needs.
func (s *Scoped) scopeSeries(ctx context.Context, o eval.Operation, operations int) (seriesOperation, error) {
	subjects := o.Subjects()
	o.Scope, o.Sources = eval.Scope{}, subjects.Sources
	var op seriesOperation
	op.selection = seriesSelection(&o, subjects, s.fleet.Resolution)
	op.idle = !subjects.Pods && !subjects.Nodes
	scope := s.policy.Scope(ctx)
	if subjects.Pods {
		pods, err := scope.Samples(ctx, query.Subject{Pods: true, Namespace: op.namespace})
		if err != nil {
			return op, err
		}
		op.grant = pods
		op.noteLeftOut(pods)
		if !pods.Empty() {
			names, all := pods.Namespaces()
			names = slices.DeleteFunc(names, func(name string) bool { return !op.matches(name) })
			slices.Sort(names)
			o.Scope = eval.Scope{AllNamespaces: all, Namespaces: names}
		}
	}
	if subjects.Nodes {
		nodes, err := scope.Objects(ctx, query.Subject{})
		if err != nil {
			return op, err
		}
		op.noteLeftOut(nodes)
		if !nodes.Empty() || !subjects.Pods {
			// Every node has series without a namespace, so the pod index rules out none.
			op.grant = nodes
			op.namespace, op.pod, op.where = "", "", op.where.Without(model.NamespaceLabel)
			op.pods = nil
			o.Scope.Nodes = !nodes.Empty()
		}
	}
	err := s.fleet.prepareSeries(ctx, &op, o, operations)
	return op, err
}

// prepareSeries sets the route of op, and what it sends. o is its operation, and has its scope.
func (f *Fleet) prepareSeries(ctx context.Context, op *seriesOperation, o eval.Operation, operations int) error {
	if o.Scraped { // A trusted target may give its series any namespace and pod, so the pod index rules out no node.
		op.namespace, op.pod, op.where, op.everywhere = "", "", nil, true
		o.Checked = f.Targets != nil
	}
	if f.Router != nil && o.Checked && !op.grant.Empty() {
		var err error
		op.route, err = f.Router.Route(ctx, &o, len(f.Expected.Nodes()))
		if err != nil {
			return err
		}
	}
	if _, routing := op.grant.Routing("", op.where); routing.Constrains(model.NodeLabel) {
		o.Matchers = o.Matchers.Without(o.NodeLabels()...) // Only the nodes that match are queried.
	}
	limit := agents.MaxWhere
	if !o.Summary {
		limit = max(limit, maxSourceConditions/operations)
	}
	op.whole = o
	op.sent, op.filter = o.Split(limit)
	return nil
}

// noteLeftOut records what a grant lacks. The notes of a later grant include those of earlier ones.
func (op *seriesOperation) noteLeftOut(g query.Grant) {
	var notes coverage.Coverage
	g.Redact(&notes)
	if len(notes.LeftOut) > 0 {
		op.leftOut = notes.LeftOut
	}
}

// seriesSelection returns the nodes, pods and slots that an operation selects.
func seriesSelection(o *eval.Operation, subjects eval.Subjects, resolution time.Duration) selection {
	slots := o.Slots(resolution)
	s := selection{from: slots.From, to: slots.To - 1, anyDelay: o.Summary, namespace: o.Matchers.Required(model.NamespaceLabel)}
	s.until = o.Period().To - 1
	if s.namespace != "" {
		s.pod = o.Matchers.Required(model.PodLabel)
	}
	if o.Summary && s.pod == "" {
		s.pods = podListOf(o.Matchers)
	}
	where := slices.DeleteFunc(o.Matchers.Only(model.NamespaceLabel), func(m *labels.Matcher) bool {
		return s.namespace != "" && m.Matches(s.namespace)
	})
	if o.SkipDisabled {
		s.sources = subjects.Sources
	}
	s.where = model.Select(where.With(o.NodeMatchers(subjects.OfKubelet)...)...)
	return s
}

// maxListedPods limits the combinations of a [podList].
const maxListedPods = 10_000

// podListOf returns the pods that some matchers list, or nil.
func podListOf(ms model.Matchers) *podList {
	list := podList{namespaces: ms.Listed(model.NamespaceLabel), names: ms.Listed(model.PodLabel)}
	combinations := len(list.namespaces) * len(list.names)
	if combinations == 0 || combinations > maxListedPods {
		return nil
	}
	return &list
}
