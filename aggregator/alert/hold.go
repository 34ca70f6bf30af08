package alert

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// maxHold limits a hold for which no single node or kind is responsible. It outlasts the restart of a node.
	maxHold = 15 * time.Minute
	// toleratedShare is the share of the nodes that may be missing without effect on alerts that name no
	// node. In a large cluster, some node is always missing.
	toleratedShare = 0.01
	// recent is how long a hole in the data counts after it has ended. It is the usual window of a rate.
	// Without this limit, a hole would hold alerts for the whole of a window of hours.
	recent = 5 * time.Minute
	// current is how close to the evaluation a hole must end to count as still open. It is the longest
	// interval of a source.
	current = time.Minute
)

// holes describes the data that one evaluation lacks.
type holes struct {
	// nodes holds the nodes that lack recent data, of expected nodes in all.
	nodes    map[string]bool
	expected int
	// gaps holds the nodes that lack samples at an unknown time in the rule's window.
	gaps map[string]bool
	// resumed holds the nodes in gaps whose last gap has only just ended.
	resumed map[string]bool
	// kinds lists the kinds that were recently not watched, and the journal's metrics that were unknown.
	kinds []string
	// lacksKindNow is set if that still holds for one of them at the time of the query.
	lacksKindNow bool
	// targets holds the targets whose recent scrapes are absent.
	targets     map[coverage.Target]bool
	failedRules failedRules
}

// holesOf returns the holes of a query at time t.
func holesOf(c *coverage.Coverage, t time.Time) holes {
	h := holes{nodes: map[string]bool{}, gaps: map[string]bool{}, resumed: map[string]bool{}, targets: map[coverage.Target]bool{}, expected: c.Expected}
	since := t.Add(-recent).Unix()
	for _, m := range slices.Concat(c.Missing, c.Behind) {
		h.nodes[m.Node] = true
	}
	for _, m := range c.Gaps {
		h.gaps[m.Node] = true
		if m.GapEnd > t.Add(-current).Unix() {
			h.resumed[m.Node] = true
		}
	}
	for _, l := range c.Lost {
		if l.To > since {
			h.nodes[l.Node] = true
		}
	}
	for _, u := range c.Uncollected {
		switch {
		case u.To <= since:
		case u.OfTarget():
			h.targets[u.Target] = true
		default:
			h.nodes[u.Node] = true
		}
	}
	for _, u := range c.Unwatched {
		switch {
		case u.To <= since:
		case u.Node != "" || u.Kind == "":
			h.nodes[u.Node] = true
		default:
			h.lacksKindNow = h.lacksKindNow || u.To >= t.Unix()
			if !slices.Contains(h.kinds, u.Kind) {
				h.kinds = append(h.kinds, u.Kind)
			}
		}
	}
	return h
}

// widespread reports whether enough nodes are missing to affect the alerts that name no node.
func (h *holes) widespread() bool { return float64(len(h.nodes)) > toleratedShare*float64(h.expected) }

// String describes the holes without naming a node. It is empty if there are none.
func (h *holes) String() string {
	var parts []string
	if len(h.kinds) > 0 {
		parts = append(parts, "data of "+strings.Join(h.kinds, ", ")+" is incomplete")
	}
	if len(h.nodes) > 0 {
		parts = append(parts, fmt.Sprintf("data of %d of %d nodes is missing", len(h.nodes), max(h.expected, len(h.nodes))))
	}
	if len(h.targets) > 0 {
		parts = append(parts, "scrapes of "+obs.Count(len(h.targets), "target")+" are missing")
	}
	if n := len(h.failedRules.namespaces); n > 0 {
		parts = append(parts, "recording rules of "+obs.Count(n, "namespace")+" fail")
	}
	return strings.Join(parts, ", and ")
}

// An outage is a series of evaluations of one rule with widespread holes. The zero value means none.
type outage struct {
	// began is its first evaluation, and grew the last one with more missing nodes than the one before.
	began, grew time.Time
	nodes       int
}

func (o *outage) update(t time.Time, h *holes) {
	if !h.widespread() {
		*o = outage{}
		return
	}
	if o.nodes == 0 {
		o.began = t
	}
	if len(h.nodes) > o.nodes {
		o.grew = t
	}
	o.nodes = len(h.nodes)
}

type podName struct{ namespace, name string }

// A holdPolicy decides which alerts of one evaluation are in doubt.
type holdPolicy struct {
	holes
	at     time.Time
	outage outage
	absent absentTargets
	needs  *needs
	// ownLabels are those that the rule sets. They say nothing about the series of an alert.
	ownLabels map[string]string
	// isBuiltin is set for a built-in rule. Its exceptions read only the present, so a hole that has ended cannot start an alert.
	isBuiltin bool
	// scraped is set if the rule may read scraped series, whose labels node and instance can have any meaning.
	scraped bool
	// pods maps pods to their nodes, and to "" if they are known to have none or not to exist.
	pods map[podName]string
	// unlocated is set if the query for pods has failed, so that any pod may be on a missing node.
	unlocated bool
}

// subjectOf returns the node that an alert names, or else its pod, or neither.
func (h *holdPolicy) subjectOf(l labels.Labels) (node string, pod podName) {
	node = cmp.Or(l.Get(nodeLabel), l.Get(instanceLabel))
	job := l.Get(targets.JobLabel)
	isOfNode := targets.IsReservedJob(job, false) || (job == targets.NodeExporter && l.Has(summary.ExporterNodeLabel))
	scraped := h.scraped && !isOfNode
	if scraped && (l.Has(podLabel) || !h.nodes[node] && !h.gaps[node]) {
		node = ""
	}
	if node != "" || !l.Has(podLabel) {
		return node, podName{}
	}
	return "", podName{l.Get(namespaceLabel), l.Get(podLabel)}
}

// nodeOf returns the node whose data decides an alert. It returns false if that may be any node.
func (h *holdPolicy) nodeOf(e *entry) (string, bool) {
	node, pod := h.subjectOf(e.Labels)
	if node != "" {
		return node, true
	}
	node, ok := h.pods[pod]
	return node, ok
}

// held returns why an alert that the evaluation did not return keeps its state, or "".
func (h *holdPolicy) held(e *entry) string {
	const why = "data of its node is missing"
	node, known := h.nodeOf(e)
	switch {
	case node != "" && h.nodes[node]:
		e.nodeMissing = h.at
		return why
	case node != "" && h.gaps[node] && e.Held != "" && h.at.Sub(e.nodeMissing) < recent:
		return why // The node is back, but the rule's window is not filled yet.
	case node != "" && h.resumed[node]:
		return why // The node has failed and returned since the last evaluation.
	case len(h.kinds) > 0, !known && h.unlocated && e.Labels.Has(podLabel) && len(h.nodes) > 0:
		return h.String()
	case !known && h.widespread() && h.at.Sub(h.outage.grew) < maxHold && (e.Held == "" || h.at.Sub(e.heldSince) < maxHold):
		return h.String()
	case h.failedRules.concern(e.Namespace(), e.seenWithout) && (e.Namespace() != "" || e.Held == "" || h.at.Sub(e.heldSince) < maxHold):
		return h.String() // A namespace must not hold an alert of the whole cluster for good.
	}
	return h.heldForTarget(e)
}

// doubtful reports whether the evaluation may have returned an alert only because data is missing.
func (h *holdPolicy) doubtful(e *entry) bool {
	node, known := h.nodeOf(e)
	switch {
	case h.doubtfulRate(e):
		return true
	case !h.needs.misledByHoles():
		return false
	case h.lacksKindNow, len(h.kinds) > 0 && !h.isBuiltin, h.doubtfulForTarget(e):
		return true
	case h.failedRules.beganAfter(e.Namespace(), h.at.Add(-maxHold)):
		return true // The limit keeps a namespace from suppressing the alert.
	case known: // A rule that reads up is meant to report missing nodes.
		return node != "" && h.nodes[node] && !h.needs.up
	case h.isBuiltin && h.needs.up && !h.scraped:
		return false
	}
	return h.widespread() && h.at.Sub(h.outage.began) < maxHold
}

// note returns the note for an alert that is not held, or "" if the holes do not concern it.
func (h *holdPolicy) note(e *entry) string {
	_, known := h.nodeOf(e)
	lacksNodes := !known && h.widespread()
	lacksSeries := h.concernOf(e.Labels) != unconcerned || h.failedRules.concern(e.Namespace(), nil)
	if len(h.kinds) > 0 || lacksNodes || lacksSeries {
		return "The rule was evaluated although " + h.String() + "."
	}
	return ""
}

// locate finds the nodes of the pods that alerts name without their node. It queries only if that
// can change an alert's state.
func (h *holdPolicy) locate(ctx context.Context, evaluator Evaluator, r *tracker, found map[string]*entry) {
	if len(h.nodes)+len(h.gaps) == 0 {
		return
	}
	wanted, patterns := map[podName]bool{}, map[string]bool{}
	want := func(e *entry) {
		if _, pod := h.subjectOf(e.Labels); pod.namespace != "" {
			wanted[pod], patterns[regexp.QuoteMeta(pod.name)] = true, true
		}
	}
	for key, e := range r.alerts {
		if e.active() && found[key] == nil && (len(h.nodes)+len(h.resumed) > 0 || e.Held != "") {
			want(e)
		}
	}
	if h.needs.misledByHoles() && len(h.nodes) > 0 {
		for _, e := range found {
			want(e)
		}
	}
	if len(wanted) == 0 {
		return
	}
	text := fmt.Sprintf("kube_pod_info{pod=~%q}", strings.Join(slices.Sorted(maps.Keys(patterns)), "|"))
	at := h.at.Add(-r.group.Offset)
	result := evaluator.Batch(ctx, []promql.Query{{Text: text, Time: at, Namespace: r.group.Namespace}})[0]
	samples, err := vectorOf(result)
	if err != nil {
		h.unlocated = true
		return
	}
	h.pods = map[podName]string{}
	if lacking := holesOf(&result.Result.Coverage, at); lacking.String() == "" {
		for pod := range wanted {
			h.pods[pod] = ""
		}
	}
	for _, s := range samples {
		h.pods[podName{s.Metric.Get(namespaceLabel), s.Metric.Get(podLabel)}] = s.Metric.Get(nodeLabel)
	}
}
