package remotewrite

import (
	"context"
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// scrapedShards is the number of groups of scraped series. At the default limit of a node, each has about one request.
const scrapedShards = 64

// A scrapedFeed is the [remotewrite.Feed] of scraped series. They may have thousands of names, or all the same one, so its groups
// are shards by a hash of the labels. Stored marks name them by their numbers, in two digits.
type scrapedFeed struct {
	*sourceFeed

	// shards holds the series of the period loaded, from one pass over the store, until the last shard is added.
	shards [][]scrapedSeries
	loaded period.Period
	// partial is set if a read error has ended that pass.
	partial bool
}

type scrapedSeries struct {
	labels  labels.Labels
	samples []byte
	count   int
	hash    uint64
	last    int64 // the time of the newest sample, in Unix milliseconds
}

func newScrapedFeed(a Agent, external map[string]string, h History, early *earlySamples) *scrapedFeed {
	f := &scrapedFeed{sourceFeed: newSourceFeed(labelled.Scrape, a, external, h, early)}
	for i := range scrapedShards {
		// The stored position has the shard as the group's name.
		f.metrics = append(f.metrics, remotewrite.Group{Name: fmt.Sprintf("%02d", i)})
	}
	return f
}

// First differs from that of other sources, because time that is incomplete still has samples.
func (f *scrapedFeed) First(ctx context.Context, from, to int64) (int64, error) {
	c, err := f.collection(ctx, period.Period{From: from, To: to + 1 + f.lag()})
	if len(c.Enabled) == 0 {
		return to + 1, err
	}
	return max(from, c.Enabled.Bounds().From-f.lag()), err
}

// Groups also drops the shards of an earlier attempt, which may lack the newest samples.
func (f *scrapedFeed) Groups(ctx context.Context, from, to int64) ([]remotewrite.Group, error) {
	groups, err := f.sourceFeed.Groups(ctx, from, to)
	f.shards = nil
	f.running = runningPods{}
	if from <= f.started && f.readUntil(to) >= f.started {
		f.running = runningAfterStart(ctx, f.history, f.started)
	}
	return groups, err
}

func (f *scrapedFeed) Add(ctx context.Context, r *remotewrite.Request, group remotewrite.Group, from, to int64) error {
	var err error
	if wanted := (period.Period{From: from, To: f.readUntil(to) + 1}); f.shards == nil || f.loaded != wanted || f.partial {
		f.shards, err = f.load(ctx, wanted)
		f.loaded, f.partial = wanted, err != nil
	}
	shard := slices.Index(f.metrics, group)
	for _, s := range f.shards[shard] {
		f.labels = f.labels[:0]
		s.labels.Range(func(l labels.Label) { f.labels = append(f.labels, exposition.Label{Name: l.Name, Value: l.Value}) })
		f.labels = remotewrite.WithExternal(f.labels, f.external)
		f.early.note(group, s.hash, s.last)
		r.Add(remotewrite.Metadata{}, f.labels, s.samples, s.count) // The store has no types or help texts.
	}
	if shard == scrapedShards-1 {
		f.shards = nil
	}
	return err
}

// load returns the shards of a period. After an error, they have the series up to it.
func (f *scrapedFeed) load(ctx context.Context, p period.Period) ([][]scrapedSeries, error) {
	shards := make([][]scrapedSeries, scrapedShards)
	start := p.From
	if len(f.running.pods) > 0 { // The last sample of a pod that has gone may have been sent already.
		start = min(start, f.started-storeLookback)
	}
	for s, err := range f.reader.Select(ctx, start*1000, p.To*1000-1, nil) {
		if err != nil {
			return shards, err
		}
		if s.Source != labelled.Scrape || s.Labels.Get(nameLabel) == targets.MarkerMetric {
			continue
		}
		hash := labels.StableHash(s.Labels)
		points := f.unsentPoints(&s, hash, p.From, p.To-1)
		if len(points) == 0 {
			continue
		}
		one := scrapedSeries{labels: s.Labels, count: len(points), hash: hash, last: points[len(points)-1].T}
		for _, point := range points {
			one.samples = remotewrite.AppendSample(one.samples, point.T, point.V)
		}
		shard := hash % scrapedShards
		shards[shard] = append(shards[shard], one)
	}
	return shards, nil
}
