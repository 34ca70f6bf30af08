package peer

import (
	"bytes"
	"context"
	"iter"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

// A slowRing has no samples. A read of the namespace "slow" takes until its context ends. One of "starved" takes
// few steps in 2 s, and one of "large" many.
type slowRing struct{ Ring }

func (slowRing) Chunks(ctx context.Context, q model.Query) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		empty := chunk.NewBuilder(chunk.Header{Resolution: 15 * time.Second}).AppendChunk(nil)
		steps := map[string]int{"starved": 10, "large": 10 * partSteps}[q.Namespace]
		for range steps {
			time.Sleep(2 * time.Second / time.Duration(steps))
			if !yield(empty, nil) {
				return
			}
		}
		if q.Namespace == "slow" {
			<-ctx.Done()
		}
	}
}

func (slowRing) HasSamples(string, string) (bool, error) { return false, nil }

func slowAgent() http.Handler {
	return Handler(Config{Node: "a", Resolution: 15 * time.Second}, slowRing{}, http.NotFoundHandler(), slog.New(slog.DiscardHandler), prometheus.NewRegistry())
}

func postBundle(h http.Handler, body []byte) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequestWithContext(context.Background(), http.MethodPost, wire.BundlePath, bytes.NewReader(body)))
	return w
}

// reading returns a query of some seconds of a namespace.
func reading(namespace string, seconds int64) wire.Part {
	q := model.Query{Pods: true, Namespace: namespace, From: 15, To: 15 + seconds, Metrics: model.MetricsOf(model.Measured)}
	return wire.Part{Path: wire.ChunksPath, RawQuery: wire.Values(q).Encode()}
}

// servedParts sends a bundle, and returns the indexes of the parts that have a response.
func servedParts(t *testing.T, h http.Handler, parts ...wire.Part) (served []int) {
	var body []byte
	for _, p := range parts {
		body = wire.AppendPart(body, p)
	}
	in, err := wire.NewReader(postBundle(h, body).Body, -1)
	if err != nil {
		t.Fatal(err)
	}
	for i := range parts {
		item, err := in.Next()
		if err != nil {
			t.Fatal(err)
		}
		if len(item.Group) > 0 {
			served = append(served, i)
		}
	}
	return served
}

func TestBundle(t *testing.T) {
	selecting := func(namespace string) wire.Part { return reading(namespace, 15) }
	good, slow := selecting("shop"), selecting("slow")
	for name, c := range map[string]struct {
		parts  []wire.Part
		served []int
	}{
		"invalid query":   {[]wire.Part{good, {Path: wire.ChunksPath, RawQuery: "what=1"}, good}, []int{0, 2}},
		"no query":        {[]wire.Part{{Path: wire.BundlePath, Body: "x"}, {Path: states.UpdatePath, Body: "{}"}, {Path: wire.DebugPath}, good}, []int{3}},
		"slow query":      {[]wire.Part{slow, good}, []int{1}},
		"busy node":       {[]wire.Part{selecting("starved"), good}, []int{0, 1}},
		"large query":     {[]wire.Part{selecting("large"), good}, []int{1}},
		"no time is left": {append(slices.Repeat([]wire.Part{slow}, 10), good), nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				served := servedParts(t, slowAgent(), c.parts...)
				if !slices.Equal(served, c.served) {
					t.Errorf("served %v, want %v", served, c.served)
				}
			})
		})
	}
}

func TestBundleDoesNotWaitBehindLongQueries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := slowAgent()
		long, short := reading("starved", 2*wire.LongSeconds), reading("shop", 15)
		var others sync.WaitGroup
		for range 3 {
			others.Go(func() {
				h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), http.MethodGet, long.Path+"?"+long.RawQuery, nil))
			})
		}
		synctest.Wait()
		if served := servedParts(t, h, long, short); !slices.Equal(served, []int{1}) {
			t.Errorf("behind other queries, served %v, want only the short one", served)
		}
		others.Wait()
		if served := servedParts(t, h, long, short); len(served) != 2 {
			t.Errorf("served %v, want both", served)
		}
	})
}

func TestInvalidBundle(t *testing.T) {
	one := wire.AppendPart(nil, wire.Part{Path: wire.ChunksPath})
	for name, body := range map[string][]byte{
		"truncated":      one[:len(one)-1],
		"too many parts": bytes.Repeat(one, wire.MaxParts+1),
		"too large":      wire.AppendPart(nil, wire.Part{Body: string(make([]byte, wire.MaxBundle))}),
	} {
		if w := postBundle(slowAgent(), body); w.Code != http.StatusBadRequest {
			t.Errorf("%s: status %d", name, w.Code)
		}
	}
}
