package scrape

import (
	"context"
	"io"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/agent/collect"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/sampler"
)

// minInterval is the shortest time between two requests. One for cAdvisor's metrics costs the kubelet
// of a full node about half a second of CPU.
const minInterval = time.Minute

// A Client requests a path of the kubelet, and calls read with the body. It fails if read does, or if
// the body is incomplete.
type Client interface {
	ReadMetrics(ctx context.Context, path string, read func(io.Reader) error) error
}

// An endpoint is a path of the kubelet, with the metrics to keep from it.
type endpoint struct {
	client Client
	path   string
	text   *textReader
	spec   collect.Spec
}

func newEndpoint(source labelled.Source, path string, client Client, node string, resolution time.Duration) endpoint {
	allowed := allowList{}
	for _, family := range labelled.Families() {
		if family.Source == source {
			for _, name := range family.Metrics() {
				allowed[name] = name
			}
		}
	}
	interval, phase := schedule(node+path, resolution)
	return endpoint{client: client, path: path, text: newTextReader(allowed), spec: collect.Spec{
		Name: source, Interval: interval, Phase: phase,
		Target: labels.FromStrings("job", "kubelet", "metrics_path", path),
	}}
}

// schedule returns the interval of an endpoint, which is a whole number of slots and divides a block,
// and the offset of its request. A hash of key chooses the slot, and a time from 5 to 35 % of it. The
// kubelet has then usually responded before the summary is due.
func schedule(key string, resolution time.Duration) (interval, phase time.Duration) {
	const block = model.BlockSeconds * time.Second
	interval = resolution
	for interval < block && (interval < minInterval || block%interval != 0) {
		interval += resolution
	}
	window := resolution * 30 / 100
	moment := sampler.Moment(key, interval/resolution*window)
	return interval, moment/window*resolution + resolution*5/100 + moment%window
}

// Spec implements [collect.Source].
func (e *endpoint) Spec() collect.Spec { return e.spec }

// read requests the endpoint, and calls add for each allowed sample.
func (e *endpoint) read(ctx context.Context, add func(sample)) error {
	return e.client.ReadMetrics(ctx, e.path, func(body io.Reader) error { return e.text.read(body, add) })
}
