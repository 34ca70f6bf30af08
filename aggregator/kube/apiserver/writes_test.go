package apiserver

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

func TestWrites(t *testing.T) {
	full, down := errors.New("database space exceeded"), errors.New("connection refused")
	for name, tt := range map[string]struct {
		// check and write are the errors from the third minute on.
		check, write             error
		wantRefused, wantUnknown bool
	}{
		"writes succeed":         {},
		"etcd is full":           {write: full, wantRefused: true},
		"the right is missing":   {write: sharedstate.ErrNoStore, wantUnknown: true},
		"the API server is down": {check: down, write: down},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				failsFrom := time.Now().Add(2 * time.Minute)
				failingWith := func(err error) func(context.Context) error {
					return func(context.Context) error {
						if time.Now().Before(failsFrom) {
							return nil
						}
						return err
					}
				}
				cfg := Config{Check: failingWith(tt.check), Write: failingWith(tt.write), Peers: func() []roster.Member { return nil }}
				m := NewMonitor(cfg, slog.New(slog.DiscardHandler))
				go m.Run(t.Context())
				go m.RunWrites(t.Context())
				time.Sleep(5*time.Minute + time.Second)
				got := m.Writes()
				if (got.Err != nil) != tt.wantRefused || (got.WhyUnchecked != "") != tt.wantUnknown {
					t.Errorf("got %+v", got)
				}
				if tt.wantRefused && !got.Since.Equal(failsFrom) {
					t.Errorf("writes have failed since %v, want %v", got.Since, failsFrom)
				}
			})
		})
	}
}
