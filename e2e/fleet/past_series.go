package main

import (
	"context"
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/agent/collect"
	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/block"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// A pastBlock is a block of a story's labelled series. Unlike those of an agent, it has no log.
type pastBlock struct {
	block.Builder
	covered period.Period
	// since is when the sources were first read, and scrapedSince when scraping began, in Unix seconds.
	since, scrapedSince int64
	// scraped is the period of the last batch of [labelled.Scrape].
	scraped period.Period
}

// Append implements [collect.Store]. It is not safe for concurrent use.
func (b *pastBlock) Append(batch labelled.Batch) {
	if b.covered.Empty() {
		b.covered.From = batch.Period.From
	}
	b.covered.To = max(b.covered.To, batch.Period.To)
	since := b.since
	if batch.Source == labelled.Scrape {
		b.scraped = batch.Period
		since = b.scrapedSince
	}
	b.Add(&batch, since)
}

// AddScraped implements scraper.Store. A story has too few series to fill a block.
func (b *pastBlock) AddScraped(_ time.Time, samples []labelled.Sample) {
	b.Builder.AddScraped(samples, b.scraped, b.scrapedSince)
}

// writeSeries stores the node's labelled series of a period.
func (d disk) writeSeries(ctx context.Context, past period.Period) error {
	n, since := d.node, model.SlotOf(time.Unix(past.From, 0), storyInterval)
	open := &pastBlock{since: since, scrapedSince: past.From}
	collector := collect.New(collect.Config{Node: n.name}, n.cfg.ExtraSources, open, n.log, prometheus.NewRegistry())
	scrapes, err := newPastScrapes(n.role, past.From)
	if err != nil {
		return fmt.Errorf("%s: %w", n.name, err)
	}
	n.scrapes = scrapes
	for slot := past.From; slot < past.To; slot += storySlot {
		collector.Collect(ctx, time.Unix(slot, 0))
		scrapes.writeUntil(slot+storySlot, open)
		if next := slot + storySlot; next%model.BlockSeconds != 0 && next < past.To {
			continue
		}
		var id filestore.ID
		id.Kind, id.Seq, id.From, id.To = filestore.KindSeries, uint64(open.covered.From), open.covered.From, open.covered.To
		payload, err := open.Encode()
		if err == nil {
			err = d.ownSeries.Put(ctx, id, payload)
		}
		if err != nil {
			return fmt.Errorf("%s: write the series from %d: %w", n.name, id.From, err)
		}
		*open = pastBlock{since: since, scrapedSince: past.From}
	}
	return nil
}
