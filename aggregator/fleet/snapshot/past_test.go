package snapshot

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

const day = 86400

// An oldFleet has two weeks of history. Node a runs a CronJob every minute, and node b had a pod ten days
// before the test. A list of all pods takes five seconds.
type oldFleet struct {
	*fleet
	began  int64
	stored atomic.Int64 // the length of the history, in seconds
	broken atomic.Bool  // lists of all pods fail
	lists  atomic.Int64
}

func openOldFleet(t *testing.T) (*oldFleet, *Snapshot) {
	f := &oldFleet{fleet: newFleet("a", "b", "c"), began: time.Now().Unix()}
	f.stored.Store(14 * day)
	s := New(resolution, f, f, f, prometheus.NewRegistry())
	s.prefetch.never = true
	t.Cleanup(s.Close)
	return f, s
}

func jobAt(at int64) string { return fmt.Sprint("job-", at/60) }

func (f *oldFleet) Latest(ctx context.Context, node string, q wire.Latest, reserve func(int) bool) (agents.Latest, error) {
	resp, err := f.fleet.Latest(ctx, node, q, reserve)
	first := q.To - f.stored.Load()
	resp.Retention = 14 * day * time.Second
	resp.Periods, resp.HasPeriods = period.Set{{From: first, To: q.To + 15}}, true
	if q.Since <= wire.SinceEver {
		f.lists.Add(1)
		time.Sleep(5 * time.Second)
		if f.broken.Load() {
			resp.Unlisted = "too many pods"
			return resp, err
		}
	}
	first = max(first, q.Since)
	for at := first; node == "a" && at <= q.To; at += 60 {
		resp.Pods = append(resp.Pods, agents.PodName{Namespace: "batch", Name: jobAt(at)})
	}
	if node == "b" && first <= f.began-10*day {
		resp.Pods = append(resp.Pods, agents.PodName{Namespace: "old", Name: "db"})
	}
	return resp, err
}

func TestTwoWeeksOfPods(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		f, s := openOldFleet(t)
		began := time.Now()
		v := s.Current(t.Context())
		expect(t, "delay of the newest values", time.Since(began).String(), "0s")
		expect(t, "a recent pod", fmt.Sprint(v.Candidates("batch", jobAt(f.began-600), f.began-day)), "[a]")
		expect(t, "an old pod before the lists", candidates(v, "old", "db"), "a b c")
		for range 3 * 48 {
			time.Sleep(30 * time.Minute)
			v = s.Current(t.Context())
			expect(t, "missing", missing(v), "")
			expect(t, "an old pod", candidates(v, "old", "db"), "b")
			expect(t, "a running pod", candidates(v, "shop", "cart-c"), "c")
			for age := int64(600); age < 14*day; age += 3600 {
				expect(t, "a run", candidates(v, "batch", jobAt(v.Slot()-age)), "a")
			}
		}
		expect(t, "lists of three nodes in three days", fmt.Sprint(f.lists.Load()), "9")
		expect(t, "an old namespace in the last day", fmt.Sprint(v.Candidates("old", "", v.Slot()-day)), "[]")
		expect(t, "namespaces", fmt.Sprint(v.Namespaces()), "[batch old shop]")
		without := v.Without(func(namespace string) bool { return namespace == "old" }, 0)
		expect(t, "nodes without the old namespace", fmt.Sprint(slices.Sorted(maps.Keys(without))), "[a c]")
		if locations, _ := v.pods.Count(); locations > 2*recentSeconds/60+200 {
			t.Errorf("the index has %d names", locations)
		}
		for range 4 {
			time.Sleep(18 * time.Hour)
			v = s.Current(t.Context())
		}
		expect(t, "namespaces two days after the samples expired", fmt.Sprint(v.Namespaces()), "[batch shop]")
	})
}

// Restored history may have any pod until it is listed.
func TestUnlistedPast(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		f, s := openOldFleet(t)
		var logged strings.Builder
		s.Log = slog.New(slog.NewTextHandler(&logged, nil))
		for _, step := range []struct {
			name            string
			days            int64
			broken, indexed bool
			lists           int64
			want            string
		}{
			{name: "one day", days: 1},
			{name: "partly restored", days: 5, lists: 3},
			{name: "lists fail", days: 14, broken: true, indexed: true, lists: 6, want: "a b c"},
			{name: "lists work", days: 14, indexed: true, lists: 9, want: "b"},
			{name: "lost again", days: 1, indexed: true, lists: 9, want: "b"},
		} {
			f.stored.Store(step.days * day)
			f.broken.Store(step.broken)
			time.Sleep(10 * time.Minute)
			s.Current(t.Context())
			time.Sleep(time.Minute)
			v := s.Current(t.Context())
			expect(t, step.name+": missing", missing(v), "")
			expect(t, step.name, candidates(v, "old", "db"), step.want)
			n, _ := v.On("b")
			indexed := n.Indexed().Contains(period.Set{{From: f.began - 10*day, To: f.began}})
			if indexed != step.indexed || f.lists.Load() != step.lists {
				t.Errorf("%s: indexed %v after %d lists", step.name, n.Indexed(), f.lists.Load())
			}
		}
		expect(t, "logged failures", fmt.Sprint(strings.Count(logged.String(), "too many pods")), "3")
	})
}
