package metricsapi

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/warning"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/pods"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// notFound returns a 404 with a reason.
func notFound(resource schema.GroupResource, name, why string) error {
	err := apierrors.NewNotFound(resource, name)
	err.ErrStatus.Message += ": " + why
	return err
}

// whyNode explains why a node has no metrics.
func (f *Fleet) whyNode(view *snapshot.View, node string) string {
	n, ok := view.On(node)
	if !ok {
		if why := f.Nodes.Reason(node); why != "" {
			return fmt.Sprintf("node %s cannot run the agent: %s", node, why)
		}
		if _, ok := f.Nodes.Labels(node); ok {
			return fmt.Sprintf("node %s is new, and has not been queried yet", node)
		}
		return fmt.Sprintf("there is no node %s", node)
	}
	if m := n.Missing(); m != nil {
		return whyMissing(m)
	}
	return fmt.Sprintf("the kubelet of node %s does not report it", node)
}

func whyMissing(m *coverage.Missing) string {
	// An agent that is dead for one aggregator is not in the roster of a newer one. kubectl top reaches both in turn.
	if m.Outcome == coverage.Dead || m.Outcome == coverage.NotInRoster {
		return fmt.Sprintf("node %s: its agent is down or unreachable", m.Node)
	}
	if m.Err == "" {
		return fmt.Sprintf("node %s: %s", m.Node, m.Outcome)
	}
	return fmt.Sprintf("node %s: %s (%s)", m.Node, m.Outcome, m.Err)
}

// whyPod explains why a running pod has no metrics.
func (f *Fleet) whyPod(view *snapshot.View, p *pods.Pod) string {
	if p.Idle != "" {
		return errIdle(p).Error()
	}
	n, ok := view.On(p.Node)
	if ok && n.Missing() == nil {
		if others := n.Pods(p.Namespace, p.Name); len(others) > 0 {
			if names, err := chunk.NamesOf(others[0]); err == nil {
				return fmt.Sprintf("the kubelet of node %s still reports another pod of that name, with UID %s instead of %s", p.Node, names.UID, p.UID)
			}
		}
		return fmt.Sprintf("the kubelet of node %s has not measured it yet, or reports an invalid value for it", p.Node)
	}
	return f.whyNode(view, p.Node)
}

// chunkOf returns the pod's chunk from its own node, or nil.
func chunkOf(n snapshot.NodeView, p *pods.Pod) []byte {
	for _, b := range n.Pods(p.Namespace, p.Name) {
		if names, err := chunk.NamesOf(b); err == nil && bytes.Equal(names.UID, []byte(p.UID)) {
			return b
		}
	}
	return nil
}

const (
	// A warning gives up to maxReasons reasons and names up to maxNamed nodes for each, so that it
	// fits a line or two of a terminal.
	maxReasons = 3
	maxNamed   = 3
)

// absent counts, by node, the objects that a list omits because their node did not respond.
type absent map[string]omitted

type omitted struct {
	missing *coverage.Missing
	count   int
}

func (a absent) add(m *coverage.Missing) { a[m.Node] = omitted{m, a[m.Node].count + 1} }

// A reason is a failure that one or more nodes share.
type reason struct {
	nodes []string
	count int    // omitted objects
	text  string // the failure of the first node
}

// reasons groups the nodes by failure, with the most omitted objects first. Two failures are equal
// if their texts differ only in names, addresses and times.
func (a absent) reasons() []*reason {
	kinds := map[string]*reason{}
	var all []*reason
	for _, name := range slices.Sorted(maps.Keys(a)) {
		l := a[name]
		text := whyMissing(l.missing)
		kind := obs.Kind(strings.ReplaceAll(text, name, "#"))
		r := kinds[kind]
		if r == nil {
			r = &reason{text: strings.TrimPrefix(text, "node "+name+": ")}
			kinds[kind] = r
			all = append(all, r)
		}
		r.nodes = append(r.nodes, name)
		r.count += l.count
	}
	slices.SortStableFunc(all, func(x, y *reason) int { return cmp.Compare(y.count, x.count) })
	return all
}

func (r *reason) String() string {
	named := r.nodes[:min(len(r.nodes), maxNamed)]
	who := "node " + r.nodes[0]
	if len(r.nodes) > 1 {
		who = "nodes " + strings.Join(named, ", ")
	}
	if more := len(r.nodes) - len(named); more > 0 {
		who += fmt.Sprintf(" and %d more", more)
	}
	return who + ": " + r.text
}

// warn adds a warning about the omitted objects to the response, because the objects have no field
// for it. kubectl prints the warning. The noun for one object is one.
func (a absent) warn(ctx context.Context, one string) {
	if len(a) == 0 {
		return
	}
	all := a.reasons()
	total, others := 0, 0
	var text []string
	for i, r := range all {
		total += r.count
		if i < maxReasons {
			text = append(text, r.String())
		} else {
			others += len(r.nodes)
		}
	}
	if others > 0 {
		text = append(text, obs.Count(others, "more node")+" for other reasons")
	}
	warning.AddWarning(ctx, "", clean(obs.Count(total, one)+" left out: "+strings.Join(text, "; ")))
}

// clean replaces the characters that are invalid in a header.
func clean(text string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(text, "?"))
}

// badRequest returns a 400 with a formatted message.
func badRequest(format string, args ...any) error {
	return apierrors.NewBadRequest(fmt.Sprintf(format, args...))
}

// errNotReported means that a pod's node has not reported it. whyPod gives the details.
var errNotReported = errors.New("its node has not reported it")
