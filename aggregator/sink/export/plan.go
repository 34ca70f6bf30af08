package export

import (
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite/delegation"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const minute = delegation.Minute

type minutes = delegation.Minutes

// A query yields series to export.
type query struct {
	// subject names the series in messages.
	subject string
	// Either text has an expression, or states is not nil.
	text   string
	states *statesQuery
	// at, if not zero, replaces the minutes of the plan.
	at minutes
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
	at    minutes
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
func newPlan(cfg *Config, env Env, at minutes, work nodeWork) plan {
	p := planner{cfg: cfg, env: env, trusted: env.Evaluator.Recordings().Trusted(), plan: plan{at: at, omitted: map[string]string{}}}
	p.addStates(work.states)
	rules := p.builtinRules()
	p.add(slices.Concat(p.hardwareAndAlerts(), rules.ofNodes)...)
	p.addForNodes(rules.delegated, work.rules)
	p.addForNodes(rules.ofContainers, work.all)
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

// addForNodes adds a part for each set of nodes, with the queries for some metrics that have the label node.
func (p *planner) addForNodes(metrics []query, sets []nodeSet) {
	for _, set := range sets {
		queries := slices.Clone(metrics)
		for i := range queries {
			q := &queries[i]
			q.text = model.Matchers{model.OneOf(model.NodeLabel, set.nodes)}.Selector(q.subject)
			q.at = set.at
		}
		p.add(slices.DeleteFunc(queries, func(q query) bool { return q.since > q.at.Last })...)
	}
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
