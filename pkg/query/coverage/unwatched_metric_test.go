package coverage

import "testing"

func TestUnwatchedTextOfMetric(t *testing.T) {
	c := Coverage{Unwatched: []Absence{{Kind: "ALERTS", To: 60, Why: WhyOnlyInMemory}}}
	want := "the history is incomplete: metric ALERTS from 1970-01-01T00:00:00Z to 1970-01-01T00:01:00Z: " + WhyOnlyInMemory
	if got := c.UnwatchedText(); got != want {
		t.Errorf("UnwatchedText() = %q, want %q", got, want)
	}
}
