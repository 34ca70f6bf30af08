package api

import (
	"errors"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// silentFor is the failure of a kubelet whose newest sample is so old; 0: there never
// was one.
func silentFor(age time.Duration) peer.KubeletFailure {
	newest := model.SlotOf(time.Now().Add(-age), 15*time.Second)
	if age == 0 {
		newest = 0
	}
	return func(to int64) (int64, error) {
		if to < newest+15 {
			return newest, nil
		}
		return newest, errors.New("no kubelet")
	}
}

// TestLocalKubeletFailure is what an agent's own /api/v1 says while its kubelet gives nothing.
func TestLocalKubeletFailure(t *testing.T) {
	const (
		complete = `"answered":1,"complete":true,"missing":[]}`
		never    = `"answered":0,"complete":false,"missing":[{"node":"node-1","outcome":"no_samples","elapsedMs":0,"error":"no kubelet"}]}`
	)
	for name, c := range map[string]struct {
		age    time.Duration // of the newest sample; 0: there is none
		query  string
		status int
		want   string // the end of the coverage
	}{
		"never a sample":                 {0, "window=15m", 200, never},
		"never a sample, newest":         {0, "latest=true", 200, never},
		"never a sample, not permitted":  {0, "window=15m&partial=deny", 503, never},
		"none in the window":             {time.Hour, "window=15m", 200, `"outcome":"no_samples","elapsedMs":0,"ageSeconds":3607,"error":"no kubelet"}]}`},
		"some in the window":             {10 * time.Minute, "window=15m", 200, `"complete":true,"missing":[],"behind":[{"node":"node-1","outcome":"stale","elapsedMs":0,"ageSeconds":607,"error":"no kubelet"}],"gapPeriods":[{"from":946770615,"to":946771208}]}`},
		"some in the window, all wanted": {10 * time.Minute, "window=15m&partial=deny", 200, `"behind":[{"node":"node-1","outcome":"stale","elapsedMs":0,"ageSeconds":607,"error":"no kubelet"}],"gapPeriods":[{"from":946770615,"to":946771208}]}`},
		"one or two slots":               {30 * time.Second, "window=15m", 200, complete},
		"a window before":                {10 * time.Minute, "window=15m&end=946684800", 200, complete},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(24*time.Hour + 7*time.Second) // within a slot
				h := apiv1.New(apiv1.Config{Resolution: 15 * time.Second, Timeout: time.Second}, Local("node-1", 15*time.Second, &fakeRing{}, silentFor(c.age)))
				w := get(h, "/api/v1/node?"+c.query)
				if body := w.Body.String(); w.Code != c.status || !strings.HasSuffix(body, c.want+"}\n") {
					t.Errorf("%d %s, want %d …%s", w.Code, body, c.status, c.want)
				}
			})
		})
	}
}

// TestPeerKubeletFailure checks what aggregators receive meanwhile.
func TestPeerKubeletFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Hour)
		cfg := peer.Config{Node: "node-1", Resolution: 15 * time.Second, Retention: time.Hour, KubeletFailure: silentFor(10 * time.Minute)}
		h := peer.Handler(cfg, &fakeRing{}, http.NotFoundHandler(), slog.New(slog.DiscardHandler), prometheus.NewRegistry())
		now := time.Now().Unix()
		for name, c := range map[string]struct {
			path string
			want string
		}{
			"history":       {wire.ChunksPath + "?" + wire.Values(model.Query{From: now - 900, To: now}).Encode(), "no kubelet"},
			"older history": {wire.ChunksPath + "?" + wire.Values(model.Query{From: now - 1800, To: now - 900}).Encode(), ""},
			"newest scrape": {wire.LatestPath + "?" + wire.Latest{To: now}.Values().Encode(), "no kubelet"},
		} {
			r, err := wire.NewReader(get(h, c.path).Body, -1)
			if err == nil {
				_, err = r.Next()
			}
			if err != io.EOF {
				t.Fatalf("%s: %v", name, err)
			}
			if r.End.GetSilent() != c.want || (c.want != "" && r.End.GetNewest() != uint64(now-600)) {
				t.Errorf("%s: %v", name, r.End)
			}
		}
	})
}
