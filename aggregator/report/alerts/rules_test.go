package alerts

import (
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
)

func TestReplacedRuleIsHealthy(t *testing.T) {
	twins := []string{"KubeJobFailed"}
	got := newRule(alert.RuleStatus{Health: alert.Replaced, ReplacedBy: twins})
	if got.Health != alert.OK || !slices.Equal(got.ReplacedBy, twins) {
		t.Errorf("got %+v", got)
	}
}
