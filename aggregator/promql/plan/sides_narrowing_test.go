package plan

import (
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

func TestStatesAreNarrowedToThousandsOfPods(t *testing.T) {
	var crashing promql.Vector
	for i := range 10_000 {
		crashing = append(crashing, promql.Sample{Metric: labels.FromStrings("pod", fmt.Sprintf("checkout-5dc9c6f44c-%05d", i))})
	}
	for text, want := range map[string]bool{"kube_pod_container_state_started < 900": true, "container_memory_rss": false} {
		parts, err := (&Side{Text: text}).Narrowed(expression.NewParser(), crashing)
		if err != nil {
			t.Fatal(err)
		}
		total := 0
		for _, part := range parts {
			expr, err := expression.Parse(part.Text)
			if err != nil || strings.Contains(part.Text, "checkout") != want {
				t.Fatalf("%s: got %.80s, %v; want it narrowed: %t", text, part.Text, err, want)
			}
			ofPods := model.Matchers(parser.ExtractSelectors(expr)[0]).Only(model.PodLabel)
			for _, s := range crashing {
				if part.Has(s.Metric) && ofPods.MatchSeries(s.Metric) {
					total++
				}
			}
		}
		if total != len(crashing) {
			t.Errorf("%s: its %d parts have %d of %d pods", text, len(parts), total, len(crashing))
		}
	}
}
