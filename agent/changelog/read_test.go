package changelog

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

const day = 24 * hour

// put stores a closed block.
func (n *node) put(l state.Log) {
	n.t.Helper()
	payload, err := encode(l)
	must(n.t, err)
	id := newID(l.Watched.Bounds().From)
	id.To = l.Watched.Bounds().To
	must(n.t, n.cfg.Own.Put(n.t.Context(), id, payload))
}

// Blocks overlap after a late change, and if the agent has restored a copy of its own node.
func TestRepetitionsDoNotCount(t *testing.T) {
	const changes = 500
	var versions []state.History
	for at := range int64(changes) {
		versions = append(versions, version("cart", at, fmt.Sprint(at)))
	}
	n := newNode(t, ample)
	for range maxEntries/changes + 1 {
		n.put(whole(0, changes, versions...).Log)
	}
	if got := len(n.read(0, changes, noTail).Histories[0].Versions); got != changes {
		t.Errorf("got %d versions, want %d", got, changes)
	}
}

func TestReadStopsAfterEachStep(t *testing.T) {
	n := newNode(t, ample)
	n.put(whole(0, 10, version("cart", 0, "Running")).Log)
	for last, name := range []string{"block", "merge", "tail"} {
		ctx, cancel := context.WithCancel(t.Context())
		step := 0
		_, err := n.Read(ctx, "a", &state.Filter{Period: span(0, 10), Kinds: kinds()}, noTail, func() {
			if step == last {
				cancel()
			}
			step++
		})
		cancel()
		if !errors.Is(err, context.Canceled) {
			t.Errorf("canceled after the %s: got %v", name, err)
		}
	}
}

// life returns the history of a pod that starts, runs for some seconds, and is deleted three minutes later.
func life(pod int, at, seconds int64) state.History {
	h := typical(pod, at, "Pending")
	for _, step := range []struct {
		after int64
		phase string
	}{{1, "Pending"}, {2, "Running"}, {seconds, "Running"}, {seconds + 1, "Succeeded"}, {seconds + 180, ""}} {
		v := typical(pod, at+step.after, step.phase).Versions[0]
		if v.Object != nil && step.after >= seconds {
			for i := range v.Object.Pod.Containers {
				v.Object.Pod.Containers[i].Terminated = &state.Termination{Reason: state.Completed, Finished: start + at + seconds}
			}
		}
		h.Versions = append(h.Versions, v)
	}
	return h
}

// putTwoWeeks stores the log of a node with 110 pods that are replaced daily, and a CronJob that runs every minute.
func (n *node) putTwoWeeks() {
	const blockSpan = 20 * 60 // as with the changes from two aggregators
	var l state.Log
	pods := 0
	for at := int64(0); at < 14*day; at += 60 {
		for i := 0; i < 110 && at%day == 0; i++ {
			pods++
			l.Histories = append(l.Histories, life(pods, at, day))
		}
		pods++
		job := life(pods, at, 20)
		job.Namespace = "batch"
		l.Histories = append(l.Histories, job)
		if end := at + 60; end%blockSpan == 0 {
			l.Watched = whole(end-blockSpan, end).Watched
			n.put(state.Union(during(&l, l.Watched[0])))
			l.Histories = slices.DeleteFunc(l.Histories, func(h state.History) bool { return h.Ended() < start+end })
		}
	}
}

func liveHeap() int64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestTwoWeeksWithCronJob_Slow(t *testing.T) {
	testenv.Slow(t, "encodes and decodes 130,000 changes")
	const maxHeap = 45 << 20 // An agent with 128Mi stops a long query at 69 MiB.
	n := newNode(t, 1<<30)
	n.putTwoWeeks()
	t.Logf("%d MiB on disk", n.files().Bytes>>20)
	for name, tt := range map[string]struct {
		filter state.Filter
		pods   int
		err    error
	}{
		"another namespace": {filter: state.Filter{Namespace: "shop"}, pods: 14 * 110},
		"all outlines":      {filter: state.Filter{Outlines: true}, pods: 14 * (110 + 1440)},
		"all states":        {err: errTooMany},
	} {
		t.Run(name, func(t *testing.T) {
			tt.filter.Period, tt.filter.Kinds = span(0, 14*day), kinds()
			before := liveHeap()
			var blocks, peak int64
			l, err := n.Read(t.Context(), "a", &tt.filter, noTail, func() {
				blocks++
				if blocks%100 == 0 || blocks > 1000 { // The last steps copy the log.
					peak = max(peak, liveHeap()-before)
				}
			})
			if len(l.Histories) != tt.pods || !errors.Is(err, tt.err) {
				t.Errorf("got %d pods, %v; want %d, %v", len(l.Histories), err, tt.pods, tt.err)
			}
			t.Logf("%d MiB of heap", peak>>20)
			if peak > maxHeap {
				t.Errorf("the heap exceeds %d MiB", maxHeap>>20)
			}
		})
	}
}
