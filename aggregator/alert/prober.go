package alert

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	prom "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

const (
	// probeWindow is the time whose series count as current. It has a scrape of any usual interval.
	probeWindow = 10 * time.Minute
	// maxSearchPause limits the time between two searches of the history, whose absences expire with the retention.
	maxSearchPause = 3 * time.Hour

	trustRemedy = "; a rule that reads those of another namespace must be in one of alerts.trustedNamespaces, unless scrape.shared lists them"
)

// A finding is what the queries of a probe have shown so far.
type finding struct {
	// own and foreign are set once the namespace, or one of the platform, has had such series. For a shared probe, own
	// includes the shared series, and foreign is set while no share gives the metric to any namespace.
	own, foreign bool
	// ofTeam is set while another team has them. The next look at other teams is not before nextLook. Each look that
	// fails or finds series doubles lookPause.
	ofTeam    bool
	nextLook  time.Time
	lookPause time.Duration
	// ofAbsence is set if a rule fires for lack of them.
	ofAbsence bool
	// searched is set once the whole history has been searched for the namespace's series.
	searched bool
	// queried is the last evaluation that ran the probe, and answered the last at which it had a result.
	queried, answered time.Time
	// nextSearch is the earliest time for another search, if one has failed. Each failure doubles searchPause.
	nextSearch  time.Time
	searchPause time.Duration
}

// A prober runs the probes of rules, until their namespace has had the series. It is not safe for concurrent use.
type prober struct {
	evaluator Evaluator
	// platform lists the namespaces whose targets serve the whole cluster.
	platform []string
	findings map[probe]*finding
}

func newProber(evaluator Evaluator, trusted []string) *prober {
	return &prober{evaluator: evaluator, platform: slices.Concat(trusted, []string{"kube-system"}), findings: map[probe]*finding{}}
}

// hidden returns those of some probes whose series only other namespaces have.
func (p *prober) hidden(probes []probe) (found []probe) {
	for _, one := range probes {
		f := p.findings[one]
		isElsewhere := f != nil && (f.foreign || f.ofTeam) && !f.own
		if isElsewhere && (f.searched || one.exported) {
			found = append(found, one)
		}
	}
	return found
}

// mayAppear reports whether the probes' own namespace may still get the series that are hidden from it. Teams run the same
// applications, so that is ruled out only for the series of the platform.
func (p *prober) mayAppear(probes []probe) bool {
	return !slices.ContainsFunc(p.hidden(probes), func(one probe) bool { return p.findings[one].foreign })
}

// hint names those of some probes whose series have been found nowhere. Another team may have those of an inexact one.
func (p *prober) hint(probes []probe) string {
	hidden := p.hidden(probes)
	var selectors []string
	var remedy string
	for _, one := range probes {
		if f := p.findings[one]; f != nil && !f.answered.IsZero() && !f.own && !slices.Contains(hidden, one) {
			selectors = append(selectors, "{"+one.matchers+"}")
			if !one.shared {
				remedy = trustRemedy
			}
		}
	}
	if len(selectors) == 0 {
		return ""
	}
	slices.Sort(selectors)
	selectors = slices.Compact(selectors)
	return "the namespace has no recent series of " + obs.Some(selectors, len(selectors)) + remedy
}

// caveat returns the note for an alert about absent series that its namespace has never had, or else "".
func (p *prober) caveat(n *needs) string {
	for _, one := range n.probes {
		if f := p.findings[one]; n.callsAbsent && f != nil && f.searched && !f.own {
			return fmt.Sprintf("The namespace has had no series of {%.200s} within the retention%s.", one.matchers, trustRemedy)
		}
	}
	return ""
}

// endDisproved ends the alerts that reported series as absent which have since appeared in another namespace. If the rule's
// own namespace had ever had them, the history would still show that, unless the alert is about as old as the retention.
func (p *prober) endDisproved(j job) {
	hidden := p.hidden(j.needs.probes)
	isUnsearched := func(one probe) bool { return !p.findings[one].searched }
	if !j.needs.absence || len(hidden) == 0 || slices.ContainsFunc(hidden, isUnsearched) {
		return
	}
	for key, e := range j.alerts {
		if e.active() && j.at.Sub(e.ActiveAt) < p.evaluator.Retention()/2 {
			e.note("The alert ended because its rule is about the series of another namespace.")
			j.end(j.at, key)
		}
	}
}

// run updates the findings for some jobs.
func (p *prober) run(ctx context.Context, jobs []job) {
	if p.evaluator.Scraped() == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	at := slices.MaxFunc(jobs, func(a, b job) int { return a.at.Compare(b.at) }).at
	open := p.open(jobs, at)
	p.lookNearby(ctx, open, at)
	p.lookAtShares(ctx, open, at)
	p.lookAtTeams(ctx, open, at)
	p.searchHistory(ctx, open, at)
}

// lookNearby looks for recent series in the probes' own namespaces, and in their shares or else in the platform's.
func (p *prober) lookNearby(ctx context.Context, probes []probe, at time.Time) {
	queryOf := func(one probe) promql.Query {
		window := probeWindow
		if last := p.findings[one].answered; !last.IsZero() { // A group may have a longer interval.
			window = max(window, at.Sub(last))
		}
		if one.shared {
			return one.ownQuery(window)
		}
		return one.queryIn(window, model.OneOf(model.NamespaceLabel, slices.Concat(p.platform, []string{one.namespace})))
	}
	for one, seen := range p.query(ctx, probes, at, queryOf) {
		f := p.findings[one]
		f.own = seen.own
		f.foreign = f.foreign || seen.any
		f.answered = at
	}
}

// lookAtShares looks for the metrics that an exporter has, and that its shares exclude for all namespaces. If any namespace
// may read a metric, the probe's namespace may still get it, as with the first request to an Ingress.
func (p *prober) lookAtShares(ctx context.Context, probes []probe, at time.Time) {
	var due []probe
	for _, one := range probes {
		if one.shared && one.metric != "" && !p.findings[one].own {
			due = append(due, one)
		}
	}
	queryOf := func(one probe) promql.Query { return one.withheldQuery(p.platform, p.evaluator.Shares()) }
	for one, seen := range p.query(ctx, due, at, queryOf) {
		if seen.whole {
			p.findings[one].foreign = seen.any
		}
	}
}

// lookAtTeams looks in all namespaces for the series that lookNearby has not found. That is costly unless there are none.
func (p *prober) lookAtTeams(ctx context.Context, probes []probe, at time.Time) {
	ctx, cancel := context.WithTimeout(ctx, lookupTime/2)
	defer cancel()
	var due []probe
	for _, one := range probes {
		f := p.findings[one]
		switch {
		case one.shared, !one.exact || f.own || f.foreign || at.Before(f.nextLook):
		case one.bare && p.isRecorded(one.metric):
			f.ofTeam = true
		default:
			f.nextLook = at.Add(f.lookPause)
			f.lookPause = min(probeWindow, max(time.Minute, 2*f.lookPause))
			due = append(due, one)
		}
	}
	queryOf := func(one probe) promql.Query { return one.queryIn(probeWindow, model.Present(model.NamespaceLabel)) }
	for one, seen := range p.query(ctx, due, at, queryOf) {
		f := p.findings[one]
		f.ofTeam = seen.any || (f.ofTeam && !seen.whole)
		if !seen.any {
			f.nextLook = at
			f.lookPause = 0
		}
	}
}

// isRecorded reports whether any rule records a metric. The query of a probe cannot use those of other teams.
func (p *prober) isRecorded(metric string) bool {
	name := model.Matchers{model.Equal(model.NameLabel, metric)}
	return recording.IsRuleName(metric) && len(p.evaluator.Recordings().Matching(name)) > 0
}

// searchHistory looks for the earlier series of the probes' own namespaces. An application that is down has no recent ones.
func (p *prober) searchHistory(ctx context.Context, probes []probe, at time.Time) {
	var due []probe
	for _, one := range probes {
		f := p.findings[one]
		matters := f.foreign || f.ofTeam || f.ofAbsence
		if matters && !f.own && !f.searched && !at.Before(f.nextSearch) {
			f.searchPause = min(maxSearchPause, max(probeWindow, 2*f.searchPause))
			f.nextSearch = at.Add(f.searchPause)
			due = append(due, one)
		}
	}
	queryOf := func(one probe) promql.Query { return one.ownQuery(cmp.Or(p.evaluator.Retention(), probeWindow)) }
	for one, seen := range p.query(ctx, due, at, queryOf) {
		p.findings[one].own = seen.own
		p.findings[one].searched = seen.whole
	}
}

// open returns the probes to run for some jobs. If a namespace has too many, they take turns.
func (p *prober) open(jobs []job, at time.Time) (open []probe) {
	undecided := map[probe]bool{}
	for _, j := range jobs {
		for _, one := range j.needs.probes {
			if p.findings[one] == nil {
				p.findings[one] = &finding{foreign: one.exported}
			}
			if j.needs.callsAbsent && j.rule.Alert != "" {
				p.findings[one].ofAbsence = true
			}
			if !p.findings[one].own {
				undecided[one] = true
			}
		}
	}
	longestWaitFirst := func(a, b probe) int { return p.findings[a].queried.Compare(p.findings[b].queried) }
	counts := map[string]int{}
	for _, one := range slices.SortedFunc(maps.Keys(undecided), longestWaitFirst) {
		counts[one.namespace]++
		if counts[one.namespace] <= maxProbes {
			p.findings[one].queried = at
			open = append(open, one)
		}
	}
	return open
}

// A sighting is the result of a probe's query.
type sighting struct {
	// own and any are set if the probe's namespace may read such series, or any namespace has them.
	own, any bool
	// whole is set if the result lacks no series, so that a series which it does not have did not exist.
	whole bool
}

// query runs a query for each of some probes. It omits those that fail.
func (p *prober) query(ctx context.Context, probes []probe, at time.Time, queryOf func(probe) promql.Query) map[probe]sighting {
	if len(probes) == 0 {
		return nil
	}
	var queries []promql.Query
	for _, one := range probes {
		q := queryOf(one)
		q.Time = at
		queries = append(queries, q)
	}
	all := map[probe]sighting{}
	for i, result := range p.evaluator.Batch(ctx, queries) {
		namespaces, err := vectorOf(result)
		if err != nil {
			continue
		}
		isOwn := func(s prom.Sample) bool {
			return !queries[i].Unconfined || s.Metric.Get(namespaceLabel) == probes[i].namespace
		}
		all[probes[i]] = sighting{
			own:   slices.ContainsFunc(namespaces, isOwn),
			any:   len(namespaces) > 0,
			whole: result.Result.Coverage.WholeExceptSlightOrExpired(),
		}
	}
	return all
}

// keepOnly forgets the findings of a namespace that are not among some probes.
func (p *prober) keepOnly(namespace string, used map[probe]bool) {
	maps.DeleteFunc(p.findings, func(one probe, _ *finding) bool { return one.namespace == namespace && !used[one] })
}
