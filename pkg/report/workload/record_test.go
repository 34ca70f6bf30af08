package workload

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestReadRecordRejects(t *testing.T) {
	for _, text := range []string{
		``, `{}`, `{"spec":{},"containers":[null]}`, `{"spec":{},"pods":-1}`, `{"spec":{},"containers":[{"use":"AAAA"}]}`, `{"spec":{},"unseen":{"suffix":"none"}}`,
	} {
		if _, err := ReadRecord([]byte(text)); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}

func TestOperationsRejectParameters(t *testing.T) {
	if err := (&Usage{Period: period.Period{From: -1 << 62, To: 1 << 62}}).Run(&state.Source{}, &state.Filter{}, nil); err == nil {
		t.Error("a period that overflows is accepted")
	}
	for _, operator := range []Operator{Greater, "like"} {
		if err := (&Selection{Labels: []Requirement{{Label: "app", Operator: operator}}}).Run(&state.Source{}, nil); err == nil {
			t.Errorf("%q without a value is accepted", operator)
		}
	}
}
