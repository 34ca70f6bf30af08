package remotewrite

import (
	"bytes"
	"io"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/testing/remotewritetest"
)

// A request that is too large is split by pods and then by time, and no sample is lost.
func TestTooLargeIsSplit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store := newNode(t, time.Hour), remotewritetest.NewStore()
		n.sample()
		const limit = 1100 // bytes: enough for a slot of a pod, but not for a batch of it
		rejected := 0
		store.SetFault(func(r *http.Request) (*http.Response, error) {
			if r.ContentLength > limit {
				rejected++
				return remotewritetest.Response(http.StatusRequestEntityTooLarge, ""), nil
			}
			return store.Take(r)
		})
		s, stop := n.start(store, io.Discard, func(s *Sender) { s.size.usual = maxRequest })
		defer stop()
		n.live(5 * time.Minute)
		store.Check(t, n.want)
		if p := reportOf(s); rejected == 0 || p.Refused > 0 || p.Protocol != "2.0" || len(p.Problems) > 0 {
			t.Errorf("%d requests were too large, status %+v", rejected, p)
		}
		rejected = 0
		n.live(5 * time.Minute)
		if rejected > 0 {
			t.Errorf("%d more requests were too large", rejected)
		}
	})
}

// What cannot be split is dropped and reported, and the other pods arrive.
func TestTooLargeIsDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store := newNode(t, 10*time.Minute), remotewritetest.NewStore()
		n.sample()
		var log bytes.Buffer
		s, stop := n.start(store, &log, func(s *Sender) {
			store.SetFault(func(r *http.Request) (*http.Response, error) {
				if _, ok := s.request.refs["cart"]; ok {
					return remotewritetest.Response(http.StatusRequestEntityTooLarge, ""), nil
				}
				return store.Take(r)
			})
		})
		defer stop()
		n.live(5 * time.Minute)
		dropped := 0
		for series, values := range n.want {
			if strings.Contains(series, `pod="cart"`) {
				dropped += len(values)
				delete(n.want, series)
			}
		}
		store.Check(t, n.want)
		if p := reportOf(s); p.Refused < dropped || !strings.Contains(log.String(), "status 413") {
			t.Errorf("want at least %d refused samples; status %+v, log %s", dropped, p, &log)
		}
	})
}

func TestWrittenHeader(t *testing.T) {
	for name, c := range map[string]struct {
		version          version
		status, header   int
		written, refused int
		problem          string
	}{
		"all":             {v2, 204, 10, 10, 0, ""},
		"some":            {v2, 204, 7, 7, 3, "wrote only 7 of 10 samples"},
		"none":            {v2, 200, 0, 0, 10, "wrote only 0 of 10 samples"},
		"some with error": {v2, 400, 7, 7, 3, "status 400"},
		"more than sent":  {v2, 400, 99, 10, 0, "status 400"},
		"ignored in 1.0":  {v1, 204, 0, 10, 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			store := remotewritetest.NewStore()
			store.SetFault(func(*http.Request) (*http.Response, error) {
				resp := remotewritetest.Response(c.status, "")
				resp.Header.Set(writtenHeader, strconv.Itoa(c.header))
				return resp, nil
			})
			s := newNode(t, 0).sender(store, io.Discard)
			s.request = Request{version: c.version, samples: 10}
			var b batch
			if err := s.flush(t.Context(), part{}, &b); err != nil || len(store.Requests) != 1 {
				t.Fatalf("%d requests, error %v", len(store.Requests), err)
			}
			if s.status.Written != c.written || s.status.Refused != c.refused {
				t.Errorf("%d written and %d refused, want %d and %d", s.status.Written, s.status.Refused, c.written, c.refused)
			}
			if (b.refused == nil) != (c.problem == "") || b.refused != nil && !strings.Contains(b.refused.Error(), c.problem) {
				t.Errorf("error %v, want %q", b.refused, c.problem)
			}
		})
	}
}
