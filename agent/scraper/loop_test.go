package scraper

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

func TestStaleMarkers(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		web := n.add("shop", "web", "a 1\nb 2\n")
		n.want(n.scrape(), map[string]string{
			`a{job="web"}`: "1", `b{job="web"}`: "2", `up{job="web"}`: "1",
			`scrape_samples_scraped{job="web"}`: "2", `scrape_samples_post_metric_relabeling{job="web"}`: "2",
		})

		web.returns("a 3\n")
		n.want(n.scrape(), map[string]string{`a{job="web"}`: "3", `b{job="web"}`: "stale"})

		web.returns("a 4\nb five\n")
		n.want(n.scrape(), map[string]string{`a{job="web"}`: "stale", `b{job="web"}`: "", `up{job="web"}`: "0"})
		n.want(n.scrape(), map[string]string{`a{job="web"}`: "", `up{job="web"}`: "0"})

		web.returns("a 6\n")
		n.want(n.scrape(), map[string]string{`a{job="web"}`: "6", `up{job="web"}`: "1"})

		n.list.Targets = nil
		n.want(n.scrape(), map[string]string{`a{job="web"}`: "stale", `up{job="web"}`: "stale", `scrape_duration_seconds{job="web"}`: "stale"})
		n.wantEmptyBudget()
	})
}

func TestNewSettingsEndNoSeries(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		web := n.add("shop", "web", "a 1\nb 2\n")
		n.scrape()
		web.pool.MetricRelabelings = []targets.Rule{{Action: "drop", SourceLabels: []string{"__name__"}, Regex: "b"}}
		n.want(n.scrape(), map[string]string{`a{job="web"}`: "1", `b{job="web"}`: "stale", `scrape_series_added{job="web"}`: "0"})
	})
}

func TestStopWritesNoMarkers(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		n.add("shop", "web", "a 1\n")
		n.scrape()
		n.samples = nil
		n.stop()
		if len(n.samples) > 0 {
			t.Errorf("got %v", n.samples)
		}
	})
}

func TestTimestamps(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		web := n.add("shop", "web", "")
		age := 20 * time.Second
		timed := func(age time.Duration) http.HandlerFunc {
			return func(w http.ResponseWriter, _ *http.Request) {
				_, _ = fmt.Fprintln(w, "a 1", time.Now().Add(-age).UnixMilli())
			}
		}
		web.handles(timed(age))
		n.scrape()
		times := map[string]int64{}
		for _, s := range n.samples {
			times[s.Labels.Get("__name__")] = s.T
		}
		if got := times["up"] - times["a"]; got != age.Milliseconds() {
			t.Errorf("the sample is %d ms older than its scrape, want %v", got, age)
		}

		web.handles(timed(10 * time.Minute))
		n.want(n.scrape(), map[string]string{`up{job="web"}`: "0", `a{job="web"}`: ""}) // no marker, as in Prometheus
		n.wantStatus(web, targets.HealthDown, "set honorTimestamps to false")

		web.pool.HonorTimestamps = false
		n.want(n.scrape(), map[string]string{`a{job="web"}`: "1"})
	})
}

func TestPodLeavesTheSummary(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		web := n.add("shop", "web", "a 1\n")
		n.scrape()
		n.setRunning("web", false)
		n.scrape()
		n.scrape()
		web.handles(func(http.ResponseWriter, *http.Request) { t.Error("the address of a pod that is gone was requested") })
		n.want(n.scrape(), map[string]string{`up{job="web"}`: "0"})
		n.wantStatus(web, targets.HealthDown, "it has crashed, is restarting or has ended")

		web.returns("a 2\n")
		n.setRunning("web", true)
		n.want(n.scrape(), map[string]string{`a{job="web"}`: "2"})
	})
}

func TestPodThatTheKubeletNeverReports(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		web := n.add("shop", "web", "a 1\n")
		n.setRunning("web", false)
		for range 3 {
			n.want(n.scrape(), map[string]string{`a{job="web"}`: "1"})
		}
		time.Sleep(confirmedFor)
		n.wait()
		n.wantStatus(web, targets.HealthUnknown, "that the pod exists")
	})
}

// Each of these targets fails, and the other one of its namespace does not.
func TestHarmfulTargetsFailAlone(t *testing.T) {
	text := func(body string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(body)) }
	}
	endless := func(line string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			for err := error(nil); err == nil; {
				_, err = w.Write([]byte(strings.Repeat(line, 1000)))
			}
		}
	}
	for name, c := range map[string]struct {
		handler http.HandlerFunc
		want    string
	}{
		"too many series":  {text(manySeries("a", 0, 2000)), "exceed 1000 series"},
		"long labels":      {text(`a{b="` + strings.Repeat("x", 5000) + `"} 1`), "the labels exceed 4096 bytes"},
		"large labels":     {text(strings.ReplaceAll(manySeries("a", 0, 300), `id="`, `id="`+strings.Repeat("x", 3000))), "KiB of labels"},
		"endless comments": {endless("# comment\n"), "the response exceeds"},
		"endless repeats":  {endless("a{b=\"cdefghijklmnopqrstuvwxyz\"} 1\n"), "the response exceeds"},
		"endless line":     {endless("abc"), "a line exceeds 16 KiB"},
		"silent":           {func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }, "within the scrapeTimeout of 10s"},
		"slow": {func(w http.ResponseWriter, r *http.Request) {
			for r.Context().Err() == nil {
				_, _ = w.Write([]byte("a 1\n"))
				_ = http.NewResponseController(w).Flush()
				select {
				case <-r.Context().Done():
				case <-time.After(time.Second):
				}
			}
		}, "within the scrapeTimeout"},
		"cut short": {func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "100")
			_, _ = w.Write([]byte("a 1\nb 2"))
		}, "unexpected EOF"},
		"a label twice": {text(`a{b="1",b="2"} 1`), `the label "b" occurs twice`},
		"invalid UTF-8": {text("a{b=\"\xff\"} 1"), "UTF-8"},
		"binary":        {text("a 1\n\x00\x01\x02b 2\n"), "text format"},
		"a web page":    {text("<html><body>"), "returned text/html"},
		"many labels":   {text(`a{` + strings.Repeat(`b="",`, 200) + `} 1`), "more than 128 labels"},
		"compressed":    {func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Content-Encoding", "br") }, "which was not requested"},
		"not found":     {http.NotFound, "404 Not Found"},
	} {
		t.Run(name, func(t *testing.T) {
			onNode(t, Config{MaxNamespaceSeries: 1000}, func(n *node) {
				healthy := n.add("shop", "healthy", "a 1\n")
				n.scrape()
				harmful := n.add("shop", "harmful", "")
				harmful.handles(c.handler)
				n.want(n.scrape(), map[string]string{`up{job="harmful"}`: "0", `a{job="harmful"}`: "", `a{job="healthy"}`: "1"})
				n.wantStatus(harmful, targets.HealthDown, c.want)
				n.wantStatus(healthy, targets.HealthUp, "")
			})
		})
	}
}

func TestShorterIntervalAppliesAtOnce(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		web := n.add("shop", "web", "a 1\n")
		web.Interval = 24 * time.Hour
		n.want(n.scrape(), map[string]string{`a{job="web"}`: ""})
		web.Interval = interval
		n.want(n.scrape(), map[string]string{`a{job="web"}`: "1"})
	})
}

func TestMarkersFollowTheLastSampleAfterTheClockWentBack(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		web := n.add("shop", "web", "a 1\n")
		n.scrape()
		last := time.Now().Add(44 * time.Second)
		n.loops[web.ID()].last = last // The clock of a test cannot go back.
		web.returns("b 1\n")
		n.want(n.scrape(), map[string]string{`a{job="web"}`: "", `up{job="web"}`: ""})
		n.want(n.scrape(), map[string]string{`a{job="web"}`: "stale", `b{job="web"}`: "1"})
		if first := n.samples[0].T; first <= last.UnixMilli() {
			t.Errorf("a sample is %d ms before the last scrape", last.UnixMilli()-first)
		}
	})
}
