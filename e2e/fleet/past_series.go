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
	since   int64 // when the sources were first read, in Unix seconds
}

// Append implements [collect.Store]. It is not safe for concurrent use.
func (b *pastBlock) Append(batch labelled.Batch) {
	if b.covered.Empty() {
		b.covered.From = batch.Period.From
	}
	b.covered.To = batch.Period.To
	b.Add(&batch, b.since)
}

// writeSeries stores the node's labelled series of a period.
func (d disk) writeSeries(ctx context.Context, past period.Period) error {
	n, since := d.node, model.SlotOf(time.Unix(past.From, 0), storyInterval)
	open := &pastBlock{since: since}
	collector := collect.New(collect.Config{Node: n.name}, n.cfg.ExtraSources, open, n.log, prometheus.NewRegistry())
	for slot := past.From; slot < past.To; slot += storySlot {
		collector.Collect(ctx, time.Unix(slot, 0))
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
		*open = pastBlock{since: since}
	}
	return nil
}
