package filestore

import (
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

func blockID(kind string, i int64) ID {
	return ID{kind, ring.BlockID{Seq: 1 << 63, Period: period.Period{From: start + i*block, To: start + (i+1)*block}}}
}

func TestSeriesGiveWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, holder := newAgent(t, "n", ample).sample(0, 6), newAgent(t, "holder", copyOverhead+5*pageSize)
		for i := range int64(4) {
			must(t, node.Put(t.Context(), blockID(KindSeries, i+2), []byte("series")))
		}
		check := func(slots int64, series int) {
			t.Helper()
			holder.mustFetch("n", node)
			holder.has("n", 0, slots)
			got, c := holder.Blocks("n", KindSeries), holder.report("n")
			if len(got) != series || series > 0 && got[series-1] != blockID(KindSeries, 5) || c.EvictedBefore != 0 || c.Bytes != slots/3*pageSize {
				t.Fatalf("series %v, report %+v", got, c)
			}
			holder.restart(func() {})
			if n := holder.mustFetch("n", node); n != headerSize {
				t.Errorf("%d bytes were fetched again", n)
			}
		}
		check(6, 3)
		node.sample(6, 12)
		check(12, 1)
		node.sample(12, 15)
		check(15, 0)

		holder.restart(func() { holder.cfg.Budget = ample })
		time.Sleep(refetchAfter + tidyEvery)
		check(15, 4)
	})
}

// A list that is too long loses its oldest series, and no source sends those again.
func TestWantOfLongRetention(t *testing.T) {
	w := Want{After: 1, Kind: "any"}
	const blocks = 100 * 96
	for i := range int64(blocks) {
		w.Have = append(w.Have, blockID(kindSamples, i), blockID(KindSeries, i))
	}
	w.limit()
	text, _ := json.Marshal(w)
	got, err := ParseWant(text)
	if err != nil || len(text) > MaxWant {
		t.Fatalf("%d bytes: %v", len(text), err)
	}
	source := &sender{seriesAfter: got.SeriesAfter, has: map[ID]int64{}}
	for _, id := range got.Have {
		source.sent(id)
	}
	for i := range int64(blocks + 1) {
		if isNew := i == blocks; source.wanted(blockID(kindSamples, i)) != isNew || source.wanted(blockID(KindSeries, i)) != isNew {
			t.Fatalf("block %d of %d is wanted wrongly", i, blocks)
		}
	}
}
