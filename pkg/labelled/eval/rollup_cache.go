package eval

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/prometheus/model/labels"
)

const (
	// maxRollupBytes limits a [Rollups]. That is two weeks of about 2000 series. Queries read spans in order, so evicting the
	// least recently used would keep none that the next one needs.
	maxRollupBytes = 8 << 20
	// spanBytes is the memory of a span without its series, and rollupBytes that of a series without its labels.
	spanBytes, rollupBytes = 192, 96
	// rollupsLifetime is how long an unused span is kept.
	rollupsLifetime = 16 * time.Minute
)

// Rollups keeps the spans of long windows between requests. The zero value is empty. It is safe for concurrent use.
type Rollups struct {
	mu    sync.Mutex
	spans map[rollupKey]*keptSpan
	// labels lets all spans of a series share one copy.
	labels  map[labels.Labels]labels.Labels
	bytes   int
	expired time.Time
}

type rollupKey struct {
	node      string
	selection Selection
	span      span
	// tooMany is set instead of span for the note that a window has had too many series on a day.
	tooMany struct {
		window time.Duration
		day    int64
	}
}

type keptSpan struct {
	series []seriesRollup
	used   time.Time
}

// get returns the series of a span, which must not be modified.
func (d *Rollups) get(key rollupKey) (_ []seriesRollup, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	kept := d.spans[key]
	if kept == nil {
		return nil, false
	}
	kept.used = time.Now()
	return kept.series, true
}

// put keeps the series of a span, unless there is no room.
func (d *Rollups) put(key rollupKey, series []seriesRollup) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.bytes >= maxRollupBytes || d.spans[key] != nil {
		return
	}
	if d.spans == nil {
		d.spans = map[rollupKey]*keptSpan{}
		d.labels = map[labels.Labels]labels.Labels{}
	}
	series = slices.Clone(series)
	d.count(series)
	for i := range series {
		series[i].labels = d.labels[series[i].labels]
	}
	d.spans[key] = &keptSpan{series, time.Now()}
}

// count adds the memory of a span, and its labels.
func (d *Rollups) count(series []seriesRollup) {
	d.bytes += spanBytes + len(series)*rollupBytes
	for _, s := range series {
		if _, known := d.labels[s.labels]; !known {
			d.labels[s.labels] = s.labels
			d.bytes += rollupBytes + int(s.labels.ByteSize())
		}
	}
}

// expire drops the unused spans, at most once a minute.
func (d *Rollups) expire() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Since(d.expired) < time.Minute {
		return
	}
	d.expired = time.Now()
	maps.DeleteFunc(d.spans, func(_ rollupKey, kept *keptSpan) bool { return time.Since(kept.used) > rollupsLifetime })
	d.labels = map[labels.Labels]labels.Labels{}
	d.bytes = 0
	for _, kept := range d.spans {
		d.count(kept.series)
	}
}
