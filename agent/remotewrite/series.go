package remotewrite

import (
	"cmp"
	"context"
	"iter"
	"maps"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/series"
)

// A History has the samples of the node; *ring.Ring is one.
type History interface {
	// Latest returns the slot that was appended last.
	Latest() (slot int64, s model.Scrape, ok bool)
	// Scrape returns the newest slot up to to, if that is one of the last two.
	Scrape(to int64) (slot int64, s model.Scrape, ok bool)
	Pods(ctx context.Context, q model.Query) ([]model.PodRef, error)
	Chunks(ctx context.Context, q model.Query) iter.Seq2[[]byte, error]
}

// lookBack is how many seconds before the first slot are looked through for measurements
// that come again: the sampler drops those that are older.
const lookBack = 120

// A maker makes series of what the history has.
type maker struct {
	history History
	node    string
	labels  []exposition.Label // of all series

	columns  []model.Metric // all metrics, in their order: each is its own index
	families []exposition.Family
	names    []name // of families, then that of exposition.StartTime

	decoder  chunk.Decoder
	recent   recent
	entities []series.Series    // of one pod
	own      []exposition.Label // of one entity
	plain    identity
	cadvisor identity
	samples  []sample
}

func newMaker(h History, node string, external map[string]string) *maker {
	m := &maker{history: h, node: node, families: exposition.Families()}
	for c := range model.NumMetrics {
		m.columns = append(m.columns, c)
	}
	for name, value := range external {
		m.labels = append(m.labels, exposition.Label{Name: name, Value: value})
	}
	for i := range m.families {
		f := &m.families[i]
		m.names = append(m.names, name{family: f.Name, help: f.Help(), counter: f.Metric.Counter()})
	}
	m.names = append(m.names, name{family: exposition.StartTime, help: exposition.StartTimeHelp})
	return m
}

// groups returns the node, which is the zero PodRef, and the pods that may have samples
// in some slots, each name once. It comes before add for these slots.
func (m *maker) groups(ctx context.Context, from, to int64) ([]model.PodRef, error) {
	if m.recent = newRecent(m.history, from, to); m.recent.slot != 0 {
		return m.recent.groups, nil
	}
	pods, err := m.history.Pods(ctx, model.Query{Pods: true, From: from, To: to})
	return groupsOf(pods), err
}

// groupsOf makes groups of pods that are in order.
func groupsOf(pods []model.PodRef) []model.PodRef {
	all := append([]model.PodRef{{}}, pods...)
	for i := range all {
		all[i].UID = ""
	}
	return slices.Compact(all)
}

// add adds what a pod, or the node, has of some slots to a request. With an error, that
// is what could be read.
func (m *maker) add(ctx context.Context, r *request, pod model.PodRef, from, to int64) error {
	m.entities = m.entities[:0]
	var err error
	if !m.recent.read(m, pod) {
		err = m.read(ctx, pod, from, to)
	}
	for i := range m.entities {
		s := &m.entities[i]
		s.Finish()
		kind := model.Containers
		switch {
		case pod == model.PodRef{}:
			kind = model.Nodes
		case s.Name == "":
			kind = model.Pods
		}
		m.entity(r, kind, pod, s, from)
	}
	if pod == (model.PodRef{}) {
		err = cmp.Or(err, m.addVolumes(ctx, r, from, to))
	}
	return err
}

// addVolumes adds the node's volumes, which are few.
func (m *maker) addVolumes(ctx context.Context, r *request, from, to int64) (failed error) {
	all := map[model.PodRef]*series.Series{}
	take := func(claim model.PodRef, slot int64, sample *model.Sample) {
		if all[claim] == nil {
			all[claim] = &series.Series{}
			all[claim].Reset("", m.columns)
		}
		all[claim].Add(slot, sample.Start, &sample.Values)
	}
	if m.recent.slot != 0 {
		for _, v := range m.recent.volumes {
			take(v.Pod, m.recent.slot, &v.Samples[0])
		}
	} else {
		q := model.Query{Pods: true, Volumes: true, From: from, To: to, Metrics: model.AllMetrics}
		failed = m.rows(ctx, q, take)
	}
	for _, claim := range slices.SortedFunc(maps.Keys(all), model.PodRef.Compare) {
		all[claim].Finish()
		m.entity(r, model.Volumes, claim, all[claim], from)
	}
	return failed
}

// read reads the samples of a pod, all its UIDs, into entities.
func (m *maker) read(ctx context.Context, pod model.PodRef, from, to int64) error {
	q := model.Query{
		Pods: pod != model.PodRef{}, Namespace: pod.Namespace, Pod: pod.Name, From: from - lookBack, To: to, Metrics: model.AllMetrics,
	}
	return m.rows(ctx, q, func(_ model.PodRef, slot int64, sample *model.Sample) { m.take(slot, sample) })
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
func (m *maker) take(slot int64, sample *model.Sample) {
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

// entity adds the series of one entity, from a slot on.
func (m *maker) entity(r *request, kind model.Kinds, pod model.PodRef, s *series.Series, from int64) {
	var has uint32 // in any slot
	for _, p := range s.Points() {
		has |= p.Has
	}
	identify := func(id identity, cadvisor bool) identity {
		m.own = exposition.AppendLabels(append(m.own[:0], m.labels...), m.node, kind, pod, s.Name, cadvisor)
		return r.identity(id, m.own)
	}
	m.plain = identify(m.plain, false)
	cadvisor := m.plain
	if kind == model.Nodes {
		m.cadvisor = identify(m.cadvisor, true)
		cadvisor = m.cadvisor
	}
	for i := range m.families {
		f := &m.families[i]
		if f.Of&kind == 0 || has&(1<<f.Metric) == 0 {
			continue
		}
		perBase := float64(f.Metric.Describe().Unit.PerBase)
		m.collect(s, from, func(p *series.Point) (float64, bool) {
			return float64(s.Values(p)[f.Metric]) / perBase, p.Has&(1<<f.Metric) != 0
		})
		id := m.plain
		if f.Cadvisor {
			id = cadvisor
		}
		m.send(r, id, &m.names[i])
	}
	if kind == model.Containers {
		m.collect(s, from, func(p *series.Point) (float64, bool) { return float64(p.Start()), p.Start() > 0 })
		m.send(r, m.plain, &m.names[len(m.families)])
	}
}

// collect takes the samples of one series, one for each measurement, however often it was
// sampled.
func (m *maker) collect(s *series.Series, from int64, value func(*series.Point) (x float64, ok bool)) {
	m.samples = m.samples[:0]
	last := int64(0)
	for i := range s.Points() {
		p := &s.Points()[i]
		x, ok := value(p)
		if !ok {
			continue
		}
		at := p.Slot
		if p.Has&(1<<model.Measured) != 0 {
			at = int64(s.Values(p)[model.Measured])
		}
		if at <= last {
			continue
		}
		last = at
		if p.Slot >= from {
			m.samples = append(m.samples, sample{at * 1000, x})
		}
	}
}

func (m *maker) send(r *request, id identity, n *name) {
	if len(m.samples) > 0 {
		r.add(id, n, m.samples)
	}
}
