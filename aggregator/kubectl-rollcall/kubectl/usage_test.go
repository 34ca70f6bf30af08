package kubectl

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/timetext"
)

func TestGraph(t *testing.T) {
	for want, points := range map[string][]*float64{
		"▁▁":   {new(0.0), new(0.0)},
		"█  ▅": {new(8.0), nil, nil, new(4.0)},
	} {
		if got := graph(points); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestStepFitsTheSamplingInterval(t *testing.T) {
	for resolution, want := range map[time.Duration]string{15 * time.Second: "45s", time.Minute: "60s", 5 * time.Minute: "900s"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if step, _ := time.ParseDuration(r.FormValue("step")); step%resolution != 0 {
				http.Error(w, `{"error":{"code":"invalid_parameter","message":"parameter \"step\": not a multiple of the resolution"}}`, http.StatusBadRequest)
				return
			}
			fmt.Fprintf(w, `{"items":[{"name":%q}]}`, r.FormValue("step"))
		}))
		t.Cleanup(server.Close)
		if got := call(t.Context(), false, "top", "nodes", "--since", "7m", "--server", server.URL); !strings.Contains(got, "\n"+want+" ") {
			t.Errorf("at %v: got %q, want the step %s", resolution, got, want)
		}
	}
}

func TestPrintedTimesCanBeTyped(t *testing.T) {
	for _, at := range []time.Time{now.Add(-75 * time.Second), now.Add(-20 * time.Hour), now.AddDate(0, 0, -19)} {
		for _, text := range []string{clock(at.Unix(), now), moment(at.Unix(), now.Location())} {
			if got, err := timetext.ParseTime(text, now); err != nil || !got.Equal(at) {
				t.Errorf("%s is %v, %v; want %v", text, got, err, at)
			}
		}
	}
}
