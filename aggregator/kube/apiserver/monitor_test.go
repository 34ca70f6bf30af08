package apiserver

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

func TestMonitor(t *testing.T) {
	// Each character stands for one check: x fails. In want, D is an outage, and C is one of this aggregator alone.
	for name, tt := range map[string]struct {
		checks     string
		peerStatus int // 0 for no response
		want       string
	}{
		"a single failure":          {".x.x.", 0, "....."},
		"an outage":                 {"xxx....", http.StatusServiceUnavailable, ".DDDD.."},
		"a server that crashes":     {"xx.x..xx", http.StatusServiceUnavailable, ".DDDDDDD"},
		"the peer reaches it":       {"xxx", http.StatusNoContent, ".CC"},
		"the peer is of 9bb9f453":   {"xxx", http.StatusNotFound, ".DD"},
		"the peer does not respond": {"xxx", 0, ".DD"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				m := NewMonitor(Config{
					Check: func(context.Context) error {
						if tt.checks[time.Since(began)/checkEvery] == 'x' {
							return errors.New("connection refused")
						}
						return nil
					},
					Peers: func() []roster.Member { return make([]roster.Member, 1) },
					Get: func(ctx context.Context, _ roster.Member, _ string) (*http.Response, error) {
						if tt.peerStatus == 0 {
							<-ctx.Done()
							return nil, ctx.Err()
						}
						return &http.Response{StatusCode: tt.peerStatus, Body: http.NoBody}, nil
					},
				}, slog.New(slog.DiscardHandler))
				go m.Run(t.Context())
				got := ""
				for i := range len(tt.checks) {
					time.Sleep(time.Until(began.Add(time.Duration(i)*checkEvery + checkEvery/2)))
					switch outage := m.Outage(); {
					case outage == nil:
						got += "."
					case outage.CutOff:
						got += "C"
					default:
						got += "D"
					}
				}
				if got != tt.want {
					t.Errorf("got %s, want %s", got, tt.want)
				}
			})
		})
	}
}
