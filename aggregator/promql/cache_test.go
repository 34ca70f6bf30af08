package promql

import (
	"fmt"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
)

// Panels of an hour and of a day, refreshed in turn, both find what they had, and no more
// than the day is kept.
func TestCacheOfTwoPanels(t *testing.T) {
	const minute, hour = int64(60_000), 60 * int64(60_000)
	r := newResultCache(maxCacheBytes)
	key := labels.FromStrings("namespace", "shop")
	for now := 100 * hour; now < 130*hour; now += 5 * minute {
		for _, span := range []int64{24 * hour, hour} {
			cached := r.get("", now-span)
			if cached == nil && now > 100*hour {
				t.Fatalf("%d min: nothing is known of the last %d h", now/minute, span/hour)
			}
			if cached != nil {
				for at := cached.start; at <= cached.end; at += minute {
					if v := cached.groups[key][(at-cached.start)/minute]; v != float64(at) {
						t.Fatalf("%d min: the value at %d is %v", now/minute, at, v)
					}
				}
				if most := 24*hour + 10*minute; cached.end-cached.start > most {
					t.Fatalf("%d min are kept", (cached.end-cached.start)/minute)
				}
			}
			k := &cacheEntry{start: now - span, end: now - 2*minute, step: minute, used: time.UnixMilli(now), span: span, spanAt: time.UnixMilli(now)}
			var values []float64
			for at := k.start; at <= k.end; at += minute {
				values = append(values, float64(at))
			}
			k.groups = groupValues{key: values}
			r.put("", k)
		}
	}
	if r.bytes != r.entries[""].size() {
		t.Errorf("%d bytes are counted, %d are kept", r.bytes, r.entries[""].size())
	}
}

// An entry that has few steps may still hold the memory of many.
func TestCacheStaysWithinItsLimit(t *testing.T) {
	r := newResultCache(1 << 20)
	for i := range 100 {
		r.put(fmt.Sprint(i), &cacheEntry{step: 1, used: time.Unix(int64(i), 0), groups: groupValues{labels.EmptyLabels(): make([]float64, 1, 10_000)}})
	}
	if len(r.entries) != 12 || r.entries["99"] == nil {
		t.Errorf("%d entries of 80 kB in 1 MiB, want the newest 12", len(r.entries))
	}
}
