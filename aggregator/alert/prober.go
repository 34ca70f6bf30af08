package alert

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

const (
	// probeWindow is the time whose series count as current. It has a scrape of any usual interval.
	probeWindow = 10 * time.Minute

	trustRemedy = "; a rule that reads those of another namespace must be in one of alerts.trustedNamespaces"
)

// A finding is what the queries of a probe have shown so far.
type finding struct {
	// own and foreign are set once the namespace, or another, has had such series.
	own, foreign bool
	// ofAbsence is set if a rule fires for lack of them.
	ofAbsence bool
	// searched is set once the whole history has been searched for the namespace's series.
	searched bool
	// queried is the last evaluation that ran the probe.
	queried time.Time
	// nextSearch is the earliest time for another search, if one has failed. Each failure doubles searchPause.
	nextSearch  time.Time
	searchPause time.Duration
}

// A prober runs the probes of rules, until their namespace has had the series. It is not safe for concurrent use.
type prober struct {
	evaluator Evaluator
	// shared lists the namespaces whose targets serve the whole cluster.
	shared   []string
	findings map[probe]*finding
}

func newProber(evaluator Evaluator, trusted []string) *prober {
	return &prober{evaluator: evaluator, shared: slices.Concat(trusted, []string{"kube-system"}), findings: map[probe]*finding{}}
}

// hidden returns those of some probes whose series only other namespaces have.
func (p *prober) hidden(probes []probe) (found []probe) {
	for _, one := range probes {
		f := p.findings[one]
		isElsewhere := f != nil && f.foreign && !f.own
		if isElsewhere && (f.searched || one.exported) {
			found = append(found, one)
		}
	}
	return found
}

// hint names those of some probes whose series have been found nowhere. Another team may have those of a pattern.
func (p *prober) hint(probes []probe) string {
	hidden := p.hidden(probes)
	var selectors []string
	for _, one := range probes {
		if f := p.findings[one]; f != nil && !f.own && !slices.Contains(hidden, one) {
			selectors = append(selectors, "{"+one.matchers+"}")
		}
	}
	if len(selectors) == 0 {
		return ""
	}
	return "the namespace has no recent series of " + obs.Some(selectors, len(selectors)) + trustRemedy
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
	p.noteRecorded(open)
	p.query(ctx, open, at, probeWindow, p.candidates)

	// An application that is down has no current series.
	var unsearched []probe
	for _, one := range open {
		f := p.findings[one]
		needsSearch := (f.foreign || f.ofAbsence) && !f.own && !f.searched
		if needsSearch && !at.Before(f.nextSearch) {
			f.searchPause = max(probeWindow, 2*f.searchPause)
			f.nextSearch = at.Add(f.searchPause)
			unsearched = append(unsearched, one)
		}
	}
	for _, one := range p.query(ctx, unsearched, at, cmp.Or(p.evaluator.Retention(), probeWindow), ownNamespace) {
		p.findings[one].searched = true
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

// noteRecorded notes the probes whose metric another team records. Their queries cannot use its rules.
func (p *prober) noteRecorded(probes []probe) {
	rules := p.evaluator.Recordings()
	for _, one := range probes {
		name := model.Matchers{model.Equal(model.NameLabel, one.metric)}
		if recording.IsRuleName(one.metric) && len(rules.Matching(name)) > 0 {
			p.findings[one].foreign = true
		}
	}
}

// candidates selects the namespaces in which a probe looks for current series.
func (p *prober) candidates(one probe) *labels.Matcher {
	switch {
	case p.findings[one].foreign:
		return ownNamespace(one)
	case one.metric != "":
		return model.Present(model.NamespaceLabel)
	}
	return model.OneOf(model.NamespaceLabel, slices.Concat(p.shared, []string{one.namespace}))
}

func ownNamespace(one probe) *labels.Matcher { return model.Equal(model.NamespaceLabel, one.namespace) }

// query notes which namespaces have the series of some probes in a window. It returns those for which all nodes responded.
func (p *prober) query(ctx context.Context, probes []probe, at time.Time, window time.Duration, where func(probe) *labels.Matcher) (complete []probe) {
	if len(probes) == 0 {
		return nil
	}
	var queries []promql.Query
	for _, one := range probes {
		queries = append(queries, promql.Query{Text: one.expression(window, where(one)), Time: at, Namespace: one.namespace, Unconfined: true})
	}
	for i, result := range p.evaluator.Batch(ctx, queries) {
		namespaces, err := vectorOf(result)
		if err != nil {
			continue // The next evaluation tries again.
		}
		f := p.findings[probes[i]]
		f.own = slices.ContainsFunc(namespaces, func(s prom.Sample) bool { return s.Metric.Get(namespaceLabel) == probes[i].namespace })
		f.foreign = f.foreign || len(namespaces) > 0
		if len(result.Result.Coverage.Missing) == 0 {
			complete = append(complete, probes[i])
		}
	}
	return complete
}

// keepOnly forgets the findings of a namespace that are not among some probes.
func (p *prober) keepOnly(namespace string, used map[probe]bool) {
	maps.DeleteFunc(p.findings, func(one probe, _ *finding) bool { return one.namespace == namespace && !used[one] })
}
