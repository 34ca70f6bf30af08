package alert

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"
	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/mismatch"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/reach"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const testDelay = 30 * time.Second

// minute returns the time n minutes after the start of a synctest bubble.
func minute(n int) time.Time { return time.Date(2000, 1, 1, 0, n, 0, 0, time.UTC) }

func minuteOf(t time.Time) int { return int(t.Sub(minute(0)) / time.Minute) }

// after waits until the evaluation of a minute has run.
func after(n int) {
	time.Sleep(time.Until(minute(n).Add(testDelay + 10*time.Second)))
	synctest.Wait()
}

// An evaluatorFunc answers each query by itself.
type evaluatorFunc func(q promql.Query) promql.BatchResult

func (f evaluatorFunc) Batch(_ context.Context, queries []promql.Query) (results []promql.BatchResult) {
	for _, q := range queries {
		if q.Check != nil {
			results = append(results, promql.BatchResult{Err: mismatch.ErrUnfinished})
			continue
		}
		results = append(results, f(q))
	}
	return results
}

func (evaluatorFunc) Unavailable(context.Context, string) []promql.Lack { return nil }

func (evaluatorFunc) Mismatch(context.Context, model.Matchers, string, time.Time) (mismatch.Finding, error) {
	return mismatch.Finding{}, nil
}

func (evaluatorFunc) Recordings() *recording.Set { return nil }

func (evaluatorFunc) Scraped() promql.Scraped { return nil }

func (evaluatorFunc) Shares() query.Shares { return nil }

func (evaluatorFunc) Retention() time.Duration { return 24 * time.Hour }

func (evaluatorFunc) Unreachable(context.Context, string, reach.Scope) reach.Report {
	return reach.Report{}
}

// answer returns a result with one series for each text of the form "name=value,…".
func answer(c coverage.Coverage, series ...string) promql.BatchResult {
	v := prom.Vector{}
	for _, s := range series {
		v = append(v, prom.Sample{F: 1, Metric: labels.FromStrings(strings.FieldsFunc(s, func(r rune) bool { return r == '=' || r == ',' })...)})
	}
	return promql.BatchResult{Result: &promql.Result{Value: v, Coverage: c}}
}

// lacking returns the coverage of a fleet in which some nodes are dead.
func lacking(expected int, nodes ...string) coverage.Coverage {
	c := coverage.Coverage{Expected: expected, Answered: expected - len(nodes)}
	for _, n := range nodes {
		c.Missing = append(c.Missing, coverage.Missing{Node: n, Outcome: coverage.Dead})
	}
	return c
}

type fixedRules struct {
	mu         sync.Mutex
	groups     []rule.Group
	incomplete bool
	errors     []rule.Error
}

func rulesOf(rules ...rule.Rule) *fixedRules {
	return &fixedRules{groups: []rule.Group{{Name: "g", Origin: "test", Source: rule.FromFile, Rules: rules}}}
}

func (r *fixedRules) set(groups []rule.Group) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.groups, r.incomplete = groups, false
}

func (r *fixedRules) Groups() []rule.Group {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.groups
}

func (r *fixedRules) Complete() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.incomplete
}

// fail removes all rules, and sets the errors.
func (r *fixedRules) fail(errors ...rule.Error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.groups = nil
	r.errors = errors
}

func (r *fixedRules) Errors() []rule.Error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.errors)
}

// An inbox is a notifier that records each change of an alert. As in Alertmanager, the last
// notification wins, so a stale one revives an alert that has ended.
type inbox struct {
	mu     sync.Mutex
	events []string
	// current is the last event of each alert, by [keyOf] its labels.
	current map[string]string
	last    []Alert
}

func (n *inbox) Notify(alerts []Alert) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.last = alerts
	if n.current == nil {
		n.current = map[string]string{}
	}
	for _, a := range alerts {
		if a.Unconfirmed {
			continue
		}
		event := fmt.Sprintf("%s %d-", a.Name(), minuteOf(a.FiredAt))
		if a.State == Inactive {
			event += fmt.Sprint(minuteOf(a.ResolvedAt))
		}
		if key := keyOf(a.Labels); n.current[key] != event {
			n.current[key] = event
			n.events = append(n.events, event)
		}
	}
}

// expect checks the recorded changes. "A 3-" is an alert that fires since minute 3, and "A 3-8" its resolution.
func (n *inbox) expect(t *testing.T, want ...string) {
	t.Helper()
	n.mu.Lock()
	defer n.mu.Unlock()
	if !slices.Equal(n.events, want) {
		t.Errorf("notifications at minute %d = %q, want %q", minuteOf(time.Now()), n.events, want)
	}
}

func (n *inbox) recorded() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.events)
}

func (n *inbox) latest() []Alert {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.last
}

// A link is one manager's connection to a store.
type link struct {
	sharedstate.Store
	down func() bool
}

var errDown = errors.New("the API server is down")

func (l link) Load(ctx context.Context) ([]byte, string, error) {
	if l.down() {
		return nil, "", errDown
	}
	return l.Store.Load(ctx)
}

func (l link) Save(ctx context.Context, content []byte, version string) error {
	if l.down() {
		return errDown
	}
	return l.Store.Save(ctx, content, version)
}

// start runs a manager. kill stops it without a last write.
func start(t *testing.T, cfg Config, env Env, to *inbox) (m *Manager, kill func()) {
	ctx, cancel := context.WithCancel(t.Context())
	if env.Store != nil {
		env.Store = link{env.Store, func() bool { return ctx.Err() != nil }}
	}
	env.Delay, env.Notifiers = testDelay, []Notifier{to}
	m = New(cfg, env, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	var running sync.WaitGroup
	running.Go(func() { m.Run(ctx) })
	kill = func() { cancel(); running.Wait() }
	t.Cleanup(kill)
	return m, kill
}
