package problems

import (
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestEmptyListIsNotNull(t *testing.T) {
	if Find(&Facts{Now: now, Running: new(RunningFindings)}, 10).Problems == nil {
		t.Error("clients would get null instead of []")
	}
}

func TestFailureOfTheControlPlane(t *testing.T) {
	stalled := []Problem{{Type: SchedulerStalled, Severity: Critical, Detail: "It does not act."}}
	// want has each entry as its type, its alerts, and the first word of its text.
	for name, tt := range map[string]struct {
		findings RunningFindings
		want     []string
	}{
		"it comes first, and explains a pod": {RunningFindings{Problems: stalled}, []string{"scheduler_stalled SchedulerStalled It", "crash_loop  Container"}},
		"it cannot be checked": {
			RunningFindings{Problems: stalled, Outdated: map[Type]string{SchedulerStalled: WhyUnreachable}},
			[]string{"scheduler_stalled SchedulerStalled Held:", "crash_loop  Container"},
		},
		"its evidence is gone": {
			RunningFindings{Undecided: map[Identity]bool{{Type: SchedulerStalled}: true}},
			[]string{"scheduler_stalled SchedulerStalled Held:", "crash_loop  Container", "pending  The"},
		},
		"it has ended": {RunningFindings{}, []string{"crash_loop  Container", "pending  The"}},
	} {
		f := &Facts{Now: now, Pods: map[Name]*state.Object{}, Running: &tt.findings}
		f.Alerts = []Firing{{Name: "SchedulerStalled", Critical: true, Builtin: true}}
		f.pod("a", status{Name: "app", Waiting: "CrashLoopBackOff", Restarts: 3})
		f.Pods[Name{"shop", "b"}] = &state.Object{Created: now - 900, Pod: &state.Pod{Phase: "Pending", Spec: new(state.PodSpec)}}
		var got []string
		for _, p := range Find(f, 10).Problems {
			got = append(got, string(p.Type)+" "+strings.Join(p.Alerts, ",")+" "+strings.Fields(p.Detail)[0])
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
