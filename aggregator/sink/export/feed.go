package export

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"sync/atomic"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite/delegation"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

const (
	// Incomplete is the metric that is 1 in each minute whose export lacks data, and otherwise 0.
	Incomplete     = "rollcall_export_incomplete"
	incompleteHelp = "1 if the series that an aggregator has exported for this minute lack data, otherwise 0."

	// delaySlots is how long after its time a minute is exported. Alerts are evaluated a slot earlier.
	delaySlots = 3
	// maxAlertsWait limits the further wait for that evaluation.
	maxAlertsWait = 2 * time.Minute
	// teamsTime limits the evaluation of all teams' rules for one batch, and teamTime of one team's rules.
	teamsTime, teamTime = 20 * time.Second, 5 * time.Second
)

// A feed implements [remotewrite.Feed]. A group is one shard of one part of the plan. One more
// part follows the plan's, with the series about the export itself.
type feed struct {
	cfg      *Config
	env      Env
	log      *slog.Logger
	metadata map[string]catalog.Description
	patience patience
	// inherited is the time up to which earlier holders of the claim have exported.
	inherited int64
	// states and rules divide the two jobs between the agents and this aggregator.
	states, rules division

	// These describe the batch in progress. content belongs to the part with the index loaded, and may be nil.
	plan      plan
	content   *content
	loaded    int
	lacks     lacks
	teamsTook time.Duration

	// failedRules has the error of each team's rule that has failed, by subject.
	failedRules map[string]string

	last atomic.Pointer[outcome]

	// Buffers for one series.
	labels  []exposition.Label
	samples []byte
}

// An outcome describes the last batch that was read to its end.
type outcome struct {
	// incomplete describes what the batch lacked first, or is empty.
	incomplete string
	// awaited describes what the next batch is waiting for, or is empty.
	awaited string
	// failure is the error of a query, other than for a team's rule.
	failure     error
	failedRules map[string]string
}

func newFeed(cfg *Config, env Env, inherited int64, log *slog.Logger) *feed {
	f := &feed{cfg: cfg, env: env, inherited: inherited, log: log, metadata: catalog.MetadataWithJournal(), patience: patience{began: time.Now()}}
	f.states.job = delegation.PodStates
	f.rules.job = delegation.ContainerRules
	f.metadata[Incomplete] = catalog.Description{Type: "gauge", Help: incompleteHelp}
	f.last.Store(new(outcome))
	return f
}

// outcome may be called at any time.
func (f *feed) outcome() *outcome { return f.last.Load() }

func (f *feed) SlotSeconds() int64 { return minute }

// Newest waits for the alerts of a minute, so that ALERTS is final, and so that the queries do not compete with the rules.
func (f *feed) Newest(context.Context) (slot int64, ok bool, err error) {
	if f.env.Ready() != nil {
		return 0, false, nil
	}
	newest := time.Now().Add(-delaySlots * f.env.Resolution).Unix()
	if f.env.AlertsUntil != nil {
		recorded := max(f.env.AlertsUntil().Unix(), f.inherited, newest-int64(maxAlertsWait/time.Second))
		newest = min(newest, recorded)
	}
	return newest - newest%minute, true, nil
}

func (f *feed) First(_ context.Context, from, to int64) (int64, error) {
	return min(max(from, f.env.Fleet.KnownSince(from)), to+1), nil
}

// Groups keeps the plan while the sender repeats a batch, so that the groups keep their meaning.
func (f *feed) Groups(ctx context.Context, from, to int64) ([]remotewrite.Group, error) {
	at := delegation.MinutesIn(from, to)
	if at.Empty() {
		return nil, nil
	}
	if at != f.plan.at {
		work, err := f.divide(ctx, at)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", remotewrite.ErrNotYet, err)
		}
		f.plan = newPlan(f.cfg, f.env, at, work)
		f.content = nil
		f.lacks = lacks{}
		f.teamsTook = 0
		f.failedRules = map[string]string{}
	}
	groups := make([]remotewrite.Group, 0, len(f.plan.parts)*shards+1)
	for part := range f.plan.parts {
		for shard := range shards {
			groups = append(groups, remotewrite.Group{Part: part, Shard: shard})
		}
	}
	return append(groups, remotewrite.Group{Part: len(f.plan.parts)}), nil
}

// divide returns the work for single nodes in a new batch.
func (f *feed) divide(ctx context.Context, at minutes) (nodeWork, error) {
	// The agents' reports are as old as the slot, and may take as long to arrive as the next slot does.
	known := claims{key: f.env.key(f.cfg), respondedSince: time.Now().Add(-2*f.env.Resolution - pollEvery)}
	f.env.Poll(ctx)
	known.reports = f.env.Senders.Reports()
	read := period.Period{From: at.First - minute - maxCatchUpSeconds, To: at.Last + 1}
	nodes, err := f.env.Fleet.NodesIn(ctx, read, f.env.Evaluator.BulkTimeout())
	if err != nil {
		return nodeWork{}, fmt.Errorf("list the nodes: %w", err)
	}
	podsOn := func(node string) int { return f.env.Count(state.KindPod, node) }
	return nodeWork{
		states: setsOf(f.states.divide(nodes, at, known), podsOn),
		rules:  setsOf(f.rules.divide(nodes, at, known), podsOn),
		all:    setsOf(map[minutes][]string{at: nodes}, podsOn),
	}, nil
}

func (f *feed) Add(ctx context.Context, r *remotewrite.Request, group remotewrite.Group, from, to int64) error {
	at := delegation.MinutesIn(from, to)
	if group.Part == len(f.plan.parts) {
		f.addOwn(r, at)
		f.finish()
		return nil
	}
	if err := f.load(ctx, group.Part); err != nil {
		return err
	}
	if at.First == f.plan.at.First { // The series of a node whose agent has died may begin earlier.
		at.First = 0
	}
	for _, s := range f.content.shards[group.Shard] {
		f.add(r, s.within(at))
	}
	return nil
}

// load sets the content, unless it is worth waiting for what the results lack.
func (f *feed) load(ctx context.Context, index int) error {
	if f.content != nil && f.loaded == index {
		return nil
	}
	f.content = nil
	p := f.plan.parts[index]
	var c *content
	if p.team == "" {
		c = f.read(ctx, p)
	} else {
		c = f.readTeam(ctx, p)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if p.team == "" && !f.patience.accepts(c.lacks, f.plan.at.Last) {
		waiting := *f.outcome()
		waiting.awaited = c.why
		f.last.Store(&waiting)
		return fmt.Errorf("%w: %s", remotewrite.ErrNotYet, c.why)
	}
	f.lacks.add(c.lacks)
	f.content = c
	f.loaded = index
	return nil
}

// readTeam is like read, within the time for teams. A rule that fails has no wrong values, and is listed as omitted.
// It makes the export incomplete only if other teams have used up the time, so that one tenant's mistake hides no real lack.
func (f *feed) readTeam(ctx context.Context, p part) *content {
	began := time.Now()
	limit := min(teamTime, teamsTime-f.teamsTook)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	c := f.read(ctx, p)
	f.teamsTook += time.Since(began)
	for subject, err := range c.failures {
		f.failedRules[subject] = "it has failed: " + err.Error()
	}
	c.failures = nil
	if ctx.Err() != nil && limit < teamTime {
		c.note("the teams' rules have taken more than " + teamsTime.String())
	}
	return c
}

// addOwn adds the series that describe the export.
func (f *feed) addOwn(r *remotewrite.Request, at minutes) {
	if f.plan.lacksRules {
		f.lacks.note("the history lacks the windows of some rules")
	}
	var incomplete float64
	if f.lacks.why != "" {
		incomplete = 1
	}
	f.add(r, constant(labels.FromStrings(model.NameLabel, Incomplete), incomplete, at))
	if f.env.Fleet.Unrecorded(state.KindPod) == nil { // Dashboards take the list of clusters from this series.
		f.add(r, constant(labels.FromStrings(model.NameLabel, catalog.UpName, "job", kubemetrics.Job, "instance", "rollcall"), 1, at))
	}
}

// finish ends the reading of a batch.
func (f *feed) finish() {
	f.content = nil
	f.patience.finish(f.lacks)
	f.last.Store(&outcome{incomplete: f.lacks.why, failure: f.lacks.firstFailure(), failedRules: maps.Clone(f.failedRules)})
}

func (f *feed) add(r *remotewrite.Request, s series) {
	if len(s.points) == 0 {
		return
	}
	f.labels = f.labels[:0]
	s.labels.Range(func(l labels.Label) { f.labels = append(f.labels, exposition.Label{Name: l.Name, Value: l.Value}) })
	f.labels = remotewrite.WithExternal(f.labels, f.cfg.Store.Labels.Values)
	f.samples = f.samples[:0]
	for _, p := range s.points {
		f.samples = remotewrite.AppendSample(f.samples, p.T, p.F)
	}
	described := f.metadata[s.labels.Get(model.NameLabel)]
	meta := remotewrite.Metadata{Help: described.Help}
	switch described.Type {
	case "counter":
		meta.Type = remotewrite.Counter
	case "gauge":
		meta.Type = remotewrite.Gauge
	}
	r.Add(meta, f.labels, f.samples, len(s.points))
}
