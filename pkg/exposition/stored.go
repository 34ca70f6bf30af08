package exposition

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/prometheus/model/labels"
	promvalue "github.com/prometheus/prometheus/model/value"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// lifetime returns how long a value of a labelled series is served. It outlasts one failed reading.
func lifetime(interval time.Duration) time.Duration { return interval * 5 / 2 }

// searchedSeconds is how far back Stored looks for a source's readings. It exceeds the lifetime of
// a value at any useful sampling interval.
const searchedSeconds = 1800

// Stored returns the newest value of each current series of some sources, with the time of its
// measurement. The families are sorted by name.
func (t Target) Stored(ctx context.Context, r labelled.Reader, sources []labelled.Source, now time.Time) ([]*dto.MetricFamily, error) {
	collections, err := r.Collections(ctx, period.Period{From: now.Unix() - searchedSeconds, To: now.Unix() + 1})
	if err != nil {
		return nil, err
	}
	var all []*dto.MetricFamily
	for _, f := range labelled.Families() {
		i := slices.IndexFunc(collections, func(c labelled.Collection) bool { return c.Source == f.Source })
		if i < 0 || !slices.Contains(sources, f.Source) {
			continue
		}
		family, err := t.storedFamily(ctx, r, &f, now.Add(-lifetime(collections[i].Interval)), now)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
		if len(family.Metric) > 0 {
			all = append(all, family)
		}
	}
	return all, nil
}

// storedFamily returns the series of a family that have a point in a period, and have not ended.
func (t Target) storedFamily(ctx context.Context, r labelled.Reader, f *labelled.Family, from, to time.Time) (*dto.MetricFamily, error) {
	var points []point
	histograms := histograms{byLabels: map[string]*dto.Metric{}}
	for _, name := range f.Metrics() {
		matchers := []*labels.Matcher{labels.MustNewMatcher(labels.MatchEqual, nameLabel, name)}
		for s, err := range r.Select(ctx, from.UnixMilli(), to.UnixMilli(), matchers) {
			if err != nil {
				return nil, err
			}
			last := s.Points[len(s.Points)-1]
			switch {
			case s.Source != f.Source, promvalue.IsStaleNaN(last.V):
			case f.Type == labelled.Histogram:
				histograms.add(strings.TrimPrefix(name, f.Name), t.AppendStoredLabels(nil, s.Labels), last.T, last.V)
			default:
				points = append(points, point{pairs(t.AppendStoredLabels(nil, s.Labels)), last.V, last.T})
			}
		}
	}
	family := newFamily(f.Name, f.Help, points, f.Type == labelled.Counter)
	if f.Type == labelled.Histogram {
		family.Type, family.Metric = dto.MetricType_HISTOGRAM.Enum(), histograms.complete()
	}
	return family, nil
}

// histograms joins the series of a family's histograms.
type histograms struct {
	all      []*dto.Metric
	byLabels map[string]*dto.Metric
}

// add adds the value of a series, whose name ends with suffix. at is in Unix milliseconds.
func (h *histograms) add(suffix string, all []Label, at int64, x float64) {
	bound := math.NaN()
	var key strings.Builder
	all = slices.DeleteFunc(all, func(l Label) bool {
		if l.Name != labels.BucketLabel {
			key.WriteString(l.Name + "\xff" + l.Value + "\xff")
			return false
		}
		if parsed, err := strconv.ParseFloat(l.Value, 64); err == nil {
			bound = parsed
		}
		return true
	})
	m := h.byLabels[key.String()]
	if m == nil {
		m = &dto.Metric{Label: pairs(all), TimestampMs: &at, Histogram: &dto.Histogram{}}
		h.byLabels[key.String()], h.all = m, append(h.all, m)
	}
	switch {
	case at != m.GetTimestampMs(): // a reading was stored since the buckets were read
	case suffix == "_sum":
		m.Histogram.SampleSum = &x
	case suffix == "_count":
		m.Histogram.SampleCount = new(uint64(x))
	case !math.IsNaN(bound):
		m.Histogram.Bucket = append(m.Histogram.Bucket, &dto.Bucket{UpperBound: &bound, CumulativeCount: new(uint64(x))})
	}
}

// complete returns the histograms that have a sum and a count, with their buckets in order. The
// encoders would write 0 for a missing part.
func (h *histograms) complete() []*dto.Metric {
	all := slices.DeleteFunc(h.all, func(m *dto.Metric) bool { return m.Histogram.SampleSum == nil || m.Histogram.SampleCount == nil })
	for _, m := range all {
		slices.SortFunc(m.Histogram.Bucket, func(a, b *dto.Bucket) int { return cmp.Compare(a.GetUpperBound(), b.GetUpperBound()) })
	}
	return all
}
