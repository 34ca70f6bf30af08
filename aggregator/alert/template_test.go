package alert

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/template"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

var testSample = prom.Sample{F: 1.5, Metric: labels.FromStrings("node", "a:1", "pod", "p")}

func queryTwice(context.Context, string) (prom.Vector, error) {
	return prom.Vector{testSample, testSample}, nil
}

func newExpander(ctx context.Context, confined bool) *expander {
	return &expander{ctx: ctx, cfg: &Config{}, tracker: &tracker{group: &rule.Group{}, confined: confined}, at: time.Unix(0, 0), run: queryTwice}
}

// unmetered returns the result of Prometheus' own expander.
func unmetered(ctx context.Context, text string) (string, error) {
	query := func(ctx context.Context, q string, _ time.Time) (prom.Vector, error) { return queryTwice(ctx, q) }
	data := template.AlertTemplateData(testSample.Metric.Map(), nil, "", testSample)
	return template.NewTemplateExpander(ctx, fmt.Sprintf(variables, 0)+text, "test", data, 0, query, &url.URL{}, nil).Expand()
}

var ordinaryTemplates = []string{
	`a { {{- $labels.pod -}} } "b" \n` + "\n\xff{{/* comment */}}",
	`{{$labels.absent}}|{{.Labels}}|{{index $labels "absent"}}|{{$externalLabels.absent}}`,
	`{{$a := 1}}{{$a = printf "%05.1f %*d %[1]v" $value 3 $a}}{{$a}}`,
	`{{if gt $value 2.0}}a{{else if and (lt $value 2.0) (not false)}}b{{else}}c{{end}}`,
	`{{with $x := $labels.absent}}a{{else with $labels.pod}}{{.}}{{end}}`,
	`{{range $i, $s := query "up"}}{{if $i}}{{break}}{{end}}{{$s.Labels.pod}}{{continue}}x{{else}}none{{end}}`,
	`{{range 3}}{{.}}{{end}}{{(query "up" | first).Labels.node | stripPort}} {{query "up" | first | value}}`,
	`{{define "t"}}{{.arg0}}-{{.arg1}}{{end}}{{template "t" (args 1 "b")}}{{block "u" .}}{{.Value}}{{end}}`,
	`{{((now | toTime).Add (toDuration -3600)).Unix}} {{toTime 0}} {{toDuration 90}} {{$value | humanize}}`,
	"{{reReplaceAll `(.*):\\d+` \"$1\" $labels.node}} {{match \"^a\" $labels.node}} {{'a'}} {{1e3}} {{or 0 \"\" `x`}}",
	`{{printf "mem{pod=%q}%%20%%3E%%20200000" $labels.pod}}`,
	`{{printf "%.1024s %.1f%% > 1000" $labels.pod $value}}`,
	`{{html "<"}}{{js "'"}}{{urlquery "a b"}}{{print 1 2}}{{println "a"}}{{safeHtml "<b>"}}{{slice "abc" 1}}`,
}

func TestMeteredTemplatesAreEquivalent(t *testing.T) {
	for _, text := range ordinaryTemplates {
		want, err := unmetered(t.Context(), text)
		if err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if got := newExpander(t.Context(), false).expand(text, testSample, time.Unix(0, 0)); got != want {
			t.Errorf("%s = %q, want %q", text, got, want)
		}
	}
}

// The keys would take gigabytes or hours without limits. The values are a part of the result.
var explosiveTemplates = map[string]string{
	`{{range 1000000000000}}{{end}}`:                                             "commands",
	`{{define "a"}}{{template "a"}}{{end}}{{template "a"}}`:                      "levels deep",
	`{{$a := "x"}}{{range 99}}{{$a = print $a $a}}{{end}}`:                       "longer than",
	`{{$a := args 1}}{{range 99}}{{$a = args $a $a}}{{end}}`:                     "longer than",
	`{{$a := printf "%999d" 1}}{{range 9999}}{{$a}}{{end}}`:                      "    1",
	`{{$a := "1"}}{{range 99}}{{$a = (toTime 1007e6).Format $a}}{{end}}`:         "longer than",
	`{{$a := printf "%999d" 1}}{{$a = print $a $a $a}}{{reReplaceAll "" $a $a}}`: "could be longer",
	`{{printf "` + strings.Repeat("%999[1]v", 400) + `" .Labels}}`:               "could be longer",
	`{{printf "%*d" 9999999 1}}`:                                                 "could be longer",
	`{{printf "%1%%9999999[1]d" 1}}`:                                             "could be longer",
	`{{printf "%1!%9999999[1]d" 1}}`:                                             "could be longer",
	`{{printf "%é%-+ 09999999.9[1]f" 1.0}}`:                                      "could be longer",
	`{{printf "%[a]%%9999999[1]d" 1}}`:                                           "could be longer",
	`{{printf "%5 %9999999[1]d" 1}}`:                                             "could be longer",
	`{{define "a"}}` + strings.Repeat(`{{$a := print .}}`, 300) + `{{template "a" .}}{{end}}{{template "a" printf "%65000s" ""}}`: "MiB of text",
	`{{with printf "%65000s" ""}}{{printf "%%"` + strings.Repeat(" .", 1000) + `}}{{end}}`:                                        "could be longer",
	`{{template "__alert_" .}}`:                                                      "levels deep",
	`{{$a := query "up"}}{{range 20}}{{$a = args $a $a}}{{end}}`:                     "could be longer",
	`{{match "` + strings.Repeat(`\\S`, 1000) + `" "a"}}`:                            "character classes",
	`{{match "` + strings.Repeat("a{1000}", 20) + `" "a"}}`:                          "repetitions",
	`{{$a := printf "%999d" 1}}{{reReplaceAll "( {500}.*x)| " "" (print $a $a $a)}}`: "matches",
}

// maxTestAllocation is far above what any template within the limits holds, and includes its garbage.
const maxTestAllocation = 256 << 20

func TestTemplatesAreLimited(t *testing.T) {
	for text, want := range explosiveTemplates {
		got := newExpander(t.Context(), false).expand(text, testSample, time.Unix(0, 0))
		if !strings.Contains(got, want) || len(got) > 2*maxText {
			t.Errorf("%.80s gives %d bytes: %.300q; want %q", text, len(got), got, want)
		}
	}
}

func TestTemplateStopsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	x := newExpander(ctx, false)
	x.run = func(context.Context, string) (prom.Vector, error) {
		cancel(errExpandTime)
		return nil, nil
	}
	if _, err := x.execute(`{{query "up"}}{{range 9}}{{end}}`, testSample, time.Unix(0, 0)); !errors.Is(err, errExpandTime) {
		t.Errorf("error %v, want %v", err, errExpandTime)
	}
}

// Prometheus' labels panic at a value of 16 MiB, which this rule would reach with 100 labels.
func TestLongLabelFailsItsRule(t *testing.T) {
	b := labels.NewBuilder(labels.EmptyLabels())
	for i := range 100 {
		b.Set(fmt.Sprint("l", i), "x")
	}
	x := newExpander(t.Context(), true)
	x.tracker.rule.Labels = map[string]string{
		"text": `{{$a := printf "%999s%999s%999s%999s" "" "" "" ""}}{{range .Labels}}` + strings.Repeat("{{$a}}", 60) + "{{end}}",
	}
	if _, err := x.labels(prom.Sample{Metric: b.Labels()}); !errors.Is(err, errLongLabels) {
		t.Errorf("error %v, want %v", err, errLongLabels)
	}
}

// FuzzTemplate runs the templates that a namespace may have, and limits their memory.
func FuzzTemplate(f *testing.F) {
	for _, text := range ordinaryTemplates {
		f.Add(text)
	}
	for text := range explosiveTemplates {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if checkTemplate(text) != nil {
			return
		}
		var got string
		var err error
		allocated := testenv.Allocated(func() { got, err = newExpander(t.Context(), true).execute(text, testSample, time.Unix(0, 0)) })
		if allocated > maxTestAllocation || len(got) > 3*maxText {
			t.Fatalf("%d bytes of output, %d MiB allocated", len(got), allocated>>20)
		}
		if err != nil || len(got) > maxText || strings.Contains(text, "query") || strings.Contains(text, "%") {
			return // The result is cut, or may contain addresses.
		}
		if want, err := unmetered(t.Context(), text); err == nil && got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestBuiltinDescriptions(t *testing.T) {
	descriptions := map[string]string{}
	for _, g := range append(rule.Builtin(), rule.BuiltinOfScraping()...) {
		for _, r := range g.Rules {
			descriptions[r.Alert] = r.Annotations["description"]
		}
	}
	object := labels.FromStrings("namespace", "shop", "deployment", "web", "persistentvolumeclaim", "data", "job", "web")
	for _, tt := range []struct {
		alert  string
		value  float64
		prefix string
	}{
		{"DeploymentReplicasMissing", 0, "Deployment shop/web has no available pod."},
		{"DeploymentReplicasMissing", 2.0 / 3, "Deployment shop/web has only 67% of its pods available."},
		{"VolumeAlmostFull", 0.04005, "Volume shop/data has 4% of its space left."},
		{"VolumeAlmostFull", 0.00312, "Volume shop/data has 0.3% of its space left."},
		{"ScrapeTargetDown", 1, "Rollcall cannot scrape 1 target of the job web in shop."},
		{"ScrapeTargetDown", 2, "Rollcall cannot scrape 2 targets of the job web in shop."},
	} {
		got := newExpander(t.Context(), false).expand(descriptions[tt.alert], prom.Sample{F: tt.value, Metric: object}, time.Unix(0, 0))
		if !strings.HasPrefix(got, tt.prefix) {
			t.Errorf("got %q, want %q", got, tt.prefix)
		}
	}
}
