package direct

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// BenchmarkSlot stores a slot of a node with 30 pods, and reads it as the snapshot does.
func BenchmarkSlot(b *testing.B) {
	var scrape model.Scrape
	for i := range 30 {
		samples := []model.Sample{{}, {Name: "app"}, {Name: "proxy"}}
		scrape.Groups = append(scrape.Groups, model.PodSamples{Pod: model.PodRef{Namespace: "shop", Name: fmt.Sprint("web-", i), UID: "uid"}, Samples: samples[:2+i%2]})
	}
	random := rand.New(rand.NewPCG(1, 1))
	h := history{resolution: 15 * time.Second}
	b.ReportAllocs()
	for slot := int64(model.BlockSeconds); b.Loop(); slot += 15 {
		for _, g := range scrape.Groups {
			for i := range g.Samples {
				for _, m := range []model.Metric{model.CPU, model.Usage, model.WorkingSet, model.RSS} {
					g.Samples[i].Set(m, random.Uint64N(1000)<<12)
				}
			}
		}
		if err := h.Append(slot, &scrape); err != nil {
			b.Fatal(err)
		}
		h.Scrape(slot)
		h.expire(slot - model.BlockSeconds)
	}
}
