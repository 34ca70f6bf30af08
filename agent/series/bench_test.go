package series

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
)

// BenchmarkFullNode stores and queries 3 h of 4000 series at one minute: 25 metrics of 160 containers. Each
// container has its own times, as in cAdvisor, and two metrics in five change.
func BenchmarkFullNode(b *testing.B) {
	n, rnd := newNode(b), rand.New(rand.NewPCG(1, 2))
	n.close()
	n.budget = 1 << 30
	n.start()
	samples := make([]labelled.Sample, 4000)
	for i := range samples {
		samples[i] = labelledtest.Sample(fmt.Sprint("container_metric_total_", i%25), 0, "container", "app", "image", "unknown", "instance", "node-1",
			"job", "kubelet", "metrics_path", "/metrics/cadvisor", "namespace", "shop", "node", "node-1", "pod", fmt.Sprint("web-5d8f7c9b6-", i/25))
	}
	began := time.Now()
	for at := int64(start); at < start+3*3600; at += 60 {
		var age int64
		for i := range samples {
			if i%25 == 0 {
				age = rnd.Int64N(15_000)
			}
			if samples[i].T = at*1000 - age; i%5 < 2 {
				samples[i].V += float64(rnd.IntN(10_000))
			}
		}
		n.Append(labelledtest.Batch(labelled.Cadvisor, at, time.Minute, samples...))
		must(b, n.Flush(b.Context()))
	}
	b.Logf("%v per minute, %d KiB on disk", time.Since(began)/(3*60), n.Status().UsedBytes>>10)

	one := []*labels.Matcher{labels.MustNewMatcher(labels.MatchEqual, "__name__", "container_metric_total_0")}
	for _, q := range []struct {
		name     string
		seconds  int64
		matchers []*labels.Matcher
	}{{"metric/5m", 300, one}, {"metric/3h", 3 * 3600, one}, {"all/3h", 3 * 3600, nil}} {
		b.Run(q.name, func(b *testing.B) {
			b.ReportAllocs()
			p := period.Period{From: start + 3*3600 - q.seconds, To: start + 3*3600}
			for b.Loop() {
				_, err := n.Reader("a").Collections(b.Context(), p)
				must(b, err)
				for _, err := range n.Reader("a").Select(b.Context(), p.From*1000, p.To*1000, q.matchers) {
					must(b, err)
				}
			}
		})
	}
}

// BenchmarkLongQuery reads up to a day of one metric with 9600 series. The time per point should not grow.
func BenchmarkLongQuery(b *testing.B) {
	const day = 24 * 3600
	n, rnd := newNode(b), rand.New(rand.NewPCG(1, 2))
	n.close()
	n.budget = 1 << 30
	n.start()
	samples := make([]labelled.Sample, 9600)
	for i := range samples {
		samples[i] = labelledtest.Sample("requests_total", 0, "namespace", "shop", "node", "node-1", "pod", fmt.Sprint("web-5d8f7c9b6-", i/96), "path", fmt.Sprint("/", i%96))
	}
	for at := int64(start); at < start+day; at += 60 {
		for i := range samples {
			samples[i].T = at * 1000
			samples[i].V += float64(rnd.IntN(100))
		}
		n.Append(labelledtest.Batch(labelled.Cadvisor, at, time.Minute, samples...))
		if (at-start)%900 == 0 {
			must(b, n.Flush(b.Context()))
		}
	}
	b.Logf("%d KiB on disk", n.Status().UsedBytes>>10)
	for _, hours := range []int64{3, 6, 12, 24} {
		b.Run(fmt.Sprint(hours, "h"), func(b *testing.B) {
			points := 0
			for b.Loop() {
				for s, err := range n.Reader("a").Select(b.Context(), (start+day-hours*3600)*1000, (start+day)*1000, nil) {
					must(b, err)
					points += len(s.Points)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(points), "ns/point")
		})
	}
}
