package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/prompb"
	"github.com/prometheus/prometheus/promql/parser"
	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/rollcall-metrics/rollcall/e2e/harness/panels"
)

const (
	// copyWindow is the period that is copied at once. Prometheus rejects samples that are more
	// than an hour older than its newest.
	copyWindow = 30 * time.Minute
	// writeSize is the approximate size of a write request in bytes. The stores accept 32 MiB.
	writeSize = 2 << 20
)

// A copier copies the samples of some metrics from an aggregator to stores.
type copier struct {
	client  *http.Client
	source  string // URL
	stores  []*store
	metrics []string
	until   time.Time // end of the period that was copied
}

// metricNames returns the names of the metrics that the queries read.
func metricNames(queries []panels.Query) ([]string, error) {
	var names []string
	for _, q := range queries {
		_, params := panels.Range{Step: resolution}.Request(q, time.Time{})
		expr, err := parser.NewParser(parser.Options{}).ParseExpr(params.Get("query"))
		if err != nil {
			return nil, err
		}
		parser.Inspect(expr, func(node parser.Node, _ []parser.Node) error {
			if selector, ok := node.(*parser.VectorSelector); ok {
				names = append(names, selector.Name)
			}
			return nil
		})
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// catchUp copies all complete slots that have not been copied yet.
func (c *copier) catchUp(ctx context.Context) error {
	for {
		newest := time.Now().Truncate(resolution).Add(-resolution)
		if !c.until.Before(newest) {
			break
		}
		from, to := c.until, c.until.Add(min(copyWindow, newest.Sub(c.until)))
		g, ctx := errgroup.WithContext(ctx)
		g.SetLimit(2)
		for _, metric := range c.metrics {
			g.Go(func() error { return c.copy(ctx, metric, from, to) })
		}
		if err := g.Wait(); err != nil {
			return err
		}
		c.until = to
	}
	for _, s := range c.stores {
		if err := s.flush(ctx, c.client); err != nil {
			return err
		}
	}
	return nil
}

// copy copies the samples of a metric in (from, to].
func (c *copier) copy(ctx context.Context, metric string, from, to time.Time) error {
	series, err := c.read(ctx, metric, from, to)
	if err != nil {
		return fmt.Errorf("read %s: %w", metric, err)
	}
	for len(series) > 0 {
		size := 0
		for size < min(len(series), writeSize) {
			_, _, n := protowire.ConsumeField(series[size:])
			if n < 0 {
				return fmt.Errorf("read %s: %w", metric, protowire.ParseError(n))
			}
			size += n
		}
		request := s2.EncodeSnappy(nil, series[:size])
		series = series[size:]
		for _, s := range c.stores {
			if _, err := c.post(ctx, s.url+"/api/v1/write", request); err != nil {
				return fmt.Errorf("write %s: %w", metric, err)
			}
		}
	}
	return nil
}

// read returns samples as an encoded [prompb.WriteRequest]. It does not decode them,
// because the result of a remote read has the same encoding.
func (c *copier) read(ctx context.Context, metric string, from, to time.Time) ([]byte, error) {
	request, err := (&prompb.ReadRequest{Queries: []*prompb.Query{{
		StartTimestampMs: from.UnixMilli() + 1, EndTimestampMs: to.UnixMilli(),
		Matchers: []*prompb.LabelMatcher{{Name: model.MetricNameLabel, Value: metric}},
	}}}).Marshal()
	if err != nil {
		return nil, err
	}
	response, err := c.post(ctx, c.source+"/api/v1/read", s2.EncodeSnappy(nil, request))
	if err != nil {
		return nil, err
	}
	if response, err = s2.Decode(nil, response); err != nil {
		return nil, err
	}
	_, _, tagSize := protowire.ConsumeTag(response)
	if tagSize < 0 {
		return nil, protowire.ParseError(tagSize)
	}
	result, n := protowire.ConsumeBytes(response[tagSize:])
	return result, protowire.ParseError(n)
}

// post sends a protobuf message that is compressed with Snappy.
func (c *copier) post(ctx context.Context, url string, message []byte) ([]byte, error) {
	header := http.Header{"Content-Type": {"application/x-protobuf"}, "Content-Encoding": {"snappy"}}
	return send(ctx, c.client, http.MethodPost, url, header, bytes.NewReader(message))
}
