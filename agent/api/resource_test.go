package api

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/klauspost/compress/zstd"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

// recordedScrape is a recorded answer of a kubelet, full or light, of the node and the
// pods of one namespace.
func recordedScrape(t testing.TB, file, namespace string) *model.Scrape {
	t.Helper()
	packed, err := os.Open("../../pkg/kubelet/testdata/" + file)
	if err != nil {
		t.Fatal(err)
	}
	defer packed.Close()
	r, err := zstd.NewReader(packed, zstd.WithDecoderConcurrency(1))
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	body, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	if strings.HasSuffix(file, ".jsonl.zst") { // several answers
		body, _, _ = bytes.Cut(body, []byte{'\n'})
	}
	s, _, err := kubelet.Decode(body)
	if err != nil {
		t.Fatal(err)
	}
	s.Groups = slices.DeleteFunc(s.Groups, func(g model.PodSamples) bool {
		return g.Pod.Namespace != "" && namespace != "" && g.Pod.Namespace != namespace
	})
	return &s
}

func resource(r peer.Ring, kubeletFailure peer.KubeletFailure) http.Handler {
	return Resource(ResourceConfig{Node: "node-1", Resolution: 15 * time.Second, KubeletFailure: kubeletFailure}, r, slog.New(slog.DiscardHandler))
}

// appendNow gives the ring a sample of this slot.
func appendNow(t testing.TB, r *ring.Ring, s *model.Scrape) {
	t.Helper()
	if err := r.Append(model.SlotOf(time.Now(), 15*time.Second), s); err != nil {
		t.Fatal(err)
	}
}

func TestResourceOfRecordedSample(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := openRing(t, vfs.NewMem())
		s := recordedScrape(t, "summary-full.jsonl.zst", "batch")
		claim := model.Sample{} // the recorded pods have none
		claim.Set(model.FSCapacity, 1<<30)
		claim.Set(model.FSUsed, 1<<20)
		s.Volumes = []model.PodSamples{{Pod: model.PodRef{Namespace: "batch", Name: "data"}, Samples: []model.Sample{claim}}}
		appendNow(t, r, s)
		text := get(resource(r, nil), "/metrics/resource").Body.String()
		golden.Compare(t, "resource.txt", text)

		ask := httptest.NewRequest(http.MethodGet, "/metrics/resource", nil)
		ask.Header.Set("Accept", "application/openmetrics-text;version=1.0.0")
		w := httptest.NewRecorder()
		resource(r, nil).ServeHTTP(w, ask)
		if kind := w.Header().Get("Content-Type"); !strings.HasPrefix(kind, "application/openmetrics-text") || !bytes.HasSuffix(w.Body.Bytes(), []byte("\n# EOF\n")) {
			t.Errorf("OpenMetrics is %s, and ends with %q", kind, w.Body.Bytes()[w.Body.Len()-20:])
		}
	})
}

// What the kubelet gives in every fourth slot only is there in those between, with the
// time of its own.
func TestResourceBetweenFullAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := openRing(t, vfs.NewMem())
		full, light := recordedScrape(t, "summary-full.jsonl.zst", "batch"), recordedScrape(t, "summary-light.json.zst", "batch")
		appendNow(t, r, full)
		received := regexp.MustCompile(`container_network_receive_bytes_total\{.*`)
		before := received.FindAllString(get(resource(r, nil), "/metrics/resource").Body.String(), -1)
		for range 3 {
			time.Sleep(15 * time.Second)
			appendNow(t, r, light)
		}
		text := get(resource(r, nil), "/metrics/resource").Body.String()
		if after := received.FindAllString(text, -1); len(before) != 1 || !slices.Equal(after, before) {
			t.Errorf("after a full answer %q, three slots later %q", before, after)
		}
		measured, _ := light.Groups[0].Samples[0].Get(model.Measured)
		if !regexp.MustCompile(fmt.Sprintf(`node_cpu_usage_seconds_total\{node="node-1"\} \S+ %d000\n`, measured)).MatchString(text) {
			t.Errorf("the node's CPU time is not that of %d:\n%s", measured, text)
		}
	})
}

func TestResourceWithoutNewSamples(t *testing.T) {
	for name, c := range map[string]struct {
		age    time.Duration // of the newest sample; 0: there is none
		status int
		want   string
	}{
		"never a sample": {0, 503, "There is no sample yet: no kubelet.\n"},
		"a new one":      {time.Second, 200, "\nresource_scrape_error{node=\"node-1\"} 0\n"},
		"one missed":     {20 * time.Second, 200, "\nresource_scrape_error{node=\"node-1\"} 1\n"},
		"three missed":   {50 * time.Second, 200, "\nresource_scrape_error{node=\"node-1\"} 1\n"},
		"too old":        {90 * time.Second, 503, "The newest sample, of 2000-01-02T00:00:00Z, is too old to be shown as new: no kubelet.\n"},
		"a day later":    {24 * time.Hour, 503, "The newest sample, of 2000-01-02T00:00:00Z, is too old to be shown as new: no kubelet.\n"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(24 * time.Hour)
				r := openRing(t, vfs.NewMem())
				if c.age != 0 {
					appendNow(t, r, scrape("cart/1"))
					time.Sleep(c.age)
				}
				w := get(resource(r, silentFor(c.age)), "/metrics/resource")
				if body := w.Body.String(); w.Code != c.status || !strings.HasSuffix(body, c.want) {
					t.Errorf("%d %s, want %d …%s", w.Code, body, c.status, c.want)
				}
			})
		})
	}
}

// BenchmarkResource is a scrape of the recorded node, whose ring is a quarter of an
// hour long.
func BenchmarkResource(b *testing.B) {
	r := ring.Open(ring.Config{Dir: "ring", FS: vfs.NewMem(), Resolution: 15 * time.Second, Retention: time.Hour, DiskTimeout: time.Minute}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	defer r.Close()
	s := recordedScrape(b, "summary-full.jsonl.zst", "")
	for slot := model.SlotOf(time.Now(), 15*time.Second) - 60*15; slot <= time.Now().Unix(); slot += 15 {
		if err := r.Append(slot, s); err != nil {
			b.Fatal(err)
		}
	}
	h := resource(r, nil)
	b.ReportAllocs()
	for b.Loop() {
		h.ServeHTTP(&discard{header: http.Header{}}, httptest.NewRequest(http.MethodGet, "/metrics/resource", nil))
	}
}
