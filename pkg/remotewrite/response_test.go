package remotewrite

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/testing/remotewritetest"
)

// These responses do not come from a store, or the store has kept nothing.
func TestRefusalLosesNothing(t *testing.T) {
	for name, c := range map[string]struct {
		status int
		text   string
	}{
		"expired certificate at nginx": {400, "<html>\r\n<head><title>400 The SSL certificate error</title></head></html>"},
		"sign-on page":                 {200, "<!DOCTYPE html><title>Sign in</title>"},
		"no TLS":                       {400, "Client sent an HTTP request to an HTTPS server."},
		"limit of the rate":            {429, "ingestion rate limit (6666) exceeded while adding 499 samples"},
		"limit of series in Thanos":    {429, "tenant is above active series limit"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, store := newNode(t, time.Minute), remotewritetest.NewStore()
				n.sample()
				s, stop := n.start(store, io.Discard)
				defer stop()
				n.live(time.Minute)
				store.SetFault(func(*http.Request) (*http.Response, error) { return remotewritetest.Response(c.status, c.text), nil })
				n.live(2 * time.Minute) // After status 429, catching up takes twice as long as this.
				if s.Trouble() == nil {
					t.Error("no error is reported")
				}
				store.SetFault(nil)
				n.live(10 * time.Minute)
				store.Check(t, n.want)
			})
		})
	}
}

func TestStoreAtLimitOfSeriesGetsKnownSeries(t *testing.T) {
	for _, text := range []string{
		"the write request has been rejected because the tenant exceeded the active series limit (err-mimir-max-active-series)",
		"user=1: per-user series limit (local limit: 0 global limit: 3000000) exceeded",
	} {
		synctest.Test(t, func(t *testing.T) {
			n, store := newNode(t, time.Minute), remotewritetest.NewStore()
			n.sample()
			s, stop := n.start(store, io.Discard)
			defer stop()
			n.live(time.Minute)
			store.SetFault(func(r *http.Request) (*http.Response, error) {
				_, err := store.Take(r)
				return remotewritetest.Response(http.StatusTooManyRequests, text), err
			})
			n.live(5 * time.Minute)
			store.Check(t, n.want)
			if problems := strings.Join(reportOf(s).Problems, " "); !strings.Contains(problems, "Raise its limit of active series") {
				t.Errorf("the problems are %q", problems)
			}
		})
	}
}

func TestLimitOfBackfillEndsRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store := newNode(t, time.Minute), remotewritetest.NewStore()
		n.sample()
		s, stop := n.start(store, io.Discard, func(s *Sender) { s.limits.max = 60 })
		defer stop()
		n.live(time.Minute)
		store.SetFault(func(*http.Request) (*http.Response, error) { return nil, remotewritetest.ErrDown })
		n.live(10 * time.Minute)
		if _, backlog := s.Position(); backlog > 300 {
			t.Errorf("the sender still retries samples that are %d s old", backlog)
		}
	})
}

// Rejections count although other batches succeed, and stop counting although no batch follows.
func TestTroubleOfRejections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, store := newNode(t, time.Minute), remotewritetest.NewStore()
		n.sample()
		s, stop := n.start(store, io.Discard)
		defer stop()
		n.live(time.Minute)
		rejects := func(*http.Request) (*http.Response, error) {
			return remotewritetest.Response(http.StatusRequestEntityTooLarge, "too large"), nil
		}
		store.SetFault(rejects)
		n.live(slotSeconds * time.Second)
		store.SetFault(nil)
		n.live(time.Minute)
		if s.Trouble() == nil {
			t.Error("later batches hide a rejection")
		}

		store.SetFault(rejects)
		n.live(slotSeconds * time.Second)
		time.Sleep(lossCountsFor)
		if err := s.Trouble(); err != nil {
			t.Errorf("an old rejection still counts: %v", err)
		}
	})
}

func TestTroubleOfUnreadableHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, time.Minute)
		n.sample()
		s, stop := n.start(remotewritetest.NewStore(), io.Discard)
		defer stop()
		n.setFailure(func(string) error { return io.ErrUnexpectedEOF })
		n.live(20 * time.Minute)
		if !s.CannotRead() {
			t.Errorf("while the sender skips all samples, its trouble is %v", s.Trouble())
		}
	})
}
