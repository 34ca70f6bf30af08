package kubectl

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

func TestFailOnUncheckedTypes(t *testing.T) {
	for _, c := range []struct {
		unchecked problems.Type
		least     problems.Severity
		fails     bool
	}{
		{problems.Alert, problems.Critical, true},
		{problems.NoReadyPod, problems.Critical, true},
		{problems.VolumeFull, problems.Critical, true},
		{problems.FailingRequests, problems.Critical, true},
		{problems.MemoryLeak, problems.Critical, false},
		{problems.MemoryLeak, problems.Warning, true},
		{problems.Throttled, problems.Warning, false},
	} {
		r := problemReport{Unchecked: []problems.Unchecked{{Types: []problems.Type{c.unchecked}}}, verdict: verdict{Complete: true}}
		if err := r.check(c.least); (err != nil) != c.fails {
			t.Errorf("--fail-on %s without %s returned %v", c.least, c.unchecked, err)
		}
	}
}
