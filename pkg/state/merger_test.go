package state

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

func TestOutlinesOfShuffledAndRepeatedBlocks(t *testing.T) {
	seen := func(serial uint64, at int64, track, ip string) Version {
		return Version{Serial: serial, At: at, Object: &Object{Labels: Labels{{"track", track}}, Pod: &Pod{IP: ip}}}
	}
	block := func(from, to int64, versions ...Version) Log {
		l := Log{Watched: period.Set{{From: from, To: to}}}
		if len(versions) > 0 {
			l.Histories = []History{{Ref{Kind: KindPod, Name: "cart"}, versions}}
		}
		return l
	}
	for name, blocks := range map[string][]Log{
		"seen after an inferred end": {
			block(100, 300, seen(5, 100, "a", ""), Version{Serial: 5, At: 200}),
			block(300, 400, seen(5, 300, "a", "")),
		},
		"deleted after an inferred end": {
			block(100, 300, seen(5, 100, "a", ""), Version{Serial: 5, At: 200}),
			block(300, 400, seen(5, 300, "a", ""), Version{Serial: 6, At: 350}),
		},
		"absent before an inferred end": {
			block(100, 400, seen(4, 100, "a", ""), seen(5, 110, "a", "ip"), Version{Serial: 5, At: 300}),
			block(200, 250),
		},
		"a label changes back": {
			block(100, 200, seen(1, 100, "a", ""), seen(2, 110, "a", "ip")),
			block(200, 300, seen(2, 110, "a", "ip"), seen(3, 210, "b", "ip")),
			block(300, 400, seen(4, 300, "a", "ip"), seen(5, 310, "a", ""), Version{Serial: 6, At: 350}),
		},
	} {
		t.Run(name, func(t *testing.T) {
			want := Merge(blocks...).Histories[0].Outline()
			random, logs := rand.New(rand.NewPCG(1, 2)), slices.Repeat(blocks, 2)
			for range 200 {
				m, order := NewMerger(true), random.Perm(len(logs))
				for _, i := range order {
					m.Add(logs[i])
				}
				got := m.Log().Histories[0].Outline()
				if !reflect.DeepEqual(got, want) {
					t.Fatalf("order %v: got %v, want %v", order, got.Versions, want.Versions)
				}
			}
		})
	}
}
