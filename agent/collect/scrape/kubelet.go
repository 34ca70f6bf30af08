package scrape

import (
	"context"
	"strconv"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/agent/collect"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

// Kubelet is the source for the kubelet's metrics about itself.
type Kubelet struct{ endpoint }

// NewKubelet returns the source for a node. resolution is the length of a slot.
func NewKubelet(client Client, node string, resolution time.Duration) *Kubelet {
	return &Kubelet{newEndpoint(labelled.Kubelet, "/metrics", client, node, resolution)}
}

// Read implements [collect.Source].
func (k *Kubelet) Read(ctx context.Context, out *collect.Samples) error {
	var pairs []string
	return k.read(ctx, func(s sample) {
		pairs = pairs[:0]
		s.labels.Range(func(l labels.Label) {
			switch l.Name {
			case model.MetricNameLabel:
			case labels.BucketLabel:
				pairs = append(pairs, l.Name, normalBound(l.Value))
			default:
				pairs = append(pairs, l.Name, l.Value)
			}
		})
		out.Add(s.name, s.value, pairs...)
	})
}

// normalBound returns a bucket's bound as Prometheus 3 stores it, such as "1.0" for "1".
func normalBound(le string) string {
	bound, err := strconv.ParseFloat(le, 64)
	if err != nil {
		return le
	}
	return labels.FormatOpenMetricsFloat(bound)
}
