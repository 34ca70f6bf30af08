package fleet

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

func TestOutcomeHasTheDisabledSourcesOfAllParts(t *testing.T) {
	disabled := map[string]map[labelled.Source]period.Set{"node-1": {labelled.Scrape: {{From: 1, To: 2}}}}
	got := outcomeOf([]*seriesOperation{{}, {ofShare: true, outcome: eval.Outcome{Disabled: disabled}}})
	if len(got.Disabled["node-1"]) != 1 {
		t.Errorf("the disabled sources are %v, want %v", got.Disabled, disabled)
	}
}
