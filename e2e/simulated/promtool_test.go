package simulated

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	prommodel "github.com/prometheus/common/model"
)

// inputStep is the distance of the samples that promtool gets, in seconds.
const inputStep = 15

// A promtoolTest lets Prometheus evaluate rules, and confirm Rollcall's results. Its time 0 is the fleet's epoch.
type promtoolTest struct {
	// interval applies to all groups, because promtool ignores their own.
	interval prommodel.Duration
	groups   []ruleGroup

	InputInterval string          `json:"interval"`
	Input         []promtoolInput `json:"input_series"`
	Queries       []promtoolQuery `json:"promql_expr_test"`
}

type promtoolInput struct {
	Series string `json:"series"`
	Values string `json:"values"`
}

type promtoolQuery struct {
	Expr    string           `json:"expr"`
	At      string           `json:"eval_time"`
	Samples []promtoolSample `json:"exp_samples"`
}

type promtoolSample struct {
	Labels string  `json:"labels"`
	Value  float64 `json:"value"`
}

// addRules gives the same rules to the fleet and to Prometheus. There, those of a team set its namespace.
func (p *promtoolTest) addRules(f *fleet, namespace string, groups []ruleGroup) {
	for _, g := range groups {
		g.Interval = p.interval
		f.addRules(namespace, g)
		if namespace != trustedNamespace {
			own := map[string]string{"namespace": namespace}
			maps.Copy(own, g.Labels)
			g.Labels = own
		}
		p.groups = append(p.groups, g)
	}
}

// setInput sets the samples, which must lie at multiples of [inputStep].
func (p *promtoolTest) setInput(all prommodel.Matrix, epoch int64) {
	p.InputInterval = fmt.Sprint(inputStep, "s")
	for _, s := range all {
		var values []string
		for _, sample := range s.Values {
			skipped := int(sample.Timestamp.Unix()-epoch)/inputStep - len(values)
			values = append(values, slices.Repeat([]string{"_"}, skipped)...)
			values = append(values, sample.Value.String())
		}
		p.Input = append(p.Input, promtoolInput{s.Metric.String(), strings.Join(values, " ")})
	}
}

// expect adds a result that Prometheus must have.
func (p *promtoolTest) expect(query string, second int64, result prommodel.Vector) {
	q := promtoolQuery{Expr: query, At: fmt.Sprint(second, "s")}
	for _, s := range result {
		q.Samples = append(q.Samples, promtoolSample{s.Metric.String(), float64(s.Value)})
	}
	p.Queries = append(p.Queries, q)
}

func (p *promtoolTest) run(t *testing.T, promtool string) {
	t.Helper()
	test := struct {
		Files    []string           `json:"rule_files"`
		Interval prommodel.Duration `json:"evaluation_interval"`
		Order    []string           `json:"group_eval_order"`
		Tests    []*promtoolTest    `json:"tests"`
	}{Files: []string{"rules.yaml"}, Interval: p.interval, Tests: []*promtoolTest{p}}
	for _, g := range p.groups {
		test.Order = append(test.Order, g.Name)
	}
	dir := t.TempDir()
	writeJSON(t, filepath.Join(dir, "rules.yaml"), map[string][]ruleGroup{"groups": p.groups})
	writeJSON(t, filepath.Join(dir, "test.yaml"), test)
	out, err := exec.CommandContext(t.Context(), promtool, "test", "rules", filepath.Join(dir, "test.yaml")).CombinedOutput()
	if err != nil {
		t.Errorf("promtool: %v; \"exp\" is Rollcall's result\n%.4000s", err, out)
	}
	samples := 0
	for _, q := range p.Queries {
		samples += len(q.Samples)
	}
	t.Logf("compared %d results with %d samples at an interval of %v", len(p.Queries), samples, p.interval)
	if samples < len(p.Queries)/2 {
		t.Error("too many results are empty")
	}
}

func writeJSON[T any](t *testing.T, path string, content T) {
	t.Helper()
	text, err := json.Marshal(content)
	if err := cmp.Or(err, os.WriteFile(path, text, 0o600)); err != nil {
		t.Fatal(err)
	}
}
