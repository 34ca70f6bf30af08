package workload

import (
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog/podlogtest"
)

func TestPeakKeepsTheMemoryRequest(t *testing.T) {
	// Amounts are in MiB. Without a peak, the advice is 74.
	for name, tt := range map[string]struct {
		request, peak, want uint64
		note                string
	}{
		"far above the request":        {256, 4096, 256, "peaked at 4.0 GiB, so its memory request is not lowered. A peak so far above"},
		"just above the request":       {256, 300, 256, "is not lowered."},
		"below the request":            {4096, 300, 300, "is lowered only to that peak."},
		"a low peak":                   {256, 148, 74, ""},
		"a raise":                      {32, 4096, 74, "can exhaust the node"},
		"a low peak above the request": {100, 140, 100, "is not lowered."},
		"no request":                   {0, 4096, 74, "can exhaust the node"},
	} {
		t.Run(name, func(t *testing.T) {
			f := new(podlogtest.Fleet)
			p := f.Start(t0, "a-0", "StatefulSet/a", sized(100, float64(tt.request), 0))
			p.Uses(t, "app", t0, 61, 63)
			p.Uses(t, "app", t0+hour+60, 1, tt.peak)
			w := adviceFor(t, f, false).Workloads[0]
			if r := w.Containers[0].Recommended; r.Requests.Memory != tt.want*mebibyte || r.Limits.Memory != 0 {
				t.Errorf("got %+v, want a request of %d MiB and no limit", r, tt.want)
			}
			wantNote(t, w.Notes, tt.note)
		})
	}
}

func TestPeakOfAnEarlierImageCounts(t *testing.T) {
	f := new(podlogtest.Fleet)
	f.Start(t0, "a-0", "StatefulSet/a", sized(100, 256, 2000)).Uses(t, "app", t0, 1, 1000).Change(t0 + 60)
	f.Start(t0+60, "a-1", "StatefulSet/a", sized(100, 256, 2000), podlogtest.Image("app:2")).Uses(t, "app", t0+60, 61, 63)
	r := adviceFor(t, f, true).Workloads[0].Containers[0].Recommended
	if r.Requests.Memory != 256*mebibyte || r.Limits.Memory != 1250*mebibyte {
		t.Errorf("got %+v, want a request of 256 MiB and a limit of 1250 MiB", r)
	}
}

// wantNote checks that the notes contain a text or, if that is empty, that there are none.
func wantNote(t *testing.T, notes []string, want string) {
	t.Helper()
	got := strings.Join(notes, " ")
	if !strings.Contains(got, want) || (got == "") != (want == "") {
		t.Errorf("the notes are %q, want %q", got, want)
	}
}
