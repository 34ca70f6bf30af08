package node

import (
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/agent/collect"
)

// BenchmarkRead measures one reading of this machine.
func BenchmarkRead(b *testing.B) {
	dirs := Dirs{Proc: "/proc", Sys: "/sys", HostRoot: "/"}
	for _, source := range []collect.Source{NewProc(dirs, "n", resolution), NewHost(dirs, "n", resolution)} {
		b.Run(string(source.Spec().Name), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				out := collect.NewSamples(collect.Config{Node: "n"}, source.Spec(), time.Now())
				if err := source.Read(b.Context(), out); err != nil {
					b.Skip(err)
				}
				samples, _ := out.Result()
				b.ReportMetric(float64(len(samples)), "series")
			}
		})
	}
}
