package eval

import (
	"slices"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/bounded"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

const (
	// maxRollupBytes limits a [RollupCache]. That is two weeks of about 2000 series.
	maxRollupBytes = 8 << 20
	// maxBytesForSources is the size up to which it also keeps series that are not scraped. That holds two weeks of throttling
	// on a full node, and leaves the rest to the rules on scraped series.
	maxBytesForSources = 2 << 20
	// spanBytes is the memory of a span without its series, and rollupBytes the memory of a series without its labels.
	spanBytes, rollupBytes = 208, 96
	// maxOversized limits the operations that a cache remembers as having too many series, to about 200 KiB.
	maxOversized = 1024
	// rollupLifetime is how long an unused span is kept.
	rollupLifetime = 16 * time.Minute
)

// A RollupCache keeps the spans of long windows between requests. It is safe for concurrent use.
type RollupCache struct {
	spans *bounded.Map[rollupKey, []seriesRollup]
	// oversized has the windows that had too many series for rollups.
	oversized *bounded.Map[windowKey, struct{}]

	mu sync.Mutex
	// labels lets all spans of a series share one copy.
	labels     map[labels.Labels]labels.Labels
	labelBytes int
	expired    time.Time // when labels was last rebuilt
}

// A selectorKey identifies the series of a selector. Scraped series may have the same labels as those of another source.
type selectorKey struct {
	node      string
	source    labelled.Source
	selection Selection
}

// A rollupKey identifies the series of a selector in one span.
type rollupKey struct {
	selector selectorKey
	span     span
}

// A windowKey identifies the windows of a selector that end on one day.
type windowKey struct {
	selector selectorKey
	window   time.Duration
	day      int64
}

// NewRollupCache returns an empty cache.
func NewRollupCache() *RollupCache {
	return &RollupCache{
		spans:     bounded.NewMap[rollupKey, []seriesRollup](maxRollupBytes, rollupLifetime),
		oversized: bounded.NewMap[windowKey, struct{}](maxOversized, rollupLifetime),
		labels:    map[labels.Labels]labels.Labels{},
	}
}

// put keeps the series of a span, unless there is no room.
func (c *RollupCache) put(key rollupKey, series []seriesRollup) {
	c.mu.Lock()
	defer c.mu.Unlock()
	bytes := spanBytes + len(series)*rollupBytes
	limit := maxRollupBytes
	if key.selector.source != labelled.Scrape {
		limit = maxBytesForSources
	}
	if c.spans.Size()+c.labelBytes+bytes > limit {
		return
	}
	series = slices.Clone(series)
	for i := range series {
		series[i].labels = c.intern(series[i].labels)
	}
	c.spans.Put(key, series, bytes)
}

// intern returns the shared copy of some labels. The caller holds c.mu.
func (c *RollupCache) intern(series labels.Labels) labels.Labels {
	if shared, known := c.labels[series]; known {
		return shared
	}
	c.labels[series] = series
	c.labelBytes += rollupBytes + int(series.ByteSize())
	return series
}

// expire drops the unused spans and their labels, at most once a minute.
func (c *RollupCache) expire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.expired) < time.Minute {
		return
	}
	c.expired = time.Now()
	c.oversized.Expire()
	c.spans.Expire()
	c.labels = map[labels.Labels]labels.Labels{}
	c.labelBytes = 0
	for _, series := range c.spans.Values() {
		for _, s := range series {
			c.intern(s.labels)
		}
	}
}
