package remotewrite

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
)

// A History provides the node's samples. *ring.Ring implements it.
type History interface {
	// Latest returns the slot that was appended last.
	Latest() (slot int64, s model.Scrape, ok bool)
	Pods(ctx context.Context, q model.Query) ([]model.PodRef, error)
	Chunks(ctx context.Context, q model.Query) iter.Seq2[[]byte, error]
}

// maxAge is the maximum age of a measurement at its slot, in seconds. The sampler drops older ones.
const maxAge = 120

// A seriesBuilder is the [remotewrite.Feed] of the ring. It converts the history's samples into series.
type seriesBuilder struct {
	history    History
	resolution time.Duration
	encoders   map[model.Kinds]*encoder
	columns    []model.Metric // all metrics in order, so a metric is its own index

	decoder  chunk.Decoder
	ticks    []tick            // of the last call of Groups
	entities []columnar.Series // of one pod
}

func newSeriesBuilder(h History, a Agent, external map[string]string) *seriesBuilder {
	target := exposition.Target{Node: a.Node, KubePrometheus: a.KubePrometheus}
	m := &seriesBuilder{history: h, resolution: a.Resolution, encoders: newEncoders(target, external)}
	for c := range model.NumMetrics {
		m.columns = append(m.columns, c)
	}
	return m
}

// withLookback calls read with a slot far enough before from to find the store's newest sample or
// marker of each series: a measurement may precede a marker, and the marker follows the
// series' last sample by missed slots or a pause.
func (m *seriesBuilder) withLookback(from int64, read func(from int64) error) error {
	if read(from-maxAge-(maxMissed+1)*int64(m.resolution/time.Second)-staleAfter(m.resolution)) == nil {
		return nil
	}
	// After a disk failure, the earlier slots may be unreadable. They must not delay
	// new samples, so read again without them.
	return read(from)
}

// Groups prepares Add for the slots from from to to. It returns the node, which is the zero Group,
// and the pods that may have samples or end in these slots. Pods of the same name share a group.
func (m *seriesBuilder) Groups(ctx context.Context, from, to int64) ([]remotewrite.Group, error) {
	var pods []model.PodRef
	err := m.withLookback(from, func(from int64) error {
		var podsErr, ticksErr error
		pods, podsErr = m.history.Pods(ctx, model.Query{Pods: true, From: from, To: to})
		m.ticks, ticksErr = m.readTimeline(ctx, from, to)
		return cmp.Or(podsErr, ticksErr)
	})
	groups := make([]remotewrite.Group, 1, len(pods)+1)
	for _, pod := range pods {
		groups = append(groups, remotewrite.Group{Namespace: pod.Namespace, Name: pod.Name})
	}
	return slices.Compact(groups), err
}

// Add adds the samples and stale markers of a pod, or of the node, in some of the slots that Groups
// was last called with. If it returns an error, it has still added the samples that it could read.
func (m *seriesBuilder) Add(ctx context.Context, r *remotewrite.Request, group remotewrite.Group, from, to int64) error {
	pod := model.PodRef{Namespace: group.Namespace, Name: group.Name}
	err := m.withLookback(from, func(from int64) error { return m.read(ctx, pod, from, to) })
	for i := range m.entities {
		m.encoders[kindOf(pod, m.entities[i].Name)].addSeries(r, pod, &m.entities[i], m.ticksUntil(to), from)
	}
	if pod == (model.PodRef{}) {
		err = cmp.Or(err, m.addVolumes(ctx, r, from, to))
	}
	return err
}

func kindOf(pod model.PodRef, container string) model.Kinds {
	switch {
	case pod == model.PodRef{}:
		return model.Nodes
	case container == "":
		return model.Pods
	}
	return model.Containers
}

// addVolumes adds the node's volumes, which are few.
func (m *seriesBuilder) addVolumes(ctx context.Context, r *remotewrite.Request, from, to int64) error {
	all := map[model.PodRef]*columnar.Series{}
	err := m.withLookback(from, func(from int64) error {
		clear(all)
		q := model.Query{Pods: true, Volumes: true, From: from, To: to, Metrics: model.AllMetrics}
		return m.rows(ctx, q, nil, func(h *chunk.Header, slot int64, sample *model.Sample) {
			if all[h.Pod] == nil {
				all[h.Pod] = &columnar.Series{}
				all[h.Pod].Reset("", m.columns)
			}
			all[h.Pod].Add(slot, sample.Start, &sample.Values)
		})
	})
	for _, claim := range slices.SortedFunc(maps.Keys(all), model.PodRef.Compare) {
		m.encoders[model.Volumes].addSeries(r, claim, all[claim], m.ticksUntil(to), from)
	}
	return err
}

// read loads the samples of a pod, across all its UIDs, into entities.
func (m *seriesBuilder) read(ctx context.Context, pod model.PodRef, from, to int64) error {
	m.entities = m.entities[:0]
	q := model.Query{Pods: pod != model.PodRef{}, Namespace: pod.Namespace, Pod: pod.Name, From: from, To: to, Metrics: model.AllMetrics}
	return m.rows(ctx, q, nil, m.addSample)
}

// rows passes the samples that match a query to visit. If wanted is not nil, rows skips the chunks
// for which it returns false. It returns the last error.
func (m *seriesBuilder) rows(ctx context.Context, q model.Query, wanted func(*chunk.Header) bool, visit func(*chunk.Header, int64, *model.Sample)) (failed error) {
	for b, err := range m.history.Chunks(ctx, q) {
		var c chunk.Chunk
		if err == nil {
			c, err = chunk.ParseLike(b, model.PodRef{Namespace: q.Namespace, Name: q.Pod})
		}
		if err != nil {
			failed = err
			continue
		}
		if wanted != nil && !wanted(&c.Header) {
			continue
		}
		for m.decoder.Reset(c); m.decoder.Next(); {
			if row := m.decoder.Row(); row.Slot >= q.From && row.Slot <= q.To {
				visit(&c.Header, row.Slot, &row.Sample)
			}
		}
		if err := m.decoder.Err(); err != nil {
			failed = err
		}
	}
	return failed
}

// addSample adds a sample to entities.
func (m *seriesBuilder) addSample(_ *chunk.Header, slot int64, sample *model.Sample) {
	i := 0
	for i < len(m.entities) && m.entities[i].Name != sample.Name {
		i++
	}
	if i == len(m.entities) {
		m.entities = slices.Grow(m.entities, 1)[:i+1] // reuses the memory of an earlier pod
		m.entities[i].Reset(sample.Name, m.columns)
	}
	m.entities[i].Add(slot, sample.Start, &sample.Values)
}
