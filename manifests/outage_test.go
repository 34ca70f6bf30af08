package manifests

import "testing"

// Without tolerations of its own, the aggregator of a dead node would be replaced only after 300 s.
// TestChartIsBase_Slow extends this to the base.
func TestAggregatorLeavesADeadNode_Slow(t *testing.T) {
	t.Parallel()
	const maxSeconds = 15
	tolerations, _ := field(rendered(t, "")[aggregators], "spec", "template", "spec", "tolerations").([]any)
	seconds := map[any]any{}
	for _, toleration := range tolerations {
		if field(toleration, "effect") == "NoExecute" {
			seconds[field(toleration, "key")] = field(toleration, "tolerationSeconds")
		}
	}
	for _, taint := range []string{"node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"} {
		if got, ok := seconds[taint].(float64); !ok || got > maxSeconds {
			t.Errorf("aggregators tolerate %s for %v s, want at most %d", taint, seconds[taint], maxSeconds)
		}
	}
}
