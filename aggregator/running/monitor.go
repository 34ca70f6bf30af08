package running

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// checkEvery is the interval of the checks.
	checkEvery = 10 * time.Second
	// patience is how long the scheduler and the controllers may fail to act, in seconds. They take up to a minute to elect
	// a new leader, and a managed control plane may restart them in turn. A message then follows within two more minutes.
	patience = 240
	// maxDeferral is how long an API server that keeps failing may delay a problem that it would explain, in seconds.
	maxDeferral = 900
	// learningTime is how long a new monitor may take to find a fault that its predecessor knew, in seconds.
	learningTime = apiServerWindow
)

// A check finds one type of problem.
type check struct {
	problem problems.Type
	// needs has the kinds that must be watched. Without one in uses, the check is incomplete. No such watch may fail.
	needs, uses []state.Kind
	// find returns all that looks wrong now, however briefly.
	find func(*census) []suspect
}

// A suspect becomes a problem if it lasts.
type suspect struct {
	problems.Problem
	// isDue is set once it has lasted long enough.
	isDue bool
	// isInaction is set if a failure of the API server would cause it too. It then needs [patience] after that has ended.
	isInaction bool
	// isUndecided is set if an earlier problem no longer shows, but may not have ended.
	isUndecided bool
}

// findings are the result of one run of all checks. They are immutable.
type findings struct {
	problems.RunningFindings
	// at is in Unix seconds.
	at int64
	// refusals has the text about each workload whose pods are refused, however briefly.
	refusals map[state.Ref]string
	// byIdentity indexes Problems.
	byIdentity map[problems.Identity]*problems.Problem
	readiness
}

// A Monitor checks the objects of a recorder. It is safe for concurrent use.
type Monitor struct {
	objects *changelog.Recorder
	server  APIServer
	log     *slog.Logger
	last    atomic.Pointer[findings]

	// mu guards the remaining fields, and the state of the checks.
	mu      sync.Mutex
	checks  []check
	outages outages
	// started is the start of the monitor. disturbed is when the API server or a watch last failed after a first run
	// without a failure, or 0. Both are in Unix seconds.
	started, disturbed int64
	hasRun             bool
	// deferred has since when each suspect that is due has waited for the API server to work.
	deferred map[problems.Identity]int64
}

// NewMonitor returns a monitor, which checks only on request until [Monitor.Run]. server may be nil.
func NewMonitor(objects *changelog.Recorder, server APIServer, log *slog.Logger) *Monitor {
	m := &Monitor{objects: objects, server: server, log: log, started: time.Now().Unix(), deferred: map[problems.Identity]int64{}}
	m.last.Store(new(findings))
	pods := []state.Kind{state.KindPod}
	owners := append(health.Kinds(), state.KindReplicaSet)
	m.checks = []check{
		{problems.NoReadyPod, pods, owners, m.outages.follow},
		{problems.PodsRefused, pods, slices.Concat(owners, []state.Kind{state.KindEvent}), new(refusals).find},
		{problems.CronJobOverdue, []state.Kind{state.KindCronJob, state.KindJob}, nil, new(cronJobs).find},
		{problems.ControllersStalled, pods, health.Kinds(), new(controllers).find},
		{problems.SchedulerStalled, pods, nil, new(scheduler).find},
		{problems.NodeFlapping, []state.Kind{state.KindNode}, nil, new(nodes).find},
	}
	if server != nil {
		api := &apiServer{APIServer: server}
		m.checks = append(m.checks, check{problem: problems.WritesRefused, find: api.findRefusal}, check{problem: problems.APIServerFlapping, find: api.findFlapping})
	}
	return m
}

// Run checks until ctx ends.
func (m *Monitor) Run(ctx context.Context) {
	for sleep.UntilTick(ctx, checkEvery) {
		m.Findings()
	}
}

// Findings returns the current findings for all namespaces, which the caller must not modify. It runs the checks if they
// are due, or if a watch has failed or recovered since their last run.
func (m *Monitor) Findings() *problems.RunningFindings {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	last := m.last.Load()
	outdated := m.reasons(func(c check) string { return m.whyNotMade(c, now.Unix()) })
	incomplete := m.reasons(m.whyIncomplete)
	isDue := last.at < now.Truncate(checkEvery).Unix()
	if !isDue && maps.Equal(outdated, last.Outdated) && maps.Equal(incomplete, last.Incomplete) {
		return &last.RunningFindings
	}
	next := &findings{at: now.Unix()}
	next.Outdated = outdated
	next.Incomplete = incomplete
	err := obs.Guard(m.log, func() error {
		m.runChecks(last, next)
		return nil
	})
	if err != nil {
		next.Problems = last.Problems
		for _, c := range m.checks {
			next.Outdated[c.problem] = "the check has failed"
		}
	}
	next.byIdentity = map[problems.Identity]*problems.Problem{}
	for i := range next.Problems {
		next.byIdentity[next.Problems[i].Identity()] = &next.Problems[i]
	}
	m.last.Store(next)
	return &next.RunningFindings
}

// reasons returns the reason for each check that has one.
func (m *Monitor) reasons(reasonFor func(check) string) map[problems.Type]string {
	all := map[problems.Type]string{}
	for _, c := range m.checks {
		if why := reasonFor(c); why != "" {
			all[c.problem] = why
		}
	}
	return all
}

// whyNotMade returns why a check cannot be made now, or "".
func (m *Monitor) whyNotMade(c check, now int64) string {
	switch {
	case c.problem == problems.APIServerFlapping:
		return ""
	case m.server != nil && !m.server.Reaches():
		return problems.WhyUnreachable
	}
	for _, kind := range c.needs {
		if err := m.objects.Unrecorded(kind); err != nil {
			return err.Error()
		}
	}
	for _, kind := range slices.Concat(c.needs, c.uses) {
		for _, gap := range m.objects.Gaps(kind, period.Period{From: now, To: now + 1}) {
			if gap.Failing {
				return gap.Reason
			}
		}
	}
	return ""
}

// whyIncomplete returns why a check that can be made may miss problems, or "".
func (m *Monitor) whyIncomplete(c check) string {
	if c.problem == problems.WritesRefused {
		return m.server.Writes().WhyUnchecked
	}
	for _, kind := range c.uses {
		if err := m.objects.Unrecorded(kind); err != nil {
			return err.Error()
		}
	}
	return ""
}

// runChecks completes next. A check that cannot be made keeps its last problems.
func (m *Monitor) runChecks(last, next *findings) {
	m.noteDisturbance(next)
	for _, p := range last.Problems {
		if next.Outdated[p.Type] != "" {
			next.Problems = append(next.Problems, p)
		}
	}
	c := takeCensus(m.objects, next.at, m.disturbed)
	var suspects []suspect
	for _, check := range m.checks {
		if next.Outdated[check.problem] == "" {
			suspects = append(suspects, check.find(c)...)
		}
	}
	m.judge(suspects, last, next)
	next.refusals = map[state.Ref]string{}
	for _, s := range suspects {
		if s.Type == problems.PodsRefused {
			next.refusals[s.Identity().Object] = s.Detail
		}
	}
	next.Workloads = m.outages.histories
	next.readiness = m.outages.readiness
}

// judge adds each suspect to the problems, to the undecided faults, or to neither.
func (m *Monitor) judge(suspects []suspect, last, next *findings) {
	isCalm := next.at-m.disturbed >= patience
	isLearning := next.at-m.started < learningTime
	hasFailed := func(t problems.Type) bool {
		return slices.ContainsFunc(suspects, func(s suspect) bool { return s.Type == t && s.isDue })
	}
	refusesWrites := hasFailed(problems.WritesRefused)
	lacksControllers := refusesWrites || hasFailed(problems.ControllersStalled)
	deferred := maps.Clone(m.deferred)
	maps.DeleteFunc(deferred, func(id problems.Identity, _ int64) bool { return next.Outdated[id.Type] == "" })
	next.Undecided = map[problems.Identity]bool{}
	for _, s := range suspects {
		id := s.Identity()
		isEffect := s.Type == problems.CronJobOverdue && lacksControllers
		if s.isDue && s.isInaction && !isCalm {
			deferred[id] = earliest(m.deferred[id], next.at)
			isEffect = isEffect || refusesWrites || next.at-deferred[id] < maxDeferral
		}
		isKnown := last.byIdentity[id] != nil
		switch {
		case s.isDue && (isKnown || !isEffect):
			next.Problems = append(next.Problems, s.Problem)
		case s.isDue, s.isUndecided, isLearning:
			next.Undecided[id] = true
		}
	}
	m.deferred = deferred
	if next.at-m.started < calmTime { // Any flapping may be between two failures.
		next.Undecided[problems.Identity{Type: problems.APIServerFlapping}] = true
		next.Undecided[problems.Identity{Type: problems.NodeFlapping}] = true
	}
}

// noteDisturbance records whether the API server fails now. The time before the first lists is no failure.
func (m *Monitor) noteDisturbance(next *findings) {
	lacksPods := next.Outdated[problems.SchedulerStalled] != "" && m.objects.Unrecorded(state.KindPod) == nil
	serverFails := m.server != nil && (!m.server.Reaches() || m.server.Writes().Err != nil)
	switch {
	case !lacksPods && !serverFails:
		m.hasRun = true
	case m.hasRun:
		m.disturbed = next.at
	}
}

func about(object state.Ref, t problems.Type, s problems.Severity, since int64, detail string) problems.Problem {
	return problems.Problem{Type: t, Severity: s, Kind: object.Kind, Namespace: object.Namespace, Name: object.Name, Since: since, Detail: detail}
}

// describe returns a phrase such as "Deployment shop/cart".
func describe(object state.Ref) string {
	return string(object.Kind) + " " + object.Namespace + "/" + object.Name
}
