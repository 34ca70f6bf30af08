package cache

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
)

// Panels of an hour and of a day, refreshed in turn, both find what they had, and no more
// than the day is kept.
func TestCacheOfTwoPanels(t *testing.T) {
	const minute, hour = int64(60_000), 60 * int64(60_000)
	r := New(maxBytes)
	key := labels.FromStrings("namespace", "shop")
	for now := 100 * hour; now < 130*hour; now += 5 * minute {
		for _, span := range []int64{24 * hour, hour} {
			cached := r.Get("", now-span)
			if cached == nil && now > 100*hour {
				t.Fatalf("%d min: nothing is known of the last %d h", now/minute, span/hour)
			}
			if cached != nil {
				for at := cached.Start; at <= cached.End; at += minute {
					if v := cached.Groups[key][(at-cached.Start)/minute]; v != float64(at) {
						t.Fatalf("%d min: the value at %d is %v", now/minute, at, v)
					}
				}
				if longest := 24*hour + 10*minute; cached.End-cached.Start > longest {
					t.Fatalf("%d min are kept", (cached.End-cached.Start)/minute)
				}
			}
			k := &Entry{Start: now - span, End: now - 2*minute, Step: minute, Used: time.UnixMilli(now), Span: span, SpanAt: time.UnixMilli(now)}
			var values []float64
			for at := k.Start; at <= k.End; at += minute {
				values = append(values, float64(at))
			}
			k.Groups = Groups{key: values}
			r.Put("", k)
		}
	}
	if r.bytes != r.entries[""].Size() {
		t.Errorf("%d bytes are counted, %d are kept", r.bytes, r.entries[""].Size())
	}
}

// An entry that has few steps may still hold the memory of many.
func TestCacheStaysWithinItsLimit(t *testing.T) {
	r := New(1 << 20)
	for i := range 100 {
		r.Put(fmt.Sprint(i), &Entry{Step: 1, Used: time.Unix(int64(i), 0), Groups: Groups{labels.EmptyLabels(): make([]float64, 1, 10_000)}})
	}
	if len(r.entries) != 12 || r.entries["99"] == nil {
		t.Errorf("%d entries of 80 kB in 1 MiB, want the newest 12", len(r.entries))
	}
}

func TestLeastRecentlyUsedIsEvicted(t *testing.T) {
	c := New(4 * new(Entry).Size())
	put := func(keys ...string) {
		for _, key := range keys {
			c.Put(key, &Entry{Step: 1})
		}
	}
	put("read", "replaced", "older", "old")
	c.Get("read", 0)
	put("replaced", "new", "newer")
	want := []string{"new", "newer", "read", "replaced"}
	if got := slices.Sorted(maps.Keys(c.entries)); !slices.Equal(got, want) {
		t.Errorf("the cache has %q, want %q", got, want)
	}
}
