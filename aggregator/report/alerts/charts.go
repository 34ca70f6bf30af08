package alerts

import (
	_ "embed"
	"math"
	"strings"
	"sync"

	"github.com/prometheus/prometheus/promql/parser"
	"sigs.k8s.io/yaml"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/expression"
)

// ObjectPlaceholder stands for the label matchers of an alert's object in the query of a [Chart].
const ObjectPlaceholder = "$object"

// A Chart describes the series that explain the alerts of a rule.
type Chart struct {
	Title string `json:"title,omitempty"`
	// Query is PromQL. That of a built-in rule may contain [ObjectPlaceholder].
	Query string `json:"query"`
	// WorkloadLabels, if set, has the two labels by which [ObjectPlaceholder] selects the kind and the name of a workload.
	WorkloadLabels []string `json:"workloadLabels,omitempty"`
	// Unit is bytes, share, seconds or empty.
	Unit string `json:"unit,omitempty"`
	// Threshold is the value at which the rule's condition begins to hold, if there is one.
	Threshold *float64 `json:"threshold,omitempty"`
}

//go:embed charts.yaml
var chartsFile []byte

// builtinCharts returns the charts of the built-in alerts by name.
var builtinCharts = sync.OnceValue(func() (all map[string]Chart) {
	if err := yaml.UnmarshalStrict(chartsFile, &all); err != nil {
		panic(err) // The file is embedded, and tests parse it.
	}
	return all
})

// ChartOf returns the chart of an alerting rule from a file. For a rule that is not built in, it is the expression
// without a final comparison with a number, so that it also shows the time before the alert.
func ChartOf(file, name, expr string) Chart {
	if chart, ok := builtinCharts()[name]; ok && file == string(rule.FromBuiltin) {
		chart.Query = strings.TrimSpace(chart.Query)
		return chart
	}
	parsed, _ := expression.Parse(expr) // nil if it is invalid
	comparison, ok := parsed.(*parser.BinaryExpr)
	if !ok || !comparison.Op.IsComparisonOperator() || comparison.ReturnBool {
		return Chart{Query: expr}
	}
	number, ok := comparison.RHS.(*parser.NumberLiteral)
	if !ok || math.IsInf(number.Val, 0) || math.IsNaN(number.Val) {
		return Chart{Query: expr}
	}
	return Chart{Query: comparison.LHS.String(), Threshold: &number.Val}
}
