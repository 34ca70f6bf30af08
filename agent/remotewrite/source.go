package remotewrite

import (
	"context"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
)

// maxAhead limits how far the current sampling interval of a source may end in the future, in seconds.
const maxAhead = 600

// A sourceFeed is the [remotewrite.Feed] of one source's labelled series. Its groups are the source's metrics,
// each with its name in Group.Name.
type sourceFeed struct {
	reader   labelled.Reader
	source   labelled.Source
	target   exposition.Target
	external map[string]string
	metrics  []remotewrite.Group

	interval int64 // seconds
	// since is the time from which Newest looks for readings. It begins at the sender's start: after a
	// crash, the stored readings may end before the mark, which would look like a clock that was set back.
	since int64

	// newest is the last result of Newest. ahead extends a batch that ends there to the present, and is otherwise zero.
	newest int64
	ahead  period.Period
	// started is when the agent began, in Unix seconds.
	started      int64
	hasReadAhead bool

	early   *earlySamples
	history History
	running runningPods // zero in most batches

	// Buffers for one series.
	labels  []exposition.Label
	samples []byte
}

func newSourceFeed(source labelled.Source, a Agent, external map[string]string, h History, early *earlySamples) *sourceFeed {
	now := time.Now().Unix()
	f := &sourceFeed{
		reader: a.Series, source: source, external: external, started: now, since: now, history: h, early: early,
		target: exposition.Target{Node: a.Node, KubePrometheus: a.KubePrometheus},
	}
	for _, family := range labelled.Families() {
		if family.Source == source {
			for _, name := range family.Metrics() {
				f.metrics = append(f.metrics, remotewrite.Group{Name: name})
			}
		}
	}
	slices.SortFunc(f.metrics, remotewrite.Group.Compare)
	return f
}

func (f *sourceFeed) SlotSeconds() int64 { return f.interval }

// lag returns by how many seconds a sample may precede the interval in which it was read. cAdvisor
// sets its own timestamps, and a measurement that is new follows the previous reading. Any scraped target may
// begin to set timestamps.
func (f *sourceFeed) lag() int64 {
	switch f.source {
	case labelled.Cadvisor:
		return f.interval
	case labelled.Scrape:
		return labelled.MaxSkew
	default:
		return 0
	}
}

// collection returns the source's collection in a period. It is zero if the source was off.
func (f *sourceFeed) collection(ctx context.Context, p period.Period) (labelled.Collection, error) {
	all, err := f.reader.Collections(ctx, p)
	if i := slices.IndexFunc(all, func(c labelled.Collection) bool { return c.Source == f.source }); i >= 0 {
		return all[i], err
	}
	return labelled.Collection{}, err
}

func (f *sourceFeed) Newest(ctx context.Context) (slot int64, ok bool, err error) {
	now := time.Now().Unix()
	c, err := f.collection(ctx, period.Period{From: min(f.since, now), To: now + maxAhead})
	if err != nil || len(c.Enabled) == 0 {
		return 0, false, err
	}
	f.interval, f.since = max(int64(c.Interval/time.Second), 1), c.Enabled.Bounds().To-1
	f.newest = f.since - f.lag()
	return f.newest, true, nil
}

func (f *sourceFeed) First(ctx context.Context, from, to int64) (int64, error) {
	c, err := f.collection(ctx, period.Period{From: from, To: to + 1 + f.lag()})
	if len(c.Stored) == 0 {
		return to + 1, err
	}
	return c.Stored.Bounds().From - f.lag(), err
}

// Groups returns the source's metrics or shards.
func (f *sourceFeed) Groups(_ context.Context, from, to int64) ([]remotewrite.Group, error) {
	f.early.prepare(from)
	f.ahead = period.Period{}
	if f.lag() > 0 && to >= f.newest {
		f.ahead = period.Period{From: to, To: max(to, f.readableUntil())}
	}
	return slices.Clone(f.metrics), nil
}

// readableUntil returns the end of a batch that reads ahead. The first such batch ends at the agent's start. It may repeat what the
// previous agent has sent, and a store may reject new samples together with the repeats.
func (f *sourceFeed) readableUntil() int64 {
	if !f.hasReadAhead {
		f.hasReadAhead = true
		return f.started
	}
	return time.Now().Unix()
}

func (f *sourceFeed) Add(ctx context.Context, r *remotewrite.Request, metric remotewrite.Group, from, to int64) error {
	described := labelled.FamilyOf(metric.Name)
	meta := remotewrite.Metadata{Type: metricType(described.Type), Help: described.Help}
	name := []*labels.Matcher{labels.MustNewMatcher(labels.MatchEqual, nameLabel, metric.Name)}
	start := from
	to = f.readUntil(to)
	if len(f.running.pods) > 0 { // The last sample of a pod that has gone may have been sent already.
		start -= labelled.MaxSkew
	}
	for s, err := range f.reader.Select(ctx, start*1000, to*1000+999, name) {
		if err != nil {
			return err
		}
		if s.Source != f.source { // A target may have the same metric.
			continue
		}
		hash := labels.StableHash(s.Labels)
		points := f.unsentPoints(&s, hash, from, to)
		if len(points) == 0 {
			continue
		}
		f.early.note(metric, hash, points[len(points)-1].T)
		f.samples = f.samples[:0]
		for _, p := range points {
			f.samples = remotewrite.AppendSample(f.samples, p.T, p.V)
		}
		f.labels = f.target.AppendStoredLabels(f.labels[:0], s.Labels)
		f.labels = remotewrite.WithExternal(append(f.labels, exposition.Label{Name: nameLabel, Value: metric.Name}), f.external)
		r.Add(meta, f.labels, f.samples, len(points))
	}
	return nil
}

func metricType(t labelled.Type) remotewrite.MetricType {
	switch t {
	case labelled.Counter:
		return remotewrite.Counter
	case labelled.Histogram:
		return remotewrite.Histogram
	default:
		return remotewrite.Gauge
	}
}
