package scraper

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/block"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// maxError limits the reason why a target is down, in characters.
const maxError = 400

// store passes the result of a scrape to the store, and updates the status. The marker begins before the samples are
// stored and ends after that, so that no query finds neither.
func (l *loop) store(s *settings, r *reading, took time.Duration, failure error) {
	if l.last.IsZero() {
		l.scraper.sightings.noteFirstScrape(s.target, r.at)
	}
	l.last = r.at
	limit, discarded := errors.AsType[*limitError](failure)
	if discarded {
		l.mark(s, limit.why, r.at)
	}
	status := &targets.Status{ID: l.id, Health: targets.HealthUp, Scraped: r.at.UTC(), Duration: took}
	// The reports come first, so that the target cannot replace them.
	samples := l.appendReports(make([]labelled.Sample, 0, len(l.cache.series)+len(l.reports)), s, r, took, failure == nil)
	if failure == nil {
		samples = l.accept(samples, s, r, status)
	} else {
		samples = l.reject(samples, s, r, status, failure)
	}
	orphans := l.open.replace(append(l.cache.open(), l.reports...))
	if failure == nil { // A series with its own timestamps continues, although it is not open.
		orphans = slices.DeleteFunc(orphans, func(marker labelled.Sample) bool { return l.cache.series[marker.Labels] != nil })
	}
	l.scraper.env.Store.AddScraped(time.Now(), samples)
	if !discarded {
		orphans = append(orphans, l.replaceMarker(labels.EmptyLabels())...)
	}
	l.scraper.storeMarkers(l.scraper.abandoned(s.target.Labels, orphans), r.at)
	l.status.Store(status)
	l.scraper.metrics.observe(status)
}

// accept appends the samples of a successful scrape, and updates the status and the catalog.
func (l *loop) accept(samples []labelled.Sample, s *settings, r *reading, status *targets.Status) []labelled.Sample {
	samples = l.cache.commit(samples, r.at.UnixMilli(), s.pool.TrackTimestampsStaleness)
	status.Series = len(l.cache.series)
	status.Largest = l.cache.metrics.largest()
	status.Notes = r.notes()
	c := l.catalog.Load()
	describesCache := c != nil && c.spareBytes == 0 && !l.cache.metricsChanged && !c.hasExpired()
	if !describesCache {
		l.catalogCache(s.target)
	}
	return samples
}

// reject appends the stale markers of a scrape that has failed, and updates the status and the catalog.
func (l *loop) reject(samples []labelled.Sample, s *settings, r *reading, status *targets.Status, failure error) []labelled.Sample {
	status.Health = targets.HealthDown
	status.Error = strings.ToValidUTF8(fmt.Sprintf("%.*s", maxError, failure.Error()), "")
	_, discarded := errors.AsType[*limitError](failure)
	_, byMonitor := errors.AsType[monitorLimitError](failure)
	var served metricSet
	if discarded || byMonitor {
		served = r.metrics()
		status.Largest = served.largest()
	}

	samples = l.cache.abort(samples, r.at.UnixMilli())
	if byMonitor || l.account.isRefused() {
		l.cache.release()
	}

	switch {
	case discarded && r.hasAllNames():
		l.catalogUnstored(s.target, served.sorted())
	case r.displaced:
		l.keepCatalog(s.target)
	case discarded:
		l.setCatalog(nil)
	case l.catalog.Load() == nil:
		l.catalogCache(s.target)
	case byMonitor: // A new aggregator must learn what is missing.
		l.keepCatalog(s.target)
	}
	return samples
}

// appendReports appends the samples of [targets.ScrapeMetrics].
func (l *loop) appendReports(samples []labelled.Sample, s *settings, r *reading, took time.Duration, up bool) []labelled.Sample {
	values := map[string]float64{
		targets.ScrapeDuration: took.Seconds(),
		targets.SamplesScraped: float64(r.scraped),
		targets.SamplesKept:    float64(r.kept),
		targets.SeriesAdded:    float64(r.added),
	}
	if up {
		values[targets.Up] = 1
	}
	if l.reports == nil {
		for _, m := range targets.ScrapeMetrics() {
			l.reports = append(l.reports, labels.NewBuilder(s.target.Labels).Set(model.NameLabel, m.Name).Labels())
		}
	}
	for _, report := range l.reports {
		samples = append(samples, labelled.Sample{Labels: report, T: r.at.UnixMilli(), V: values[report.Get(model.NameLabel)]})
	}
	return samples
}

// omit records that the scrape at some time was not attempted. cause is the error of [loop.prepare].
func (l *loop) omit(s *settings, at time.Time, cause error) {
	switch {
	case errors.Is(cause, errUnserved): // No result of this agent may have its series.
	case l.scraper.awaitSummary() != nil: // The batch reports that no target is scraped.
	case s.skipped != nil:
		l.mark(s, whySkipped, at)
	case errors.Is(cause, errPodUnseen):
		l.mark(s, whyUnconfirmed, at)
	default:
		l.mark(s, whyCredentials, at)
	}
	if s.skipped != nil {
		l.endNow(s)
	}
	l.keepCatalog(s.target)
	l.status.Store(&targets.Status{ID: l.id, Health: targets.HealthUnknown, Error: cause.Error()})
}

// giveWay empties the cache after another target has taken the share. A target that was up is down from now on.
func (l *loop) giveWay(refusal error) {
	s := l.settings.Load()
	switch l.status.Load().Health {
	case targets.HealthUp:
		at := time.UnixMilli(max(time.Now().UnixMilli(), l.last.UnixMilli()+block.MinSpacing))
		l.store(s, &reading{cache: l.cache, at: at, displaced: true}, 0, refusal)
	case targets.HealthDown: // Its series have ended.
		l.cache.release()
		l.keepCatalog(s.target)
	default:
		l.endNow(s)
	}
}

// endNow ends all the target's series.
func (l *loop) endNow(s *settings) {
	l.scraper.storeMarkers(l.scraper.abandoned(s.target.Labels, l.end(time.Now())), time.Now())
}

// end returns the stale markers of all the target's series, and frees its share of the budget.
func (l *loop) end(at time.Time) []labelled.Sample {
	t := max(at.UnixMilli(), l.last.UnixMilli()+1)
	markers := l.cache.abort(nil, t)
	for _, report := range l.reports {
		markers = append(markers, staleMarker(report, t))
	}
	l.reports = nil
	l.cache.release()
	return append(markers, l.open.replace(nil)...)
}

// remove stops the loop of a target that has left the list, and returns the stale markers of its series and of its marker.
func (l *loop) remove(at time.Time) []labelled.Sample {
	l.stop()
	<-l.done // A new target may have the same series.
	stale := append(l.end(at), l.replaceMarker(labels.EmptyLabels())...)
	l.setCatalog(nil)
	l.scraper.budget.close(l.account)
	return stale
}
