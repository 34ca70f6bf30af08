package alert

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	prom "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

const (
	generatedMinutes = 40
	generatedMetric  = "kube_pod_container_status_restarts_total"
)

// generated holds random series with one sample a minute, and runs Prometheus' engine on them.
type generated struct {
	evaluatorFunc
	series []prom.Series
	// maxSteps makes longer range queries fail.
	maxSteps int
}

func generate() (*generated, []rule.Group) {
	random, g := rand.New(rand.NewPCG(1, 2)), &generated{maxSteps: 20}
	for i := range 4 {
		s := prom.Series{Metric: labels.FromStrings("__name__", generatedMetric, "pod", fmt.Sprint("p", i))}
		for n, v := 0, 0.0; n <= generatedMinutes; n++ {
			if random.IntN(2+i) == 0 {
				v = []float64{0, 1, 2, 3, math.Float64frombits(value.StaleNaN)}[random.IntN(5)]
			}
			s.Floats = append(s.Floats, prom.FPoint{T: minute(n).UnixMilli(), F: v})
		}
		g.series = append(g.series, s)
	}
	g.evaluatorFunc = func(q promql.Query) promql.BatchResult {
		r, err := execute(newEngine().NewInstantQuery(context.Background(), g.queryable(), nil, q.Text, q.Time))
		return promql.BatchResult{Result: r, Err: err}
	}

	// The windows do not end on a sample, where Prometheus 2 and 3 differ.
	var rules []rule.Rule
	for _, expr := range []string{"M > 1", "changes(M[150s]) > 0", "sum(M) > 5", `absent(M{pod="p0"})`, "M unless M offset 2m > 0"} {
		for _, seconds := range [][2]time.Duration{{0, 0}, {60, 120}, {150, 0}, {0, 90}} {
			wait, keep := seconds[0]*time.Second, seconds[1]*time.Second
			rules = append(rules, rule.Rule{
				Alert: fmt.Sprint("A", len(rules)), Expr: strings.ReplaceAll(expr, "M", generatedMetric), For: wait, KeepFiringFor: keep,
				Labels:      map[string]string{"severity": []string{"page", "{{if gt $value 2.0}}high{{else}}low{{end}}"}[len(rules)%2]},
				Annotations: map[string]string{"summary": "{{$labels.pod}} is at {{$value | humanize}}"},
			})
		}
	}
	return g, rulesOf(rules...).groups
}

func newEngine() *prom.Engine {
	return prom.NewEngine(prom.EngineOpts{MaxSamples: 1e6, Timeout: time.Minute})
}

func execute(q prom.Query, err error) (*promql.Result, error) {
	if err != nil {
		return nil, err
	}
	r := q.Exec(context.Background())
	return &promql.Result{Value: r.Value}, r.Err
}

func (g *generated) Range(ctx context.Context, text string, start, end time.Time, step time.Duration, _ promql.Options) (*promql.Result, error) {
	if int(end.Sub(start)/step) >= g.maxSteps {
		return nil, new(promql.TooManySamplesError)
	}
	return execute(newEngine().NewRangeQuery(ctx, g.queryable(), nil, text, start, end, step))
}

func (g *generated) queryable() storage.Queryable {
	return &storage.MockQueryable{MockQuerier: &storage.MockQuerier{
		SelectMockFunction: func(_ bool, _ *storage.SelectHints, ms ...*labels.Matcher) storage.SeriesSet {
			return &seriesSet{next: slices.DeleteFunc(slices.Clone(g.series), func(s prom.Series) bool { return !labels.Selector(ms).Matches(s.Metric) })}
		},
	}}
}

type seriesSet struct {
	at   prom.Series
	next []prom.Series
}

func (s *seriesSet) Next() bool {
	if len(s.next) == 0 {
		return false
	}
	s.at, s.next = s.next[0], s.next[1:]
	return true
}

func (s *seriesSet) At() storage.Series              { return prom.NewStorageSeries(s.at) }
func (*seriesSet) Err() error                        { return nil }
func (*seriesSet) Warnings() annotations.Annotations { return nil }

// observe returns a manager's alerts after each minute.
func observe(t *testing.T, g *generated, groups []rule.Group) (alerts [][]Alert) {
	synctest.Test(t, func(t *testing.T) {
		m, _ := start(t, Config{}, Env{Rules: &fixedRules{groups: groups}, Evaluator: g}, new(inbox))
		for n := range generatedMinutes + 1 {
			after(n)
			alerts = append(alerts, m.Alerts(nil))
		}
	})
	return alerts
}

// The manager's alerts at each evaluation are the expectations of a test that promtool runs.
func TestEqualToPrometheus(t *testing.T) {
	testenv.OptionalProgram(t, "promtool")
	promtool, err := exec.LookPath(cmp.Or(os.Getenv("ROLLCALL_PROMTOOL"), "promtool"))
	if err != nil {
		testenv.Missing(t, err)
	}
	type object = map[string]any
	g, groups := generate()
	var rules, input, firing, states []object
	for _, r := range groups[0].Rules {
		rules = append(rules, object{
			"alert": r.Alert, "expr": r.Expr, "for": r.For.String(), "keep_firing_for": r.KeepFiringFor.String(), "labels": r.Labels, "annotations": r.Annotations,
		})
	}
	for _, s := range g.series {
		var values []string
		for _, p := range s.Floats {
			values = append(values, strings.Replace(fmt.Sprint(p.F), "NaN", "stale", 1))
		}
		input = append(input, object{"series": s.Metric.String(), "values": strings.Join(values, " ")})
	}
	counts := map[string]int{}
	for n, alerts := range observe(t, g, groups) {
		at, samples, byName := fmt.Sprint(n, "m"), []object{}, map[string][]object{}
		for _, a := range alerts {
			samples = append(samples, object{"value": 1, "labels": labels.NewBuilder(a.Labels).Set("__name__", "ALERTS").Set("alertstate", string(a.State)).Labels().String()})
			if a.State == Firing {
				byName[a.Name()] = append(byName[a.Name()], object{"exp_labels": a.Labels, "exp_annotations": a.Annotations})
			}
			counts[fmt.Sprint(a.State, " kept=", !a.KeepFiringSince.IsZero())]++
		}
		states = append(states, object{"expr": "ALERTS", "eval_time": at, "exp_samples": samples})
		for _, r := range groups[0].Rules {
			firing = append(firing, object{"alertname": r.Alert, "eval_time": at, "exp_alerts": byName[r.Alert]})
		}
	}
	if t.Log(counts); len(counts) != 3 {
		t.Error("the series do not cause every state")
	}
	dir := t.TempDir()
	for name, content := range map[string]object{
		"rules.yaml": {"groups": []object{{"name": "g", "rules": rules}}},
		"test.yaml": {"rule_files": []string{"rules.yaml"}, "evaluation_interval": "1m", "tests": []object{
			{"interval": "1m", "input_series": input, "alert_rule_test": firing, "promql_expr_test": states},
		}},
	} {
		text, err := json.Marshal(content)
		if err := cmp.Or(err, os.WriteFile(filepath.Join(dir, name), text, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := exec.CommandContext(t.Context(), promtool, "test", "rules", filepath.Join(dir, "test.yaml")).CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%.3000s", err, out)
	}
}

func TestReplayEqualsManager(t *testing.T) {
	g, groups := generate()
	groups[0].Offset = time.Minute
	replayed, err := Replay(t.Context(), Config{}, g, groups, minute(0).Add(-time.Second), minute(generatedMinutes))
	if err != nil {
		t.Fatal(err)
	}
	for n, alerts := range observe(t, g, groups) {
		var got, want []string
		for _, a := range alerts {
			if a.State == Firing {
				want = append(want, fmt.Sprint(a.Labels, a.FiredAt))
			}
		}
		for _, r := range replayed {
			for _, a := range r.Alerts {
				for _, p := range a.Periods {
					if !p.From.After(minute(n)) && (p.To.IsZero() || p.To.After(minute(n))) {
						got = append(got, fmt.Sprint(a.Labels, p.From))
					}
				}
			}
		}
		if !slices.Equal(got, want) {
			t.Fatalf("minute %d: the replay has %q, and the manager %q", n, got, want)
		}
	}
}

func TestReplayReportsProblems(t *testing.T) {
	g, _ := generate()
	groups := rulesOf(rule.Rule{Alert: "A", Expr: "etcd_up"}, rule.Rule{Alert: "B", Expr: generatedMetric, Labels: map[string]string{"pod": "same"}}).groups
	got, err := Replay(t.Context(), Config{}, g, groups, minute(0), minute(9))
	if err != nil || got[0].Health != Unavailable || !slices.Equal(got[0].Missing, []string{"etcd_up"}) || !strings.Contains(got[1].Error, "same labelset") {
		t.Errorf("got %+v, %v", got, err)
	}
	if _, err := Replay(t.Context(), Config{}, g, groups, minute(0), minute(20_000)); err == nil || !strings.Contains(err.Error(), "shorter period") {
		t.Errorf("two weeks: %v", err)
	}
}
