package alert

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	prom "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/reach"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

const (
	// maxAlerts limits the alerts of one rule. It is two for each of 5000 nodes.
	maxAlerts = 10_000
	// maxNamespaceAlerts limits the alerts of all rules that are confined to one namespace.
	maxNamespaceAlerts = 1000
	// expandTime limits the time for the templates of all unconfined rules in one evaluation. The
	// rules of one namespace have namespaceExpandTime, and those of all namespaces expandTime again.
	expandTime          = 15 * time.Second
	namespaceExpandTime = 2 * time.Second
	// lookupTime limits the time for finding the metrics of all confined rules, and namespaceLookupTime that
	// of one namespace. All queries wait for these lookups.
	lookupTime          = 5 * time.Second
	namespaceLookupTime = time.Second
)

var (
	errExpandTime = errors.New("the templates have used up their time in this evaluation")
	errLookupTime = errors.New("the time for finding the metrics of rules is used up; if this lasts, simplify the patterns of metric names " +
		"in this namespace or in earlier ones, or give the aggregators more CPU")
	errBatchTime = errors.New("give the aggregators and agents more CPU, give groups with long windows a longer interval, or raise --alert-interval")
)

func (r *tracker) maxAlerts() int {
	if r.confined {
		return maxNamespaceAlerts
	}
	return maxAlerts
}

// evaluate runs the jobs as one batch.
func (m *Manager) evaluate(ctx context.Context, jobs []job) {
	if len(jobs) == 0 {
		return
	}
	began := time.Now()
	m.prober.run(ctx, jobs)
	slices.SortStableFunc(jobs, byUrgency)
	var queries []promql.Query
	var queried []job
	recordings := m.env.Evaluator.Recordings()
	lookups := map[string]time.Duration{}
	for _, j := range jobs {
		var lacks []promql.Lack
		err := j.needs.err
		if err == nil {
			lacks, err = m.lacksOf(ctx, j, lookups)
		}
		switch {
		case j.rule.Record != "" && errors.Is(err, errLookupTime): // Queries can use it all the same.
			j.setStatus(Unknown)
		case err != nil:
			m.finish(j, err)
		case len(lacks) > 0:
			j.unavailable(lacks)
			j.status.Prospect = m.prospectOf(j, lacks)
			m.prober.endDisproved(j)
		case j.rule.Record != "":
			m.finish(j, recordings.RecentFailure(recordOf(j.rule, j.group)))
		default:
			queried = append(queried, j)
			q := promql.Query{Text: j.rule.Expr, Time: j.at.Add(-j.group.Offset), Namespace: j.group.Namespace}
			q.NoMachines = j.group.Source == rule.FromBuiltin
			queries = append(queries, q)
		}
	}
	results := m.batchWithCompanions(ctx, jobs[0].at, queries)
	spent := map[string]time.Duration{} // by namespace
	var spentConfined time.Duration
	for i, j := range queried {
		if ctx.Err() != nil {
			return
		}
		left := expandTime - spent[""]
		if j.confined {
			left = min(namespaceExpandTime-spent[j.group.Namespace], expandTime-spentConfined)
		}
		start := time.Now()
		limited, cancel := context.WithTimeoutCause(ctx, left, errExpandTime)
		if err := m.guard(&j.tracker, func() { m.apply(ctx, limited, j, results[i]) }); err != nil {
			m.finish(j, err)
		}
		cancel()
		spent[j.group.Namespace] += time.Since(start)
		if j.confined {
			spentConfined += time.Since(start)
		}
	}
	took := time.Since(began)
	for _, j := range jobs {
		j.status.Took = took
	}
	m.metrics.duration.Observe(took.Seconds())
}

// byUrgency orders the jobs of an evaluation, whose time may not suffice for all. Those that have waited longest for
// it come first, and recording rules last.
func byUrgency(a, b job) int {
	urgency := func(j job) int {
		if j.rule.Record != "" {
			return -1
		}
		return j.postponed
	}
	return cmp.Compare(urgency(b), urgency(a))
}

// lacksOf returns the metrics that a rule lacks, or errLookupTime. It adds the time of a confined rule to
// spent, under its namespace and under "", which holds the total.
func (m *Manager) lacksOf(ctx context.Context, j job, spent map[string]time.Duration) (lacks []promql.Lack, err error) {
	limited := ctx
	if j.confined {
		left := min(namespaceLookupTime-spent[j.group.Namespace], lookupTime-spent[""])
		if left <= 0 {
			return nil, errLookupTime
		}
		var cancel context.CancelFunc
		limited, cancel = context.WithTimeoutCause(ctx, left, errLookupTime)
		defer cancel()
	}
	scope := reach.Scope{Namespace: j.group.Namespace, Recordings: m.analysis.records}
	start := time.Now()
	err = m.guard(&j.tracker, func() { lacks = j.needs.lacks(limited, m.env.Evaluator, scope, m.prober.hidden(j.needs.probes)) })
	if j.confined {
		took := time.Since(start)
		spent[j.group.Namespace] += took
		spent[""] += took
	}
	if errors.Is(context.Cause(limited), errLookupTime) {
		return nil, errLookupTime
	}
	return lacks, err
}

// guard does work for one rule, and returns an error if it panics.
func (m *Manager) guard(r *tracker, work func()) error {
	return obs.Guard(m.log, func() error {
		work()
		return nil
	}, slog.String("origin", r.group.Origin), slog.String("group", r.group.Name), slog.String("rule", r.rule.Name()))
}

// batch runs the queries of one evaluation, in the part of the interval that the templates leave.
func (m *Manager) batch(ctx context.Context, queries ...promql.Query) []promql.BatchResult {
	limit := max(m.cfg.Interval, DefaultInterval) - expandTime
	cause := fmt.Errorf("the rules that were due took more than %v together; %w", limit, errBatchTime)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, cause)
	defer cancel()
	return m.env.Evaluator.Batch(ctx, queries)
}

// batchWithCompanions is like batch, and also runs the queries of [Env.Companions] that are due.
func (m *Manager) batchWithCompanions(ctx context.Context, at time.Time, queries []promql.Query) []promql.BatchResult {
	type part struct {
		from, to int
		accept   func([]promql.BatchResult)
	}
	var parts []part
	all := slices.Clone(queries)
	for _, companion := range append(slices.Clip(m.env.Companions), checkSteps{m}) {
		if due, accept := companion.Due(at); accept != nil {
			parts = append(parts, part{len(all), len(all) + len(due), accept})
			all = append(all, due...)
		}
	}
	results := m.batch(ctx, all...)
	for _, p := range parts {
		p.accept(results[p.from:p.to])
	}
	return results[:len(queries)]
}

// apply updates the alerts of a rule from the result of its query. Further queries and the templates
// run under expanding.
func (m *Manager) apply(ctx, expanding context.Context, j job, result promql.BatchResult) {
	samples, err := vectorOf(result)
	if err != nil {
		m.finish(j, err)
		return
	}
	covered, queryTime := &result.Result.Coverage, j.at.Add(-j.group.Offset)
	m.excuseJournal(j.at, covered)
	if off := sourcesOff(covered, queryTime); len(off) > 0 && (len(samples) == 0 || j.needs.absence) {
		j.unavailable(off)
		j.status.Prospect = NeedsSource
		return
	}
	x := &expander{ctx: expanding, cfg: &m.cfg, tracker: &j.tracker, at: j.at, run: func(ctx context.Context, text string) (prom.Vector, error) {
		return vectorOf(m.batch(ctx, promql.Query{Text: text, Time: j.at, Namespace: j.group.Namespace})[0])
	}}
	room := 0
	if len(samples) > 0 { // Most rules have none, and counting visits all rules.
		room = m.room(j.scheduled)
	}
	found, err := j.entries(x, samples, room)
	if err != nil {
		m.finish(j, err)
		return
	}
	m.inhibit(j, found)

	h := &holdPolicy{holes: holesOf(covered, queryTime), at: j.at, needs: j.needs, scraped: m.cfg.Rules.Scrapes && j.needs.scraped}
	h.scraped = h.scraped || j.needs.machineSelectors(m.env.Evaluator) > 0
	j.failedRules = j.failedRules.next(j.at, result.Result.FailedRules)
	h.failedRules = j.failedRules
	h.ownLabels = j.rule.Labels
	h.isBuiltin = j.group.Source == rule.FromBuiltin
	j.outage.update(j.at, &h.holes)
	h.outage = j.outage
	j.absent.update(j.at, h.targets)
	h.absent = j.absent
	h.locate(expanding, m.env.Evaluator, &j.tracker, found)
	if ctx.Err() != nil {
		return
	}
	doubtful := map[*entry]bool{}
	maps.DeleteFunc(found, func(key string, f *entry) bool {
		doubt := !j.reportsEvents() && h.doubtful(f) && !m.causeOf(j.group, f).Confirmed
		if e := j.alerts[key]; e != nil {
			doubtful[e] = doubt
		}
		return doubt
	})
	m.dropDisabledAutoscalers(j, found)
	err = j.step(j.at, found, func(e *entry) string {
		if doubtful[e] {
			return h.String()
		}
		if m.causeOf(j.group, e).Undecided {
			return "its object has not been checked yet"
		}
		if m.awaitsNextExit(j, e) {
			return "its container has not yet run much longer than before its last exit"
		}
		return h.held(e)
	})
	m.endOrphans(j)
	caveat := joinNonEmpty(" ", j.needs.caveat(m.env.Evaluator), m.prober.caveat(j.needs))
	subjects := &workloads{objects: m.env.Objects, alerts: j.alerts}
	down := m.downTargetsOf(expanding, j)
	for key, e := range j.alerts {
		if found[key] != nil && err == nil {
			earlier := e.Annotations
			m.annotate(x, e, subjects)
			m.shareSilence(e, earlier, down)
			e.seenWithout = h.failedRules.ids
		}
		if err == nil && e.Held == "" && (e.active() || e.ResolvedAt.Equal(j.at)) {
			e.note(joinNonEmpty(" ", h.note(e), caveat))
		}
	}
	m.deferExpected(j, subjects, down)
	m.finish(j, err)
	j.status.Warning = h.String()
	j.status.Hints = joinNonEmpty("; ", h.failedRules.hint(), j.status.Hints)
	if result.Result.LacksBuckets {
		j.status.Hints = joinNonEmpty("; ", j.status.Hints, promql.WhyNoBuckets)
	}
}

// room returns how many alerts a rule may return.
func (m *Manager) room(r *scheduled) int {
	room := r.maxAlerts()
	if !r.confined {
		return room
	}
	for _, other := range m.rules {
		if other == r || other.group.Namespace != r.group.Namespace {
			continue
		}
		for _, e := range other.alerts {
			if e.active() {
				room--
			}
		}
	}
	return max(0, room)
}

// finish records the outcome of an evaluation. A rule that fails keeps its alerts.
func (m *Manager) finish(j job, err error) {
	j.postponed++
	if !errors.Is(err, errBatchTime) {
		j.postponed = 0
	}
	before := j.status.Health
	j.setStatus(OK)
	if err == nil {
		probes := j.needs.unexplainedProbes(m.env.Evaluator.Scraped(), j.group.Namespace)
		named := j.noteAwaited()
		j.status.Hints = joinNonEmpty("; ", j.needs.hints(m.env.Evaluator, j.group.Namespace, named), m.prober.hint(probes))
		return
	}
	j.status.Health, j.status.Error = Failing, err.Error()
	j.holdAll(j.at, "its rule fails")
	if before != Failing {
		m.log.Warn("rule fails", "origin", j.group.Origin, "group", j.group.Name, "rule", j.rule.Name(), "err", err)
	}
}

// unavailable records that a rule lacks metrics. It keeps its alerts, because nothing shows that they have ended.
func (j job) unavailable(lacks []promql.Lack) {
	j.setStatus(Unavailable)
	j.status.Missing, j.status.Error = reach.Describe(lacks)
	j.holdAll(j.at, "its rule lacks a metric")
}

func (j job) setStatus(h Health) {
	j.confirm()
	j.status = RuleStatus{Rule: j.rule, Health: h, Evaluated: j.at}
	if j.first.IsZero() && h == OK {
		j.first = j.at
	}
}

// vectorOf returns the samples of an instant query. A scalar is one sample without labels.
func vectorOf(r promql.BatchResult) (prom.Vector, error) {
	if r.Err != nil {
		return nil, r.Err
	}
	switch v := r.Result.Value.(type) {
	case prom.Vector:
		return v, nil
	case prom.Scalar:
		return prom.Vector{{T: v.T, F: v.V}}, nil
	}
	return nil, fmt.Errorf("the result is a %s, not a vector or scalar", r.Result.Value.Type())
}
