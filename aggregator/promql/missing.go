package promql

import (
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
)

// MissingMetrics returns the sorted metric names that an expression selects and Rollcall does not
// have. A metric counts as present even if its source is off. For a selector with a pattern that
// matches no name, the result has the matcher, such as __name__=~"etcd_.*".
func MissingMetrics(text string) ([]string, error) {
	expr, err := parser.NewParser(parser.Options{ExperimentalDurationExpr: true}).ParseExpr(text)
	if err != nil {
		return nil, Invalidf("invalid expression: %w", err)
	}
	known := Metadata()
	var missing []string
	eachSelector(expr, func(v *parser.VectorSelector) {
		for name := range known {
			if matches(v.LabelMatchers, nameLabel, name) {
				return
			}
		}
		for _, m := range v.LabelMatchers {
			switch {
			case m.Name != nameLabel:
			case m.Type == labels.MatchEqual:
				missing = append(missing, m.Value)
			default:
				missing = append(missing, m.String())
			}
		}
	})
	slices.Sort(missing)
	return slices.Compact(missing), nil
}
