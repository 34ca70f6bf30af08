package export

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// minute is the distance of the exported samples, in seconds.
const minute = 60

// minutes are the full minutes from first through last, in Unix seconds. There are none if last is before first.
type minutes struct{ first, last int64 }

func minutesIn(from, to int64) minutes { return minutes{nextMinute(from), to - to%minute} }

// nextMinute returns the first full minute that is not before t.
func nextMinute(t int64) int64 { return (t + minute - 1) / minute * minute }

// A query yields series to export.
type query struct {
	// subject names the series in messages.
	subject string
	text    string
	// since is the first minute at which the query may be evaluated, or 0.
	since int64
	// recordings are the users' rules that its selector may match.
	recordings *recording.Set
	// agentsSeries is set for a query that fills the gaps of series which agents send. It selects those series. They
	// get no stale marker where an agent continues them, and the targets that agents have missed do not concern the export.
	agentsSeries string
}

// A part is some queries that run together, so that they share their requests to nodes. Only one part is in memory at a time.
type part struct {
	queries []query
	// team is the untrusted namespace whose rules the queries evaluate, if any.
	team string
}

// A plan has all that is exported for some minutes.
type plan struct {
	minutes
	parts []part
	// omitted has the reason for each recording rule or kind that is not exported, by subject.
	omitted map[string]string
	// lacksRules is set if the history no longer, or not yet, had the window of a rule that is usually exported.
	lacksRules bool
}

// A planner makes the plan for some minutes.
type planner struct {
	cfg *Config
	env Env
	// trusted has the trusted ones among the users' rules.
	trusted *recording.Set
	plan
}

// newPlan begins with the states, which the aggregator has in memory only for [Lookback].
func newPlan(cfg *Config, env Env, at minutes) plan {
	p := planner{cfg: cfg, env: env, trusted: env.Evaluator.Recordings().Trusted(), plan: plan{minutes: at, omitted: map[string]string{}}}
	p.addStates()
	ofNodes, ofContainers := p.builtinRules()
	p.add(slices.Concat(p.hardwareAndAlerts(), ofNodes)...)
	for _, q := range ofContainers {
		p.add(q)
	}
	for queries := range slices.Chunk(p.trustedRules(), maxConcurrent) {
		p.add(queries...)
	}
	// The zeros exist once Kubernetes reports a node as down. By now, the export has waited for that node.
	p.add(zerosOfTargets())
	p.addTeamRules()
	return p.plan
}

func (p *planner) add(queries ...query) {
	if len(queries) > 0 {
		p.parts = append(p.parts, part{queries: queries})
	}
}

// addStates adds the series of kube-state-metrics, and the series of the rules that follow from one object.
func (p *planner) addStates() {
	names := map[state.Kind][]string{}
	for _, f := range kubemetrics.Families() {
		isSelected := !recording.IsRuleName(f.Name) || p.selects(f.Name)
		if err := p.env.Fleet.Unrecorded(f.Kind); err != nil {
			p.omitted[statesOf(f.Kind)] = err.Error()
		} else if isSelected {
			names[f.Kind] = append(names[f.Kind], f.Name)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(names)) {
		ofKind := model.Matchers{model.OneOf(model.NameLabel, names[kind])}
		for _, slice := range slicesOf(kind, p.env.Nodes()) {
			p.add(query{subject: statesOf(kind), text: ofKind.With(slice...).Selector("")})
		}
	}
}

func statesOf(kind state.Kind) string { return "the states of the kind " + string(kind) }

const (
	// nodesPerSlice is the number of nodes whose objects of one kind are read at a time. Their pods have about 50,000 series.
	nodesPerSlice = 50
	// lastCharacters end the names that Kubernetes generates, and the names of a StatefulSet's pods.
	lastCharacters = "bcdfghjklmnpqrstvwxz2456789013"
)

// slicesOf returns conditions of which each series of a kind satisfies exactly one. They divide the objects by the last
// character of their names.
func slicesOf(kind state.Kind, nodes int) []model.Matchers {
	label := map[state.Kind]string{state.KindPod: "pod", state.KindReplicaSet: "replicaset", state.KindJob: "job_name"}[kind]
	n := min(nodes/nodesPerSlice, len(lastCharacters))
	if label == "" || n <= 1 {
		return []model.Matchers{nil}
	}
	endsWith := func(characters string) *labels.Matcher { return model.Matching(label, ".*["+characters+"]") }
	all := []model.Matchers{{model.Not(endsWith(lastCharacters))}}
	size := (len(lastCharacters) + n - 1) / n
	for characters := range slices.Chunk([]byte(lastCharacters), size) {
		all = append(all, model.Matchers{endsWith(string(characters))})
	}
	return all
}

// hardwareAndAlerts returns the queries for the nodes themselves, and for the alerts if they are on.
func (p *planner) hardwareAndAlerts() []query {
	all := []query{
		{subject: "up of the kubelets", text: `up{job="kubelet"}`},
		{subject: "the hardware", text: named(catalog.HardwareOfAggregator()...)},
	}
	if p.env.AlertsUntil != nil {
		all = append(all, query{subject: journal.Alerts, text: named(journal.Alerts, journal.AlertsForState)})
	}
	return all
}

// zerosOfTargets returns the query for up of the targets whose node is down. An agent records the duration of every
// scrape, even of a failed one.
func zerosOfTargets() query {
	const up = `up{job!="kubelet"}`
	return query{subject: "up of the targets of dead nodes", text: up + " == 0 unless " + targets.ScrapeDuration, agentsSeries: up}
}

// named returns the selector of some metrics.
func named(metrics ...string) string {
	return model.Matchers{model.OneOf(model.NameLabel, metrics)}.Selector("")
}

// isOfContainers reports whether a built-in metric has a series for each container or pod.
func isOfContainers(metric string) bool {
	return strings.HasPrefix(metric, "node_namespace_pod") || strings.HasPrefix(metric, "container_")
}

// Lookback returns the age of the oldest changes of pods that an export reads unless it is behind. If those are in memory,
// the states need no request to a node. A large cluster takes up to a minute.
func Lookback(resolution time.Duration) time.Duration { return delaySlots*resolution + 2*time.Minute }
