package scraper

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// maxSpareNames limits the descriptions of metrics that no account includes, in bytes: those of targets that are
	// refused. maxTargetNames is the part of one target, which is about 4000 names.
	maxSpareNames, maxTargetNames = 8 << 20, 1 << 20
	// metricOverhead is the memory of a description without its texts, in bytes.
	metricOverhead = 128
	// A metric that a target no longer serves stays in its catalog for lingerFor, so that each aggregator sees it. Queries
	// may omit the nodes of a job that has never had their metric. maxLingering limits such metrics, in bytes.
	lingerFor, maxLingering = 2 * targets.ConfirmEvery, 16 << 10
	// maxLargest is the length of [targets.Status.Largest].
	maxLargest = 10
)

type metric struct {
	targets.Metric
	series int
}

// textBytes counts a quarter of the help, because only the memory holds it, and not each block.
func (m *metric) textBytes() int { return len(m.Help) / 4 }

func metricBytes(m targets.Metric) int { return metricOverhead + len(m.Name) + len(m.Help) }

// A metricSet has the metrics of a target, by name.
type metricSet map[string]*metric

// largest returns the metrics with the most series.
func (set metricSet) largest() []targets.Count {
	all := make([]targets.Count, 0, len(set))
	for name, m := range set {
		all = append(all, targets.Count{Metric: name, Series: m.series})
	}
	slices.SortFunc(all, func(a, b targets.Count) int { return cmp.Or(b.Series-a.Series, cmp.Compare(a.Metric, b.Metric)) })
	return slices.Clone(all[:min(len(all), maxLargest)])
}

// sorted describes the metrics, sorted by name.
func (set metricSet) sorted() []targets.Metric {
	all := make([]targets.Metric, 0, len(set))
	for _, name := range slices.Sorted(maps.Keys(set)) {
		all = append(all, set[name].Metric)
	}
	return all
}

// A catalog describes the metrics of a target. It is immutable.
type catalog struct {
	targets.Catalog
	metrics []targets.Metric
	// spareBytes is its part of [maxSpareNames]. It is 0 if the metrics are those of the cache.
	spareBytes int
	// expires is zero unless some metrics only linger.
	expires time.Time
}

func (c *catalog) hasExpired() bool { return !c.expires.IsZero() && time.Now().After(c.expires) }

func newCatalog(t *targets.Target, metrics []targets.Metric) *catalog {
	c := &catalog{metrics: metrics}
	c.Namespace = t.Labels.Get(model.NamespaceLabel)
	c.Job = t.Labels.Get(targets.JobLabel)
	c.Workload = targets.WorkloadOf(t.Labels.Get(model.PodLabel))
	c.Trusted = !t.Confined
	if len(metrics) > 0 {
		hash := sha256.New()
		_ = json.NewEncoder(hash).Encode(metrics) // cannot fail for strings
		c.Hash = hex.EncodeToString(hash.Sum(nil)[:16])
	}
	return c
}

// setCatalog replaces the catalog. nil means that the target's metrics are unknown.
func (l *loop) setCatalog(c *catalog) {
	if old := l.catalog.Swap(c); old != nil {
		l.scraper.budget.releaseNames(old.spareBytes)
	}
}

// catalogCache reports the metrics of the cache.
func (l *loop) catalogCache(t *targets.Target) {
	lingering := l.lingering()
	metrics := append(l.cache.metrics.sorted(), lingering...)
	slices.SortFunc(metrics, func(a, b targets.Metric) int { return cmp.Compare(a.Name, b.Name) })
	c := newCatalog(t, metrics)
	if len(lingering) > 0 {
		c.expires = time.Now().Add(lingerFor)
	}
	l.setCatalog(c)
	l.cache.metricsChanged = false
}

// lingering returns the metrics of the catalog that the cache has just lost.
func (l *loop) lingering() (all []targets.Metric) {
	c := l.catalog.Load()
	if c == nil || c.spareBytes > 0 || !l.cache.metricsChanged {
		return nil
	}
	room := maxLingering
	for _, m := range c.metrics {
		if l.cache.metrics[m.Name] == nil && metricBytes(m) <= room {
			room -= metricBytes(m)
			all = append(all, m)
		}
	}
	return all
}

// catalogUnstored reports the metrics of a target whose series are not stored. Aggregators conclude from a catalog that a
// result does not need the target. So it has none unless there is room for all its metrics.
func (l *loop) catalogUnstored(t *targets.Target, metrics []targets.Metric) {
	size := 0
	for _, m := range metrics {
		size += metricBytes(m)
	}
	if size == 0 || size > maxTargetNames || !l.scraper.budget.reserveNames(size) {
		l.setCatalog(nil)
		return
	}
	c := newCatalog(t, metrics)
	c.spareBytes = size
	l.setCatalog(c)
}

// keepCatalog reports the last metrics of a target that is no longer stored, if it had any.
func (l *loop) keepCatalog(t *targets.Target) {
	if c := l.catalog.Load(); c != nil && c.spareBytes == 0 {
		l.catalogUnstored(t, c.metrics)
	}
}

// reserveNames takes some bytes of [maxSpareNames], and reports whether they were free.
func (b *budget) reserveNames(bytes int) bool {
	if b.spareNames.Add(int64(bytes)) > maxSpareNames {
		b.releaseNames(bytes)
		return false
	}
	return true
}

func (b *budget) releaseNames(bytes int) { b.spareNames.Add(-int64(bytes)) }
