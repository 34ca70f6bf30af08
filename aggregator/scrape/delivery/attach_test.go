package delivery

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/peer"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// attachWhileDiscoveryIsLocked calls AttachConfirmation from within a report, which holds the discovery's mutex.
func (f *fixture) attachWhileDiscoveryIsLocked(node string) (c *peer.Confirmation, done func(*targets.Reply)) {
	var once sync.Once
	f.cfg.Discovery.Report(func(string) bool {
		once.Do(func() { c, done = f.AttachConfirmation(node) })
		return true
	})
	return c, done
}

func TestConfirmationGoesWithTheNewestValues(t *testing.T) {
	withSender(t, func(f *fixture) {
		began := time.Now()
		until := func(seconds time.Duration) {
			time.Sleep(time.Until(began.Add(seconds * time.Second)))
			synctest.Wait()
		}
		f.change("node-1", func(a *fakeAgent) { a.canAbridge, a.start = true, began })
		f.deploy("node-1", "monitoring", "exporter")
		whole := targets.Reply{Catalogs: []targets.Catalog{{Namespace: "monitoring", Job: "monitoring/m"}}}
		for minute, step := range []struct {
			name     string
			reply    *targets.Reply
			requests int
		}{
			{"a reply", &whole, 0}, {"an abridged reply", &targets.Reply{Abridged: true}, 0},
			{"no reply", nil, 1}, {"an agent without the list", &targets.Reply{NeedsList: true}, 1},
		} {
			start := time.Duration(180 + 60*minute)
			until(start + 9)
			before := f.agent("node-1").updates
			if early, _ := f.AttachConfirmation("node-1"); early != nil {
				t.Fatalf("%s: the catalogs would lack the last minute's scrapes", step.name)
			}
			until(start + 24)
			if old, _ := f.AttachConfirmation("node-2"); old != nil {
				t.Fatalf("%s: an earlier agent gets an attachment", step.name)
			}
			c, done := f.attachWhileDiscoveryIsLocked("node-1")
			if c == nil || c.List != nil || c.Hash != f.agent("node-1").update.Hash {
				t.Fatalf("%s: got %+v", step.name, c)
			}
			if c.Age != prepareBefore {
				t.Errorf("%s: its age is %v", step.name, c.Age)
			}
			if lifetime := c.Token.Lifetime; lifetime >= time.Hour || lifetime < time.Hour-targets.ConfirmEvery {
				t.Errorf("%s: the token lasts for %v", step.name, lifetime)
			}
			if minute == 1 && c.Known != whole.Hash() {
				t.Errorf("%s: the known catalogs are %q", step.name, c.Known)
			}
			done(step.reply)
			until(start + 30)
			isCataloged := !slices.Contains(f.Uncataloged(began.Add((start+targets.Grace/time.Second)*time.Second)), "node-1")
			if requests := f.agent("node-1").updates - before; requests != step.requests || !isCataloged {
				t.Errorf("%s: %d requests, want %d; cataloged: %t", step.name, requests, step.requests, isCataloged)
			}
			if minute == 1 && !slices.Equal(step.reply.Catalogs, whole.Catalogs) {
				t.Errorf("%s: its catalogs are %v", step.name, step.reply.Catalogs)
			}
		}
	})
}
