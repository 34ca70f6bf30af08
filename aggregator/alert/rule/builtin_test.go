package rule_test

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	engine "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/template"
	"go.yaml.in/yaml/v3"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

// lastMinute is the end of a scenario.
const lastMinute = 180

func minute(n int) time.Time { return time.Unix(60000+60*int64(n), 0) }

// written returns a storage with the series of a scenario.
func written(t *testing.T, text string) storage.Queryable {
	text = strings.NewReplacer(
		"$c", `namespace="shop", pod="web", uid="1", container="app"`, "$p", `namespace="shop", pod="web", uid="1"`,
		"$v", `namespace="shop", persistentvolumeclaim="data", node="n1"`, "$fs", `node="n1", mountpoint="/", fstype="ext4"`,
		"$d", `namespace="shop", deployment="web"`, "$h", `namespace="shop", horizontalpodautoscaler="web"`,
	).Replace(text)
	var all []engine.Series
	for line := range strings.Lines(text) {
		metric, values, err := parser.NewParser(parser.Options{}).ParseSeriesDesc(strings.TrimSpace(line))
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		s := engine.Series{Metric: metric}
		if strings.HasPrefix(line, "kube_") && !values[0].Omitted {
			s.Floats = []engine.FPoint{{T: minute(-2).UnixMilli(), F: values[0].Value}, {T: minute(-1).UnixMilli(), F: values[0].Value}}
		}
		for i, v := range values {
			if !v.Omitted {
				s.Floats = append(s.Floats, engine.FPoint{T: minute(i).UnixMilli(), F: v.Value})
			}
		}
		all = append(all, s)
	}
	return &storage.MockQueryable{MockQuerier: &storage.MockQuerier{
		SelectMockFunction: func(_ bool, _ *storage.SelectHints, ms ...*labels.Matcher) storage.SeriesSet {
			return &seriesSet{SeriesSet: storage.EmptySeriesSet(), rest: slices.DeleteFunc(slices.Clone(all), func(s engine.Series) bool {
				return slices.ContainsFunc(ms, func(m *labels.Matcher) bool { return !m.Matches(s.Metric.Get(m.Name)) })
			})}
		},
	}}
}

type seriesSet struct {
	storage.SeriesSet
	current engine.Series
	rest    []engine.Series
}

func (s *seriesSet) Next() bool {
	if len(s.rest) == 0 {
		return false
	}
	s.current, s.rest = s.rest[0], s.rest[1:]
	return true
}

func (s *seriesSet) At() storage.Series { return engine.NewStorageSeries(s.current) }

// firing returns the periods in which a series of a rule's result fires, as in Prometheus. An open one ends in "-".
func firing(r rule.Rule, points []engine.FPoint, step time.Duration) (periods []string) {
	var active, absent time.Time
	fires := false
	for m := 0; m <= lastMinute; m += int(step.Minutes()) {
		now := minute(m)
		if len(points) > 0 && points[0].T == now.UnixMilli() {
			if points, absent = points[1:], (time.Time{}); active.IsZero() {
				active = now
			}
			if !fires && now.Sub(active) >= r.For {
				fires, periods = true, append(periods, fmt.Sprint(m, "-"))
			}
			continue
		}
		if absent.IsZero() {
			absent = now
		}
		if fires && now.Sub(absent) >= r.KeepFiringFor {
			fires = false
			periods[len(periods)-1] += fmt.Sprint(m)
		}
		if !fires {
			active = time.Time{}
		}
	}
	return periods
}

func expand(t *testing.T, text, externalURL string, metric labels.Labels, value float64) string {
	t.Helper()
	const variables = "{{$labels := .Labels}}{{$externalURL := .ExternalURL}}{{$value := .Value}}"
	data := template.AlertTemplateData(metric.Map(), nil, externalURL, engine.Sample{F: value})
	got, err := template.NewTemplateExpander(context.Background(), variables+text, "test", data, model.TimeFromUnix(60000), nil, &url.URL{}, []string{"missingkey=error"}).Expand()
	if err != nil {
		t.Error(err)
	}
	return got
}

func TestBuiltinScenarios(t *testing.T) {
	var scenarios []struct {
		Name, Series string
		Fires        []string
	}
	content, err := os.ReadFile("testdata/scenarios.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal(content, &scenarios); err != nil {
		t.Fatal(err)
	}
	evaluator := engine.NewEngine(engine.EngineOpts{MaxSamples: 1e6, Timeout: time.Minute, LookbackDelta: time.Minute})
	groups, covered := rule.Builtin(), map[string]bool{}
	for _, s := range scenarios {
		for _, f := range s.Fires {
			name, _, _ := strings.Cut(f, "{")
			covered[name] = true
		}
		t.Run(s.Name, func(t *testing.T) {
			series := written(t, s.Series)
			var got []string
			for _, g := range groups {
				step := max(g.Interval, time.Minute)
				for _, r := range g.Rules {
					q, err := evaluator.NewRangeQuery(t.Context(), series, nil, r.Expr, minute(0), minute(lastMinute), step)
					if err != nil {
						t.Fatalf("%s: %v", r.Alert, err)
					}
					result, err := q.Exec(t.Context()).Matrix()
					if err != nil {
						t.Fatalf("%s: %v", r.Alert, err)
					}
					for _, found := range result {
						for _, p := range firing(r, found.Floats, step) {
							got = append(got, fmt.Sprint(r.Alert, found.Metric, " ", p))
						}
						for _, text := range r.Annotations {
							expand(t, text, "http://rollcall.example", found.Metric, found.Floats[0].F)
						}
					}
					q.Close()
				}
			}
			want := append(s.Fires, rule.Watchdog+"{} 0-")
			slices.Sort(want)
			if slices.Sort(got); !slices.Equal(got, want) {
				t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
			}
		})
	}
	for _, g := range groups {
		for _, r := range g.Rules {
			if !covered[r.Alert] && r.Alert != rule.Watchdog {
				t.Errorf("%s fires in no scenario", r.Alert)
			}
		}
	}
}

func TestBuiltinAlertsAreComplete(t *testing.T) {
	for _, g := range rule.Builtin() {
		for _, r := range g.Rules {
			if severity := r.Labels["severity"]; !slices.Contains([]string{"critical", "warning", "info"}, severity) && (r.Alert != rule.Watchdog || severity != "none") {
				t.Errorf("%s has the severity %q", r.Alert, severity)
			}
			for _, name := range []string{"summary", "description", "action"} {
				if !strings.HasSuffix(r.Annotations[name], ".") {
					t.Errorf("the %s of %s is not a sentence", name, r.Alert)
				}
			}
		}
	}
}

func TestNodeNotReadyHasTheTaintsOfTheProblem(t *testing.T) {
	var keys []string
	for _, g := range rule.Builtin() {
		for _, r := range g.Rules {
			for _, matcher := range regexp.MustCompile(`kube_node_spec_taint\{key=~"(.+)"\}`).FindAllStringSubmatch(r.Expr, -1) {
				keys = append(keys, strings.Split(matcher[1], "|")...)
			}
		}
	}
	if want := problems.RemovalTaints(); !slices.Equal(keys, want) {
		t.Errorf("the rule has the taints %q, want %q", keys, want)
	}
}

func TestBuiltinLink(t *testing.T) {
	link, pod := rule.Builtin()[0].Rules[0].Annotations["link"], labels.FromStrings("namespace", "shop", "pod", "web")
	for externalURL, want := range map[string]string{
		"":                           "",
		"https://example.org/usage":  "https://example.org/usage/#/pod/shop/web?start=56400&end=60000&alert=ContainerCrashLooping",
		"https://example.org/usage/": "https://example.org/usage/#/pod/shop/web?start=56400&end=60000&alert=ContainerCrashLooping",
	} {
		if got := expand(t, link, externalURL, pod, 1); got != want {
			t.Errorf("with %q, the link is %q, want %q", externalURL, got, want)
		}
	}
}

func TestReferenceAlerts(t *testing.T) {
	var table, details strings.Builder
	duration := func(d time.Duration) string {
		if d == 0 {
			return ""
		}
		return model.Duration(d).String()
	}
	for _, g := range slices.Concat(rule.Builtin(), rule.BuiltinOfScraping()) {
		fmt.Fprintf(&details, "\n## Group %s\n", g.Name)
		if g.Name == rule.BuiltinOfScraping()[0].Name {
			details.WriteString("\nThis group exists only while aggregators run with `--scrape`.\n")
		}
		if g.Interval > 0 {
			fmt.Fprintf(&details, "\nThis group is evaluated every %s.\n", duration(g.Interval))
		}
		for _, r := range g.Rules {
			table.WriteString(golden.Row(fmt.Sprintf("[%s](#%s)", r.Alert, strings.ToLower(r.Alert)), r.Labels["severity"], duration(r.For), duration(r.KeepFiringFor), r.Annotations["summary"]))
			fmt.Fprintf(&details, "\n### %s\n\n%s\n\n```promql\n%s\n```\n", r.Alert, r.Annotations["action"], r.Expr)
		}
	}
	golden.Reference(t, "alerts.md", `# Built-in alerts

An alert fires once its condition has held for the time under "for". It ends once the condition has been false for the time
under "kept". Each has the annotations `+"`summary`, `description`, `action` and, with `--external-url`, a `link`"+` to the page.

To change an alert, name it in `+"`--alert-disable`"+`, and copy its expression into a rule file. The copy lacks what
[only built-in alerts do](alerting.md#exceptions-of-built-in-alerts).

`+golden.Header("alert", "severity", "for", "kept", "meaning")+table.String()+twinsSection()+details.String())
}

func twinsSection() string {
	var section strings.Builder
	section.WriteString("\n## Twins\n\nThese alerts report the same faults. You can [choose which are evaluated](../alerts.md#twins).\n")
	section.WriteString("A built-in alert in two rows is replaced by the twin in the first.\n\n")
	section.WriteString(golden.Header("kube-prometheus-stack", "built-in"))
	for _, twin := range rule.Twins() {
		section.WriteString(golden.Row(twin.Stack, strings.Join(twin.Builtin, ", ")))
	}
	return section.String()
}
