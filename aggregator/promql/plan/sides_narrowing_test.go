package plan

import (
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
)

func TestStatesAreNarrowedToThousandsOfPods(t *testing.T) {
	var crashing promql.Vector
	for i := range 3000 {
		crashing = append(crashing, promql.Sample{Metric: labels.FromStrings("pod", fmt.Sprintf("checkout-5dc9c6f44c-%05d", i))})
	}
	for text, want := range map[string]bool{"kube_pod_container_state_started < 900": true, "container_memory_rss": false} {
		got, err := (&Side{Text: text}).Narrowed(expression.NewParser(), crashing)
		if err == nil {
			_, err = expression.Parse(got)
		}
		if err != nil || strings.Contains(got, "checkout") != want {
			t.Errorf("%s: got %.80s, %v; want it narrowed: %t", text, got, err, want)
		}
	}
}
