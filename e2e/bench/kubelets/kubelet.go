package kubelets

import (
	"compress/gzip"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/fleet/track"
	"github.com/rollcall-metrics/rollcall/e2e/fleet/virtual"
)

// A Kubelet is the [http.Handler] of one node. It accepts any bearer token, and is safe for
// concurrent use.
type Kubelet struct {
	mux *http.ServeMux

	mu      sync.Mutex
	summary *summary // nil until the first request
	slot    int64
}

// New returns the kubelet of the i-th node, which runs the given pods. The function slot returns
// the current slot in Unix seconds, and must never go back.
func New(i int, pods []virtual.Resident, recording *track.Recording, slot func() int64) *Kubelet {
	k := &Kubelet{mux: http.NewServeMux()}
	page := newResourcePage(i, pods, recording, time.Now())
	k.mux.HandleFunc("GET /metrics/resource", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8; escaping=underscores")
		writeCompressed(w, r, page.append(nil, page.measure(time.Now())))
	})
	k.mux.HandleFunc("GET /stats/summary", func(w http.ResponseWriter, r *http.Request) {
		k.mu.Lock()
		defer k.mu.Unlock()
		now := slot()
		if k.summary == nil {
			k.summary = newSummary(recording, uint64(i), pods, now)
		}
		if now > k.slot {
			k.slot = now
			k.summary.advance(now)
		}
		w.Header().Set("Content-Type", "application/json")
		out := json.NewEncoder(w)
		out.SetIndent("", " ")
		_ = out.Encode(k.summary.document(r.FormValue("only_cpu_and_memory") != "true")) // The client may be gone.
	})
	return k
}

// ServeHTTP implements [http.Handler].
func (k *Kubelet) ServeHTTP(w http.ResponseWriter, r *http.Request) { k.mux.ServeHTTP(w, r) }

// compressors are shared by all kubelets, because each holds about a megabyte.
var compressors = sync.Pool{New: func() any { return gzip.NewWriter(io.Discard) }}

// writeCompressed writes body with gzip if the client accepts it, as the kubelet does.
func writeCompressed(w http.ResponseWriter, r *http.Request, body []byte) {
	if !strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		_, _ = w.Write(body)
		return
	}
	w.Header().Set("Content-Encoding", "gzip")
	z := compressors.Get().(*gzip.Writer)
	defer compressors.Put(z)
	z.Reset(w)
	_, _ = z.Write(body) // The client may be gone.
	_ = z.Close()
}
