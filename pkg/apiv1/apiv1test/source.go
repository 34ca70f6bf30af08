package apiv1test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// TestSource tests that a source meets the contract of [query.Source]. The
// function open must return a source whose only node, [Node], has the given
// history.
func TestSource(t *testing.T, open func(*testing.T, *History) query.Source) {
	histories := map[string]func(*History){
		"all readable":    func(*History) {},
		"part unreadable": func(h *History) { h.Err = errDisk },
		"damaged chunk":   func(h *History) { h.damage("shop", "web") },
		"damaged node":    func(h *History) { h.damage("", "") },
		"nothing":         func(h *History) { h.chunks = nil },
	}
	for name, change := range histories {
		t.Run(name, func(t *testing.T) {
			h := newHistory(t)
			change(h)
			testSame(t, h, open(t, h))
			testResults(t, h, open(t, h))
		})
	}
	t.Run("another node", func(t *testing.T) {
		var e *query.Error
		_, err := open(t, newHistory(t)).Select(t.Context(), query.Request{Node: "node-2", Timeout: time.Hour})
		if !errors.As(err, &e) || e.Code != query.NotFound {
			t.Errorf("error %v", err)
		}
	})
}

// testSame compares the /api/v1 responses for s with those for the reference.
func testSame(t *testing.T, h *History, s query.Source) {
	t.Helper()
	cfg := apiv1.Config{Resolution: resolution, Timeout: time.Hour}
	want, got := apiv1.New(cfg, reference{h}), apiv1.New(cfg, s)
	windows := map[string][2]int{ // slots after begin
		"all": {0, 200}, "blocks": {60, 119}, "part": {55, 100}, "before": {-200, -100}, "after": {300, 400},
	}
	var wait sync.WaitGroup
	defer wait.Wait()
	for _, route := range []string{
		"/node", "/node/" + Node, "/pod", "/pod/batch", "/pod/batch/web", "/pod/shop/web", "/pod/shop/web/web",
		"/pod/shop/cart/envoy", "/pod/shop/cart/nobody", "/pod/batch/job", "/pod/shop/nobody", "/pod/nobody",
	} {
		for _, query := range []string{
			"", "&partial=deny", "&partial=min:0.5&metrics=networkRx,rss", "&step=7m&agg=max", "&step=1h&agg=min&metrics=swap,cpu",
			"&step=1m&agg=last&metrics=cpu,networkRx&partial=deny", "&step=30m&metrics=memory,networkRx,rss",
		} {
			for name, w := range windows {
				path := fmt.Sprintf("/api/v1%s?start=%d&end=%d%s", route, begin+w[0]*15, begin+w[1]*15, query)
				wait.Go(func() { // sources are safe for concurrent use
					if got, want := get(got, path), get(want, path); !reflect.DeepEqual(got, want) {
						t.Errorf("window %q: GET %s\n%s\nwant\n%s", name, path, got, want)
					}
				})
			}
		}
	}
}

// response holds the fields that must be equal. It omits durations and error
// messages.
type response struct {
	Status      int
	Nodes, Pods json.RawMessage
	Error       struct{ Code string }
	Coverage    struct {
		Expected, Asked, Answered int
		Missing                   []struct{ Node, Outcome string }
	}
	Invalid error
}

func (r response) String() string {
	return fmt.Sprintf("%d %q %v %v nodes: %s pods: %s", r.Status, r.Error.Code, r.Coverage, r.Invalid, short(r.Nodes), short(r.Pods))
}

func short(b []byte) string {
	const limit = 2000
	if len(b) > limit {
		return fmt.Sprintf("%s… (%d bytes)", b[:limit], len(b))
	}
	return string(b)
}

func get(h http.Handler, path string) response {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	r := response{Status: w.Code}
	r.Invalid = json.Unmarshal(w.Body.Bytes(), &r)
	if len(r.Coverage.Missing) > 0 && string(r.Nodes) == `[{"name":"`+Node+`","metrics":[]}]` {
		r.Nodes = json.RawMessage("[]") // a source may list a missing node without points
	}
	return r
}

// testResults reads results in ways that the handler does not: partially, twice
// in full, and after the context is canceled.
func testResults(t *testing.T, h *History, s query.Source) {
	t.Helper()
	all := model.Query{From: begin, To: begin + 3*model.BlockSeconds}
	pods := all
	pods.Pods = true
	for _, q := range []model.Query{all, pods} {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		request := query.Request{Query: q, Timeout: time.Hour}
		a, err := s.Select(ctx, request)
		if err != nil {
			t.Fatalf("%+v: %v", q, err)
		}
		defer a.Close()
		want, err := reference{h}.Select(ctx, request)
		if err != nil {
			t.Fatal(err)
		}
		wanted, _ := read(t, q, want)
		a.Any() // reads the first part only
		for range 2 {
			got, failed := read(t, q, a)
			if got != wanted {
				t.Errorf("%+v: not the samples that the node has:\n%s\nwant\n%s", q, short([]byte(got)), short([]byte(wanted)))
			}
			// A source may repeat an error that the coverage already holds.
			if failed != nil && !errors.Is(failed, chunk.ErrCorrupt) && (h.Err == nil || !strings.Contains(failed.Error(), h.Err.Error())) {
				t.Errorf("%+v: %v", q, failed)
			}
		}
		cancel()
		if got, failed := read(t, q, a); got != wanted && !errors.Is(failed, context.Canceled) {
			t.Errorf("%+v: after the end of ctx a part of the samples, and %v", q, failed)
		}
	}
}

// read returns all rows as text, and a read error if there was one. It fails
// the test if the parts are not sorted.
func read(t *testing.T, q model.Query, a *query.Result) (text string, failed error) {
	t.Helper()
	var b strings.Builder
	var d chunk.Decoder
	var before model.PodRef
	for p, err := range a.Parts {
		pod := p.Chunk.Pod
		pod.UID = ""
		if p.Node != Node || q.Pods == (pod == model.PodRef{}) || pod.Compare(before) < 0 {
			t.Errorf("%+v: a part of %q, %+v after %+v", q, p.Node, pod, before)
		}
		before = pod
		if err != nil {
			failed = err
			continue
		}
		for d.Reset(p.Chunk); d.Next(); {
			row := d.Row()
			fmt.Fprintln(&b, pod.Namespace, pod.Name, row.Name, row.Slot, row.Start, row.Values)
		}
		failed = cmp.Or(d.Err(), failed)
	}
	return b.String(), failed
}
