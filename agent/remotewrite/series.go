package remotewrite

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/series"
)

// A History has the samples of the node; *ring.Ring is one.
type History interface {
	// Latest returns the slot that was appended last.
	Latest() (slot int64, s model.Scrape, ok bool)
	Pods(ctx context.Context, q model.Query) ([]model.PodRef, error)
	Chunks(ctx context.Context, q model.Query) iter.Seq2[[]byte, error]
}

// lookBack is how many seconds before the first slot are looked through for measurements
// that come again: the sampler drops those that are older.
const lookBack = 120

// A maker makes series of what the history has.
type maker struct {
	history  History
	encoders map[model.Kinds][]*encoder
	columns  []model.Metric // all metrics, in their order: each is its own index

	decoder  chunk.Decoder
	entities []series.Series // of one pod
}

func newMaker(h History, node string, external map[string]string) *maker {
	m := &maker{history: h, encoders: newEncoders(node, external)}
	for c := range model.NumMetrics {
		m.columns = append(m.columns, c)
	}
	return m
}

// groups returns the node, which is the zero PodRef, and the pods that may have samples
// in the slots from from to to. Each name is returned once, without a UID.
func (m *maker) groups(ctx context.Context, from, to int64) ([]model.PodRef, error) {
	pods, err := m.history.Pods(ctx, model.Query{Pods: true, From: from, To: to})
	all := append([]model.PodRef{{}}, pods...)
	for i := range all {
		all[i].UID = ""
	}
	return slices.Compact(all), err
}

// add adds the samples of a pod, or of the node, in the slots from from to to. If it
// returns an error, it has still added the samples that it could read.
func (m *maker) add(ctx context.Context, r *request, pod model.PodRef, from, to int64) error {
	err := m.read(ctx, pod, from, to)
	for i := range m.entities {
		m.addSeries(r, kindOf(pod, m.entities[i].Name), pod, &m.entities[i], from)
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

func (m *maker) addSeries(r *request, kind model.Kinds, pod model.PodRef, s *series.Series, from int64) {
	s.Finish()
	for _, e := range m.encoders[kind] {
		e.addSeries(r, pod, s, from)
	}
}

// addVolumes adds the node's volumes, which are few.
func (m *maker) addVolumes(ctx context.Context, r *request, from, to int64) error {
	all := map[model.PodRef]*series.Series{}
	q := model.Query{Pods: true, Volumes: true, From: from, To: to, Metrics: model.AllMetrics}
	err := m.rows(ctx, q, func(claim model.PodRef, slot int64, sample *model.Sample) {
		if all[claim] == nil {
			all[claim] = &series.Series{}
			all[claim].Reset("", m.columns)
		}
		all[claim].Add(slot, sample.Start, &sample.Values)
	})
	for _, claim := range slices.SortedFunc(maps.Keys(all), model.PodRef.Compare) {
		m.addSeries(r, model.Volumes, claim, all[claim], from)
	}
	return err
}

// read reads the samples of a pod, all its UIDs, into entities.
func (m *maker) read(ctx context.Context, pod model.PodRef, from, to int64) error {
	m.entities = m.entities[:0]
	q := model.Query{
		Pods: pod != model.PodRef{}, Namespace: pod.Namespace, Pod: pod.Name, From: from - lookBack, To: to, Metrics: model.AllMetrics,
	}
	if err := m.rows(ctx, q, m.take); err == nil {
		return nil
	}
	// After a disk failure, the earlier slots may be unreadable. They must not delay
	// new samples, so read again without them.
	m.entities, q.From = m.entities[:0], from
	return m.rows(ctx, q, m.take)
}

// rows gives the samples that answer a query to take. The error is the last one.
func (m *maker) rows(ctx context.Context, q model.Query, take func(model.PodRef, int64, *model.Sample)) (failed error) {
	for b, err := range m.history.Chunks(ctx, q) {
		var c chunk.Chunk
		if err == nil {
			c, err = chunk.ParseLike(b, model.PodRef{Namespace: q.Namespace, Name: q.Pod})
		}
		if err != nil {
			failed = err
			continue
		}
		for m.decoder.Reset(c); m.decoder.Next(); {
			if row := m.decoder.Row(); row.Slot >= q.From && row.Slot <= q.To {
				take(c.Pod, row.Slot, &row.Sample)
			}
		}
		if err := m.decoder.Err(); err != nil {
			failed = err
		}
	}
	return failed
}

// take adds a sample to entities.
func (m *maker) take(_ model.PodRef, slot int64, sample *model.Sample) {
	i := 0
	for i < len(m.entities) && m.entities[i].Name != sample.Name {
		i++
	}
	if i == len(m.entities) {
		m.entities = slices.Grow(m.entities, 1)[:i+1] // with the memory of an earlier pod's
		m.entities[i].Reset(sample.Name, m.columns)
	}
	m.entities[i].Add(slot, sample.Start, &sample.Values)
}
