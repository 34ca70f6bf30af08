package usage

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// BenchmarkRead sums up a day of a node with 30 pods and 45 containers, and says how large
// the answer is.
func BenchmarkRead(b *testing.B) {
	dice := rand.New(rand.NewPCG(1, 1))
	var chunks [][]byte
	for block := range int64(96) {
		for p := range 30 {
			names := []string{"", "app", "proxy"}[:2+p%2]
			c := chunk.NewBuilder(chunk.Header{Pod: model.PodRef{Namespace: "shop", Name: fmt.Sprintf("cart-5dc9c6f44c-%05d", p)}, Block: t0 + block*900, Resolution: 15 * time.Second})
			samples := make([]model.Sample, len(names))
			for slot := range int64(60) {
				for i, name := range names {
					s := &samples[i]
					s.Name = name
					s.Set(model.CPU, uint64(20_000_000*(1+dice.NormFloat64()/4)))
					s.Set(model.CPUTotal, uint64(block*60+slot)*300_000_000+dice.Uint64N(1_000_000))
					s.Set(model.WorkingSet, 100<<20+4096*dice.Uint64N(2000))
				}
				if err := c.Append(t0+block*900+slot*15, samples); err != nil {
					b.Fatal(err)
				}
			}
			chunks = append(chunks, c.AppendChunk(nil))
		}
	}
	q := Query("", t0, t0+86399)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := read(b, q, stored(chunks...)); err != nil {
			b.Fatal(err)
		}
	}
}
