package export

import (
	"fmt"
	"maps"
	"slices"
	"time"

	prommodel "github.com/prometheus/common/model"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite/delegation"
)

// builtinWindow is the longest window of the built-in rules.
const builtinWindow = 5 * time.Minute

// readByDashboards lists the metrics that the dashboards of kube-prometheus-stack read, and that neither an agent nor
// kube-state-metrics has. The stack's own rules supply the metrics of the API server.
var readByDashboards = []string{
	":node_memory_MemAvailable_bytes:sum",
	"apiserver_request:availability30d",
	"cluster:namespace:pod_cpu:active:kube_pod_container_resource_limits",
	"cluster:namespace:pod_cpu:active:kube_pod_container_resource_requests",
	"cluster:namespace:pod_memory:active:kube_pod_container_resource_limits",
	"cluster:namespace:pod_memory:active:kube_pod_container_resource_requests",
	"cluster:node_cpu:ratio_rate5m",
	"cluster_quantile:apiserver_request_sli_duration_seconds:histogram_quantile",
	"code_resource:apiserver_request_total:rate5m",
	"instance:node_cpu_utilisation:rate5m",
	"instance:node_load1_per_cpu:ratio",
	"instance:node_memory_utilisation:ratio",
	"instance:node_network_receive_bytes_excluding_lo:rate5m",
	"instance:node_network_receive_bytes_physical:rate5m",
	"instance:node_network_receive_drop_excluding_lo:rate5m",
	"instance:node_network_receive_drop_physical:rate5m",
	"instance:node_network_transmit_bytes_excluding_lo:rate5m",
	"instance:node_network_transmit_bytes_physical:rate5m",
	"instance:node_network_transmit_drop_excluding_lo:rate5m",
	"instance:node_network_transmit_drop_physical:rate5m",
	"instance:node_num_cpu:sum",
	"instance:node_vmstat_pgmajfault:rate5m",
	"instance_device:node_disk_io_time_seconds:rate5m",
	"instance_device:node_disk_io_time_weighted_seconds:rate5m",
	"kubelet_node_name",
	"namespace_cpu:kube_pod_container_resource_limits:sum",
	"namespace_cpu:kube_pod_container_resource_requests:sum",
	"namespace_memory:kube_pod_container_resource_limits:sum",
	"namespace_memory:kube_pod_container_resource_requests:sum",
	"namespace_workload_pod:kube_pod_owner:relabel",
	"node_namespace_pod_container:container_cpu_usage_seconds_total:sum_irate", // in earlier versions of the dashboards
	"node_namespace_pod_container:container_cpu_usage_seconds_total:sum_rate5m",
	"node_namespace_pod_container:container_memory_cache",
	"node_namespace_pod_container:container_memory_rss",
	"node_namespace_pod_container:container_memory_swap",
	"node_namespace_pod_container:container_memory_working_set_bytes",
}

// selects reports whether the settings select a built-in or trusted rule. If not, it lists the rule as omitted.
func (p *planner) selects(name string) bool {
	if p.cfg.Rules == allRules || (p.cfg.Rules != noRules && slices.Contains(readByDashboards, name)) {
		return true
	}
	p.omitted[name] = "--export-rules (Helm value remoteWrite.export.rules) does not select it"
	return false
}

// builtinQueries has the queries for the metrics that are computed from samples and states.
type builtinQueries struct {
	ofNodes []query
	// These have a series for each container or pod. Agents can send those that are delegated.
	ofContainers, delegated []query
}

func (p *planner) builtinRules() (all builtinQueries) {
	delegated := delegation.ContainerRules.Metrics(true)
	for _, name := range catalog.ComputedByAggregator() {
		q := query{subject: name, text: named(name)}
		switch {
		case !p.selects(name), !p.limitToHistory(&q, builtinWindow):
		case slices.Contains(delegated, name):
			all.delegated = append(all.delegated, q)
		case isOfContainers(name):
			all.ofContainers = append(all.ofContainers, q)
		default:
			all.ofNodes = append(all.ofNodes, q)
		}
	}
	return all
}

// trustedRules returns a query for each name of the users' trusted rules.
func (p *planner) trustedRules() (all []query) {
	for _, name := range p.trusted.Names() {
		if !p.selects(name) {
			continue
		}
		q := query{subject: name, text: named(name), recordings: p.trusted}
		hidesScraped := recording.IsRuleName(name)
		if (hidesScraped || !p.isTaken(&q, "", name)) && p.limitToInputs(&q, name, "") {
			all = append(all, q)
		}
	}
	return all
}

// addTeamRules adds a part for each untrusted namespace with rules, if they are exported.
func (p *planner) addTeamRules() {
	installed := p.env.Evaluator.Recordings()
	names := installed.NamesOfTeams()
	for _, team := range slices.Sorted(maps.Keys(names)) {
		if !p.cfg.TeamRules {
			p.omitted["the rules of the namespace "+team] = "--export-team-rules (Helm value remoteWrite.export.teamRules) is off"
			continue
		}
		own := installed.Only(func(namespace string) bool { return namespace == team })
		var queries []query
		for _, name := range names[team] {
			ms := model.Matchers{model.Equal(model.NameLabel, name), model.Equal(model.NamespaceLabel, team)}
			q := query{subject: name + " of the namespace " + team, text: ms.Selector(""), recordings: own}
			if len(p.trusted.Matching(ms)) > 0 {
				p.omitted[q.subject] = "a trusted rule has the same name"
				continue
			}
			if !p.isTaken(&q, team, name) && p.limitToInputs(&q, name, team) {
				queries = append(queries, q)
			}
		}
		if len(queries) > 0 {
			p.parts = append(p.parts, part{queries: queries, team: team})
		}
	}
}

// isTaken reports whether a rule has the name of other series in the store, and then lists the rule as omitted. If targets
// have them, its query would return series that agents send.
func (p *planner) isTaken(q *query, namespace, name string) bool {
	if name == Incomplete {
		p.omitted[q.subject] = "the export has a metric of the same name; rename the rule"
		return true
	}
	scraped := p.env.Evaluator.Scraped()
	if scraped == nil || !scraped.Has(namespace, name) {
		return false
	}
	p.omitted[q.subject] = "a target has a metric of the same name; rename the rule"
	return true
}

// limitToInputs is like limitToHistory, for the users' rules of one name and namespace.
func (p *planner) limitToInputs(q *query, name, namespace string) bool {
	var window time.Duration
	for _, r := range q.recordings.Matching(model.Matchers{model.Equal(model.NameLabel, name)}) {
		if r.Namespace == namespace {
			window = max(window, r.Window())
		}
	}
	return p.limitToHistory(q, window)
}

// limitToHistory keeps a rule from being evaluated while its window begins before the history, because the store would
// keep the wrong value for good. It reports whether any minute remains, and otherwise lists the rule as omitted.
func (p *planner) limitToHistory(q *query, window time.Duration) bool {
	seconds := int64(window / time.Second)
	begin := p.env.Fleet.KnownSince(p.at.First - minute - seconds)
	if begin == 0 {
		return true
	}
	q.since = delegation.NextMinute(begin + seconds)
	fitsNow := p.env.Fleet.KnownSince(time.Now().Unix()-2*minute-seconds) == 0
	if fitsNow && q.since > p.at.First {
		p.lacksRules = true
	}
	if q.since <= p.at.Last {
		return true
	}
	why := "the history is still too short for it"
	if window >= p.env.Evaluator.Retention() {
		why = fmt.Sprintf("its window of %s exceeds the retention, so give it to the store's ruler", prommodel.Duration(window))
	}
	p.omitted[q.subject] = why
	return false
}
