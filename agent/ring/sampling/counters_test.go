package sampling

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/sampler"
)

// The node's network counters fall only when the node restarts, whatever becomes of
// its interfaces and of the agent.
func TestNetworkFallsOnlyWhenTheNodeRestarts(t *testing.T) {
	// A full answer, and the three light ones after it.
	type answers struct {
		sum           uint64 // over the interfaces that there are
		agentRestarts bool   // before
		nodeRestarts  bool   // before
		want          uint64
	}
	for name, steps := range map[string][]answers{
		"as ever":                                  {{sum: 100, want: 100}, {sum: 200, want: 200}, {sum: 200, want: 200}},
		"an interface goes":                        {{sum: 100, want: 100}, {sum: 200, want: 200}, {sum: 150, want: 200}, {sum: 170, want: 220}},
		"two go":                                   {{sum: 200, want: 200}, {sum: 150, want: 200}, {sum: 10, want: 200}, {sum: 11, want: 201}},
		"one goes while the agent restarts":        {{sum: 200, want: 200}, {sum: 150, want: 200, agentRestarts: true}, {sum: 170, want: 220}},
		"the agent restarts after one has gone":    {{sum: 200, want: 200}, {sum: 150, want: 200}, {sum: 170, want: 200, agentRestarts: true}, {sum: 180, want: 210}},
		"the node restarts":                        {{sum: 200, want: 200}, {sum: 150, want: 200}, {sum: 10, want: 10, nodeRestarts: true}, {sum: 12, want: 12}},
		"the node restarts, and with it the agent": {{sum: 200, want: 200}, {sum: 150, want: 200}, {sum: 10, want: 10, nodeRestarts: true, agentRestarts: true}, {sum: 12, want: 12}},
	} {
		t.Run(name, func(t *testing.T) {
			log := slog.New(slog.DiscardHandler)
			r := ring.Open(ring.Config{Dir: "ring", FS: vfs.NewMem(), Resolution: 15 * time.Second, Retention: time.Hour, DiskTimeout: time.Minute}, log, prometheus.NewRegistry())
			defer r.Close()
			slot, boot, sum := int64(start), int64(start-1000), uint64(0)
			k := fetch(func(form kubelet.Form) kubelet.Response {
				s := model.Sample{Start: boot}
				s.Set(model.Measured, uint64(slot))
				s.Set(model.CPUTotal, uint64(slot-boot)*1e9)
				if form == kubelet.Full {
					s.Set(model.NetworkRx, sum)
					s.Set(model.NetworkTx, sum/2)
					s.Set(model.NetworkTxErrors, sum/2)
				}
				return kubelet.Response{Form: form, Status: 200, Scrape: model.Scrape{Groups: []model.PodSamples{{Samples: []model.Sample{s}}}}}
			})
			var s *sampler.Sampler
			var want []uint64
			for i, step := range steps {
				if sum = step.sum; step.nodeRestarts {
					boot = slot - 5
				}
				if i == 0 || step.agentRestarts {
					s = sampler.New(sampler.Config{Node: "node-1", Resolution: 15 * time.Second}, k, r, log, prometheus.NewRegistry())
				}
				for range 4 {
					if err := s.Sample(t.Context(), slot); err != nil {
						t.Fatal(err)
					}
					slot += 15
				}
				want = append(want, step.want)
			}
			if got := stored(t, r, model.NetworkRx); !slices.Equal(got, want) {
				t.Errorf("networkRx %d, want %d", got, want)
			}
			for i := range want {
				want[i] /= 2
			}
			for _, m := range []model.Metric{model.NetworkTx, model.NetworkTxErrors} {
				if got := stored(t, r, m); !slices.Equal(got, want) {
					t.Errorf("%v %d, want %d", m, got, want)
				}
			}
		})
	}
}

// stored are the node's values of a metric in the ring.
func stored(t *testing.T, r *ring.Ring, m model.Metric) (values []uint64) {
	t.Helper()
	var d chunk.Decoder
	for b, err := range r.Chunks(t.Context(), model.Query{From: start, To: start + 3600, Metrics: model.MetricsOf(m)}) {
		if err != nil {
			t.Fatal(err)
		}
		c, err := chunk.Parse(b)
		if err != nil {
			t.Fatal(err)
		}
		for d.Reset(c); d.Next(); {
			if v, ok := d.Row().Get(m); ok {
				values = append(values, v)
			}
		}
	}
	return values
}
