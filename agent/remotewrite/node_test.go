package remotewrite

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/testing/remotewritetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// A node is sampled, and says what a Prometheus that misses nothing would have of it.
type node struct {
	t      *testing.T
	ring   *ring.Ring
	newest *exposition.Newest
	want   remotewritetest.Points
	slot   int64 // the next
	// scrape returns the samples of a slot. Without any, the slot is missed.
	scrape func(slot int64) *model.Scrape
}

const slotSeconds = 15

// newNode is of a node whose samples begin some time ago.
func newNode(t *testing.T, ago time.Duration) *node {
	t.Helper()
	r := ring.Open(ring.Config{Dir: "ring", FS: vfs.NewMem(), Resolution: slotSeconds * time.Second, Retention: 24 * time.Hour, DiskTimeout: time.Minute},
		slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	n := &node{t: t, ring: r, newest: exposition.NewNewest(exposition.Target{Node: "node-1"}), want: remotewritetest.Points{}, scrape: scrapeOf, slot: model.SlotOf(time.Now().Add(-ago), slotSeconds*time.Second)}
	t.Cleanup(func() { _ = r.Close() })
	return n
}

// sample samples all slots up to now.
func (n *node) sample() { n.sampleUntil(time.Now()) }

func (n *node) sampleUntil(end time.Time) {
	n.t.Helper()
	for ; n.slot <= end.Unix(); n.slot += slotSeconds {
		s := n.scrape(n.slot)
		if len(s.Groups) == 0 {
			continue
		}
		if err := n.ring.Append(n.slot, s); err != nil {
			n.t.Fatal(err)
		}
		for i := range s.Groups {
			for j := range s.Groups[i].Samples {
				n.newest.Add(s.Groups[i].Pod, n.slot, &s.Groups[i].Samples[j])
			}
		}
		for i := range s.Volumes {
			n.newest.AddVolume(s.Volumes[i].Pod, n.slot, &s.Volumes[i].Samples[0])
		}
		n.note()
	}
}

// note notes what the exposition has now.
func (n *node) note() {
	families, _ := n.newest.Gather()
	for _, f := range families {
		for _, m := range f.Metric {
			at, value := m.GetTimestampMs(), m.Gauge.GetValue()+m.Counter.GetValue()
			switch f.GetName() {
			case "resource_scrape_error":
				continue
			case exposition.StartTime:
				at = measured(n.slot) * 1000
			}
			series := seriesOf(f, m)
			if _, ok := n.want[series][at]; !ok {
				n.want.Set(series, at, value)
			}
		}
	}
}

func seriesOf(f *dto.MetricFamily, m *dto.Metric) string {
	labels := []string{fmt.Sprintf("__name__=%q", f.GetName()), `cluster="test"`}
	for _, l := range m.Label {
		labels = append(labels, fmt.Sprintf("%s=%q", l.GetName(), l.GetValue()))
	}
	slices.Sort(labels)
	return strings.Join(labels, ",")
}

// measured is when the kubelet measured what a slot has: every second slot repeats the
// measurement before.
func measured(slot int64) int64 { return slot - slot%(2*slotSeconds) - 3 }

// scrapeOf is of the node, a pod that is replaced by another of its name every half hour,
// and one that has two containers.
func scrapeOf(slot int64) *model.Scrape {
	at := measured(slot)
	entity := func(name string, start int64) model.Sample {
		s := model.Sample{Name: name, Start: start}
		s.Set(model.Measured, uint64(at))
		s.Set(model.CPUTotal, uint64(at-start)*1e8)
		s.Set(model.WorkingSet, uint64(at%977)<<20)
		if slot%(4*slotSeconds) == 0 {
			s.Set(model.RootFS, uint64(at%991)<<20)
			if name == "" {
				s.Set(model.NetworkRxErrors, uint64(at-start))
			}
		}
		return s
	}
	born := slot - slot%1800 - 100
	uid := fmt.Sprint(born / 1800 % 2) // the younger is not always the last
	var volumes []model.PodSamples
	if slot%(4*slotSeconds) == 0 {
		v := model.Sample{}
		v.Set(model.FSUsed, uint64(slot%983))
		volumes = append(volumes, model.PodSamples{Pod: model.PodRef{Namespace: "shop", Name: "data"}, Samples: []model.Sample{v}})
	}
	return &model.Scrape{Volumes: volumes, Groups: []model.PodSamples{
		{Samples: []model.Sample{entity("", 1000)}},
		{Pod: model.PodRef{Namespace: "shop", Name: "cart", UID: uid}, Samples: []model.Sample{entity("", born), entity("app", born)}},
		{Pod: model.PodRef{Namespace: "shop", Name: "pay", UID: "x"}, Samples: []model.Sample{entity("", 2000), entity("app", 2001), entity("proxy", 2002)}},
	}}
}
