package delivery

import (
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

func TestAgentRestartsWhileWatchesFail(t *testing.T) {
	restart := func(a *fakeAgent) { a.start = time.Now() }
	replace := func(a *fakeAgent) {
		a.start = time.Now()
		a.addr = netip.MustParseAddr("10.0.0.9")
	}
	for name, tt := range map[string]struct {
		apiServerDown bool
		change        func(*fakeAgent)
		updates       int
	}{
		"its container restarts":          {true, restart, 1},
		"it keeps running":                {true, func(*fakeAgent) {}, 0},
		"another pod takes its place":     {true, replace, 0},
		"only this aggregator is cut off": {false, restart, 0},
	} {
		t.Run(name, func(t *testing.T) {
			withSender(t, func(f *fixture) {
				f.deploy("node-1", "monitoring", "a")
				f.cfg.Discovery.SetWatchError(discovery.Pods, errors.New("connection refused"))
				f.apiServerDown.Store(tt.apiServerDown)
				time.Sleep(3 * time.Minute)
				before := f.agent("node-1")

				f.change("node-1", tt.change)
				time.Sleep(5 * targets.ConfirmEvery)
				after := f.agent("node-1")
				if updates := after.updates - before.updates; updates != tt.updates || after.lists != before.lists {
					f.t.Fatalf("got %d updates and %d lists, want %d updates", updates, after.lists-before.lists, tt.updates)
				}
				if tt.updates == 0 {
					return
				}
				got := after.confirmation
				if got.Hash != before.update.Hash || got.Token.Value != "token" {
					f.t.Errorf("got %+v, want the hash %s and a token", got, before.update.Hash)
				}
				if got.Age < 3*time.Minute {
					f.t.Errorf("a confirmation from before the outage has the age %v", got.Age)
				}
			})
		})
	}
}
