package kubectl

import (
	"testing"

	producer "github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

func TestSourceThatIsOffComesFirst(t *testing.T) {
	// Prometheus' protocol has only the texts of warnings, so this test takes them from their producer.
	covered := producer.Coverage{
		Expected: 3, Missing: []producer.Missing{{Node: "a", Outcome: producer.Timeout}},
		Uncollected: []producer.Absence{{Source: "cadvisor", Node: "b", To: 60, Why: "the source is off"}},
	}
	sentences := covered.Sentences()
	down, off := sentences[0], sentences[1]
	got := joinWarnings([]string{"PromQL warning: " + down, "PromQL warning: " + off})
	if want := off + "; " + down; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
