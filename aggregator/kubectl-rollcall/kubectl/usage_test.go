package kubectl

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"
)

func sorted(m map[string]string) []string { return slices.Sorted(maps.Keys(m)) }

func TestSummarize(t *testing.T) {
	begin := time.Unix(0, 0)
	past := series{}
	for i := range int64(100) {
		past[i] = i + 1
	}
	u := summarize(series{98: 7, 99: 8}, past, nil, series{50: 200}, begin, begin.Add(100*time.Second), 4)
	if *u.Now != 8 || *u.Mean != 51 || *u.P95 != 95 || *u.Highest != 200 || u.graph != "▂▄▆█" {
		t.Errorf("now %d, mean %d, p95 %d, highest %d, graph %s", *u.Now, *u.Mean, *u.P95, *u.Highest, u.graph)
	}
	if u := summarize(nil, nil, nil, nil, begin, begin.Add(time.Minute), 4); u.Now != nil || u.Mean != nil || u.graph != "    " {
		t.Errorf("nothing is %+v", u)
	}
}

// A pod has an init container for one slot, and another container for the 19 slots after it.
func TestUsageOfSummedPod(t *testing.T) {
	for released, want := range map[bool]string{
		false: "shop,job,,195,100,2000,,,,",
		true:  "MEAN, P95 and HIGHEST are approximate",
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			const step = `{"timestamp":60,"cpu":2000,"cpuCount":1},{"timestamp":120,"cpu":100,"cpuCount":19}`
			switch sum := r.FormValue("sum") == "true"; {
			case released && (sum || r.FormValue("exact") != ""):
				http.Error(w, `{"error":{"code":"invalid_parameter","message":"unknown parameter \"sum\""}}`, http.StatusBadRequest)
			case r.FormValue("latest") != "":
				fmt.Fprint(w, `{"pods":[],"coverage":{"complete":true}}`)
			case sum && r.FormValue("exact") == "true":
				fmt.Fprint(w, `{"pods":[{"namespace":"shop","name":"job","metrics":[`+step+`]}],"coverage":{"complete":true}}`)
			default:
				fmt.Fprint(w, `{"pods":[{"namespace":"shop","name":"job","containers":[{"metrics":[{"timestamp":60,"cpu":1}]}]}],"coverage":{"complete":true}}`)
			}
		}))
		t.Cleanup(server.Close)
		if got := call(t.Context(), false, "top", "pods", "-A", "--since", "4h", "-o", "csv", "--server", server.URL); !strings.Contains(got, want) {
			t.Errorf("released %t: got %q, want %q", released, got, want)
		}
	}
}

func TestGraph(t *testing.T) {
	begin := time.Unix(1000, 0)
	for name, c := range map[string]struct {
		series series
		want   string
	}{
		"idle":                 {series{1000: 0, 1010: 0, 1020: 0, 1030: 0}, "▁▁▁▁"},
		"a gap":                {series{1000: 8, 1030: 8}, "█  █"},
		"steps over both ends": {series{990: 8, 1040: 4}, "█  ▅"},
	} {
		if got := graph(c.series, begin, begin.Add(40*time.Second), 4); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestParseAt(t *testing.T) {
	zone := time.FixedZone("", 3600)
	now := time.Date(2026, 3, 1, 2, 0, 0, 0, zone)
	for text, want := range map[string]time.Time{
		"01:59":                {},
		"03:12":                time.Date(2026, 2, 28, 3, 12, 0, 0, zone),
		"2026-02-27 12:00":     time.Date(2026, 2, 27, 12, 0, 0, 0, zone),
		"2026-02-27T12:00:00Z": time.Date(2026, 2, 27, 13, 0, 0, 0, zone),
	} {
		if text == "01:59" {
			want = now.Add(-time.Minute)
		}
		if got, err := parseAt(text, now); err != nil || !got.Equal(want) {
			t.Errorf("%s is %v, %v; want %v", text, got, err, want)
		}
	}
}

// Steps are multiples of every resolution, or of the usual ones, and few enough.
func TestStep(t *testing.T) {
	for since, want := range map[time.Duration]time.Duration{
		time.Hour: 0, 2 * time.Hour: time.Minute, 12 * time.Hour: 5 * time.Minute, 48 * time.Hour: 15 * time.Minute, 14 * 24 * time.Hour: 90 * time.Minute,
	} {
		p := period{since: since}
		if got := p.step(); got != want || got > 0 && since/got > maxPoints {
			t.Errorf("%v in steps of %v, want %v", since, got, want)
		}
	}
}
