package kubectl

import (
	"strings"
	"testing"
)

func TestDateStatesItsPeriod(t *testing.T) {
	server := aggregator(t)
	for _, test := range []struct{ command, at, want string }{
		{"top nodes", "today", `between 2026-11-20 23:00:00 and 2026-11-21 00:00:00. For the whole day, use --at "2026-11-21 00:00 to 24:00".`},
		{"events", "Nov 21", "between 2026-11-20 23:00:00 and 2026-11-21 00:15:00."},
		{"volumes", "today", "--at today is the start of that day, 2026-11-21 00:00:00."},
		{"top nodes", "2026-11-21 00:00 to 24:00", "(0)"},
		{"top nodes", "0312", "error: --at 0312 is too small for Unix seconds"},
	} {
		got := call(t.Context(), false, append(strings.Fields(test.command), "--at", test.at, "--server", server)...)
		if !strings.Contains(got, test.want) {
			t.Errorf("%s --at %s: got %s\nwant %s", test.command, test.at, got, test.want)
		}
	}
}
