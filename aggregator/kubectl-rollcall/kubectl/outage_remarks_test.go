package kubectl

import (
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	covered "github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

func TestOutageIsOnePlainLine(t *testing.T) {
	const start = "The API server was down or could not be read from 1970-01-01 01:00:02 to 1970-01-01 01:10:00, so the states of that time are the last known"
	failed := []covered.Absence{
		{Kind: "Job", From: 3600, To: 4190, Why: covered.WhyWatchFailed},
		{Kind: "Pod", From: 3602, To: 4200, Why: covered.WhyWatchFailed},
	}
	refused := func(from, to int64) []covered.Absence {
		return []covered.Absence{{Source: "cadvisor", Node: "a", From: from, To: to, Why: "it failed", Err: "401"}}
	}
	for name, tt := range map[string]struct {
		uncollected []covered.Absence
		want        string
	}{
		"alone":                         {nil, start + "."},
		"with a kubelet's refusal":      {refused(3700, 4230), start + ", and some metrics are missing."},
		"with a refusal that continues": {refused(3700, 7200), start + ".\nA source is missing"},
		"with a failed scrape":          {[]covered.Absence{{Source: "scrape", From: 3700, To: 3800, Why: "it failed"}}, start + ".\nA source is missing"},
		"with an earlier refusal":       {refused(3500, 3590), start + ".\nA source is missing"},
	} {
		c := coverage{history: client.Coverage{Unwatched: failed, Uncollected: tt.uncollected}}
		got, _, _ := strings.Cut(strings.Join(c.remarks(time.UTC), "\n"), ": ")
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestFailingWatchOfOneKindIsNoOutage(t *testing.T) {
	c := coverage{history: client.Coverage{Unwatched: []covered.Absence{{Kind: "Job", From: 3600, To: 4190, Why: covered.WhyWatchFailed}}}}
	if got := c.remarks(time.UTC); len(got) != 1 || !strings.Contains(got[0], "Job") {
		t.Errorf("got %q, want one remark that names the kind", got)
	}
}

func TestOutageOfThePresentHasNoEnd(t *testing.T) {
	c := coverage{history: client.Coverage{Unwatched: []covered.Absence{{Kind: "Pod", From: 3600, To: 3601, Why: covered.WhyWatchFailed}}}}
	const want = "The API server was down or could not be read at 1970-01-01 01:00:00, so the states of that time are the last known."
	if got := strings.Join(c.remarks(time.UTC), "\n"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
