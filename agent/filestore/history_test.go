package filestore

import (
	"bytes"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// BenchmarkChunks compares a ring and its copy on disk: two hours of 110 pods.
func BenchmarkChunks(b *testing.B) {
	open := func(node string) *Store {
		dir, log := b.TempDir(), slog.New(slog.DiscardHandler)
		r := ring.Open(ring.Config{Dir: dir, Resolution: 15 * time.Second, Retention: 24 * time.Hour}, log, prometheus.NewRegistry())
		s := Open(Config{Dir: dir + "/copies", Node: node, Ring: r, Budget: 64 << 20, Retention: 24 * time.Hour}, log)
		b.Cleanup(func() { _, _ = s.Close(), r.Close() })
		return s
	}
	node, holder := open("n"), open("holder")
	for slot := int64(0); slot <= 8*block; slot += 15 {
		scrape := &model.Scrape{Groups: []model.PodSamples{{Samples: make([]model.Sample, 1)}}}
		for pod := range 110 {
			samples := []model.Sample{{}, {Name: "app"}}
			for m := range model.Metric(6) {
				samples[0].Set(m, uint64(slot*slot))
				samples[1].Set(m, uint64(slot*slot))
			}
			ref := model.PodRef{Namespace: fmt.Sprint("ns", pod/10), Name: fmt.Sprint("pod", pod), UID: fmt.Sprintf("%036d", pod)}
			scrape.Groups = append(scrape.Groups, model.PodSamples{Pod: ref, Samples: samples})
		}
		must(b, node.cfg.Ring.Append(start+slot, scrape))
	}
	var stream bytes.Buffer
	must(b, holder.Hold("n", "grant"))
	must(b, node.Send(b.Context(), &stream, "n", Want{}, false))
	must(b, holder.Receive(b.Context(), "n", &stream, nil))
	for _, query := range []struct {
		name string
		model.Query
	}{
		{"node", model.Query{To: 1 << 40}},
		{"pod", model.Query{Pods: true, Namespace: "ns5", Pod: "pod55", To: 1 << 40}},
		{"pods", model.Query{Pods: true, To: 1 << 40}},
	} {
		for _, s := range []*Store{node, holder} {
			h, _ := s.History("n")
			b.Run(query.name+"/"+s.cfg.Node, func(b *testing.B) {
				for b.Loop() {
					for _, err := range h.Chunks(b.Context(), query.Query) {
						must(b, err)
					}
				}
			})
		}
	}
}
