package series

import (
	"context"
	"fmt"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/block"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// List implements [labelled.Lister].
func (r *reader) List(ctx context.Context, l *labelled.Listing) error {
	scanner := &block.Scanner{Filter: block.Filter{Matchers: l.Matchers, Skip: l.Skip}}
	for _, at := range r.blocks(around(l.Start, l.End)) {
		var found []labels.Labels
		err := r.read(ctx, at, func(c contents) (err error) {
			found, err = listBlock(c, scanner, l)
			return err
		})
		if err != nil {
			return fmt.Errorf("list the series of %s: %w", r.node, err)
		}
		// Found may wait for the network, so it must not run while the open block is locked.
		for _, series := range found {
			if err := l.Found(series); err != nil {
				return err
			}
		}
	}
	return nil
}

// listBlock returns the series of a block that a listing finds.
func listBlock(c contents, scanner *block.Scanner, l *labelled.Listing) (found []labels.Labels, failed error) {
	var points []aggregate.Point
	err := c.Select(scanner, func(s block.Series) {
		var err error
		points, err = s.Chunk.AppendPoints(points[:0])
		if err != nil {
			failed = err
		} else if labelled.HasValue(aggregate.Between(points, l.Start, l.End)) {
			found = append(found, s.Labels)
		}
	})
	if err != nil {
		return nil, err
	}
	return found, failed
}
