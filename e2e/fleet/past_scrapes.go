package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/agent/app"
	"github.com/rollcall-metrics/rollcall/agent/scraper"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/e2e/fleet/story"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// pastScrapes writes what a node's scraper would have stored before the demo started. It scrapes at the start
// of each slot. It is not safe for concurrent use.
type pastScrapes struct {
	all   []*pastTarget
	pools map[string]*targets.Pool
	// next is the first second that is not recorded, in Unix seconds.
	next int64
}

// A pastTarget is an application with the target that aggregators derive from its monitor.
type pastTarget struct {
	*story.Application
	target *targets.Target
	// series has the labels of the application's series, and reports those of [targets.ScrapeMetrics].
	// Each is nil while the store lacks these series.
	series, reports []labels.Labels
}

// newPastScrapes returns the scrapes of a node from a slot on.
func newPastScrapes(n *story.Node, from int64) (*pastScrapes, error) {
	s := &pastScrapes{pools: map[string]*targets.Pool{}, next: from}
	for _, a := range n.Applications() {
		m := monitor.New(&monitor.Config{Interval: story.Resolution}, monitorOf(a))
		if m.Err != nil {
			return nil, fmt.Errorf("the monitor of %s: %w", a.Workload, m.Err)
		}
		for _, r := range monitor.TargetsOf(podOf(a, n.Name), []monitor.Binding{{Pool: m.Pools[0], Service: serviceOf(a)}}) {
			pool, _, err := r.Pool.Resolve(nil) // The monitors refer to no keys.
			if err := errors.Join(r.Err, err); err != nil {
				return nil, fmt.Errorf("the target of %s: %w", a.Name, err)
			}
			s.pools[r.Pool.Name] = pool
			s.all = append(s.all, &pastTarget{Application: a, target: r.Target})
		}
	}
	return s, nil
}

// writeUntil stores the scrapes before a time in Unix seconds.
func (s *pastScrapes) writeUntil(end int64, store scraper.Store) {
	for s.next < end {
		from := s.next
		s.next = min(end, (from/storySlot+1)*storySlot)
		store.Append(labelled.Batch{Source: labelled.Scrape, Period: period.Period{From: from, To: s.next}})
		if from%storySlot == 0 {
			s.scrape(from, store)
		}
	}
}

func (s *pastScrapes) scrape(at int64, store scraper.Store) {
	var samples []labelled.Sample
	for _, t := range s.all {
		samples = t.appendScrape(samples, at)
	}
	store.AddScraped(time.Unix(at, 0), samples)
}

// handOver lets the scraper of an agent continue without a gap. The caller must run the agent at once.
func (s *pastScrapes) handOver(ctx context.Context, a *app.Agent) {
	// A scraper that has targets begins at the next whole second. It must start before that second ends.
	if time.Now().Nanosecond() > 0.7e9 {
		sleep.UntilTick(ctx, time.Second)
	}
	now := time.Now().Unix()
	s.writeUntil(now+1, a.Series())
	if now%storySlot != 0 { // The scraper has another schedule, so its first scrape may be a whole interval away.
		s.scrape(now, a.Series())
	}
	list := &targets.List{Pools: s.pools}
	for _, t := range s.all {
		if t.reports != nil {
			list.Targets = append(list.Targets, t.target)
		}
	}
	a.Scraper().Apply(targets.Update{Hash: "past", List: list})
}

// appendScrape appends the samples of a scrape at a time in Unix seconds, and the stale markers of the series that end.
func (t *pastTarget) appendScrape(samples []labelled.Sample, at int64) []labelled.Sample {
	add := func(series labels.Labels, value float64) {
		samples = append(samples, labelled.Sample{Labels: series, T: 1000 * at, V: value})
	}
	end := func(all *[]labels.Labels) {
		for _, series := range *all {
			add(series, aggregate.Stale(0).V)
		}
		*all = nil
	}
	if at < t.From || at >= t.To {
		end(&t.series)
		end(&t.reports)
		return samples
	}
	var up, scraped int
	known := len(t.series)
	if t.Listens(at) {
		up = 1
		t.Metrics(at, func(metric string, value float64, pairs ...string) {
			if scraped == len(t.series) {
				t.series = append(t.series, t.labelsOf(metric, pairs...))
			}
			add(t.series[scraped], value)
			scraped++
		})
	} else {
		end(&t.series)
	}
	for i, report := range []struct {
		metric string
		value  float64
	}{
		{targets.Up, float64(up)}, {targets.ScrapeDuration, 0.001}, {targets.SeriesAdded, float64(max(0, scraped-known))},
		{targets.SamplesScraped, float64(scraped)}, {targets.SamplesKept, float64(scraped)},
	} {
		if i == len(t.reports) {
			t.reports = append(t.reports, t.labelsOf(report.metric))
		}
		add(t.reports[i], report.value)
	}
	return samples
}

// labelsOf returns the labels of one of the target's series.
func (t *pastTarget) labelsOf(metric string, pairs ...string) labels.Labels {
	b := labels.NewBuilder(t.target.Labels).Set(model.NameLabel, metric)
	for i := 0; i < len(pairs); i += 2 {
		b.Set(pairs[i], pairs[i+1])
	}
	return b.Labels()
}
