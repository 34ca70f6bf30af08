package main

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// copiedUntil returns the end of the holder's copy of a node in Unix seconds, or 0 if it has no
// samples, and whether the copy follows.
func copiedUntil(t *testing.T, holder *node, name string) (to int64, following bool) {
	t.Helper()
	var page struct {
		Copies []struct {
			Node      string
			To        time.Time
			Following bool
		}
	}
	if err := json.Unmarshal([]byte(body(t, "http://"+holder.cfg.LocalListen+"/debug/copies")), &page); err != nil {
		t.Fatal(err)
	}
	for _, c := range page.Copies {
		if c.Node == name && !c.To.IsZero() {
			return c.To.Unix(), c.Following
		}
	}
	return 0, false
}

// A stopping agent's last slot reaches its holder, and the holder's successor takes the copy over.
// No other agent has that copy by then.
func TestCopyOutlivesBothAgents_Slow(t *testing.T) {
	testenv.Slow(t, "runs in real time")
	t.Parallel()
	r := startFleet(t, 77, Config{Nodes: 2, Aggregators: 1, Copies: 2, Pods: 5, Resolution: time.Second, Backfill: time.Minute})
	gone, holder := r.nodes[0], r.nodes[1]
	r.eventually("the copy follows", func() bool {
		_, following := copiedUntil(t, holder, gone.name)
		return following
	})
	newest := r.newest(gone)
	if err := gone.stop(false); err != nil {
		t.Fatal(err)
	}
	var want int64
	r.eventually("the stream has ended", func() bool {
		to, following := copiedUntil(t, holder, gone.name)
		want = to
		return !following
	})
	if want <= newest {
		t.Errorf("the copy ends at %d, but slot %d was sampled", want, newest)
	}
	next := r.next(t, holder, 0)
	if err := holder.stop(false); err != nil {
		t.Fatal(err)
	}
	if got, _ := copiedUntil(t, next, gone.name); got != want {
		t.Errorf("the successor's copy ends at %d, want %d", got, want)
	}
}
