package remotewrite

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
	"github.com/rollcall-metrics/rollcall/pkg/testing/remotewritetest"
)

// discard takes everything.
type discard struct{ bytes int }

func (d *discard) RoundTrip(r *http.Request) (*http.Response, error) {
	n, _ := io.Copy(io.Discard, r.Body)
	d.bytes += int(n)
	resp := remotewritetest.Response(204, "")
	resp.Header.Set("X-Prometheus-Remote-Write-Samples-Written", "1000000000")
	return resp, nil
}

// A benched node appends slots, and sends them to a store that takes everything.
type benched struct {
	testing.TB
	ring   *ring.Ring
	sender *Sender
	feed   *seriesBuilder
	to     discard
	scrape func(slot int64) *model.Scrape
	slot   int64
}

func newBenched(b testing.TB, pods int) *benched {
	n := &benched{TB: b, slot: model.SlotOf(time.Now(), slotSeconds*time.Second)}
	n.scrape = func(slot int64) *model.Scrape { return fullScrape(pods, slot) }
	n.ring = ring.Open(ring.Config{Dir: b.TempDir(), Resolution: slotSeconds * time.Second, Retention: time.Hour, DiskTimeout: time.Minute}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	b.Cleanup(func() { _ = n.ring.Close() })
	n.connect(testConfig, &n.to)
	return n
}

// connect replaces the sender.
func (n *benched) connect(cfg remotewrite.Config, to http.RoundTripper) {
	agent := Agent{Node: "node-1", Resolution: slotSeconds * time.Second, Dir: n.TempDir()}
	agent.adjust = func(o *remotewrite.Options) { o.Transport, n.feed = to, o.Feed.(*seriesBuilder) }
	n.sender = New(cfg, agent, n.ring, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
}

func (n *benched) sample(slots int) {
	for range slots {
		if err := n.ring.Append(n.slot, n.scrape(n.slot)); err != nil {
			n.Fatal(err)
		}
		n.slot += slotSeconds
	}
}

// send sends all that there is, and returns the CPU time for it.
func (n *benched) send() time.Duration {
	began := cpu(n)
	if err := n.sender.summary.CatchUp(n.Context()); err != nil {
		n.Fatal(err)
	}
	return cpu(n) - began
}

// BenchmarkSlot sends one slot of a node whose pods have two containers each, without TLS.
func BenchmarkSlot(b *testing.B) {
	for _, pods := range []int{30, 110} {
		b.Run(fmt.Sprint(pods, " pods"), func(b *testing.B) {
			n := newBenched(b, pods)
			n.sample(60) // a block
			n.send()
			samples, bytes := n.sender.progress().Written, n.to.bytes
			var used time.Duration
			b.ReportAllocs()
			for b.Loop() {
				b.StopTimer()
				n.sample(1)
				b.StartTimer()
				used += n.send()
			}
			b.ReportMetric(used.Seconds()*1000/float64(b.N)/slotSeconds, "millicores")
			b.ReportMetric(float64(n.sender.progress().Written-samples)/float64(b.N), "samples/op")
			b.ReportMetric(float64(n.to.bytes-bytes)/float64(b.N), "sent-B/op")
		})
	}
}

// BenchmarkHour sends an hour of a full node's history, as after a store was away.
func BenchmarkHour(b *testing.B) {
	n := newBenched(b, 110)
	var used time.Duration
	for b.Loop() {
		b.StopTimer()
		n.sample(3600 / slotSeconds)
		b.StartTimer()
		used += n.send()
	}
	b.ReportMetric(used.Seconds()*1000/float64(b.N), "cpu-ms/op")
	b.ReportMetric(float64(n.to.bytes)/float64(b.N), "sent-B/op")
}

// cpu is the CPU time that the process has used.
func cpu(b testing.TB) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// fullScrape has all metrics that kubelets give.
func fullScrape(pods int, slot int64) *model.Scrape {
	entity := func(name string, of model.Kinds, seed int) model.Sample {
		s := model.Sample{Name: name, Start: 1e9}
		for m := range model.CPUWindow {
			rare := m == model.NetworkRx || m == model.NetworkTx || m == model.RootFS || m == model.Logs || m == model.Ephemeral
			if m.Describe().Of&of != 0 && (!rare || slot%60 == 0) {
				s.Set(m, uint64(slot)*uint64(seed+int(m)+1)*977)
			}
		}
		s.Set(model.Measured, uint64(slot-5))
		return s
	}
	s := &model.Scrape{Groups: []model.PodSamples{{Samples: []model.Sample{entity("", model.Nodes, 1)}}}}
	for i := range pods {
		s.Groups = append(s.Groups, model.PodSamples{
			Pod:     model.PodRef{Namespace: fmt.Sprintf("team-%02d", i/10), Name: fmt.Sprintf("service-%03d-6b8f9c7d5-x2k4q", i), UID: fmt.Sprintf("0b0c3c1e-5f0e-4a3d-9f0e-%012d", i)},
			Samples: []model.Sample{entity("", model.Pods, i), entity("app", model.Containers, i+1), entity("proxy", model.Containers, i+2)},
		})
	}
	return s
}
