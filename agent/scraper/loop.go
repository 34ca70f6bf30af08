package scraper

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/block"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// onTime is how late a scrape may begin and still have the time of its schedule. Equal distances compress best.
	onTime = 50 * time.Millisecond
	// recentSummary is how long before the agent's start a summary may have been taken to confirm a pod, in seconds.
	recentSummary = 30
	// maxError limits the reason why a target is down, in characters.
	maxError = 400
)

var errPodGone = errors.New("the kubelet reports no running container of the pod, so another pod may have its address")

// settings are all that a scrape depends on. They are immutable.
type settings struct {
	labeler
	credentials targets.Credentials
	// skipped is why the target is not scraped and has no series, or nil.
	skipped error
}

// A loop scrapes one target.
type loop struct {
	scraper  *Scraper
	id       string
	settings atomic.Pointer[settings]
	status   atomic.Pointer[targets.Status]
	catalog  atomic.Pointer[catalog] // nil until the first scrape
	open     openSeries
	// reschedule gets a value when the interval has changed.
	reschedule chan struct{}
	stop       context.CancelFunc
	done       chan struct{}

	// Only the loop's goroutine uses these, until done is closed.
	cache   *cache
	current *settings // those of the client and of the cached lines
	client  *http.Client
	// reports has the labels of [targets.ScrapeMetrics], once the store has these series.
	reports []labels.Labels
	last    time.Time // of the last scrape
	// podSeen is set once the kubelet's summary has had the pod. podMissed is the slot of the first summary since then in
	// which a scrape did not find it, in Unix seconds, or 0.
	podSeen   bool
	podMissed int64
}

// A catalog describes the metrics of a target.
type catalog struct {
	targets.Catalog
	metrics []targets.Metric
}

// change replaces the settings.
func (l *loop) change(to *settings) {
	if l.settings.Swap(to).target.Interval == to.target.Interval {
		return
	}
	select {
	case l.reschedule <- struct{}{}:
	default:
	}
}

// run scrapes until ctx is done.
func (l *loop) run(ctx context.Context) {
	defer close(l.done)
	for ctx.Err() == nil {
		due := l.nextScrape(time.Now())
		select {
		case <-ctx.Done():
		case <-l.reschedule:
		case <-time.After(time.Until(due)):
			at := time.Now()
			if at.Sub(due).Abs() <= onTime {
				at = due
			}
			if !l.waitsForClock(at) {
				l.scrape(ctx, at)
			}
		}
	}
	if l.client != nil {
		l.client.CloseIdleConnections()
	}
}

// waitsForClock reports whether the clock has gone back a little since the last scrape. The store would drop the samples
// and the stale markers of a scrape at this time. Queries report a larger step as a wrong clock.
func (l *loop) waitsForClock(at time.Time) bool {
	behind := l.last.UnixMilli() - at.UnixMilli()
	return behind >= 0 && behind < block.MaxSkew*1000
}

// nextScrape returns the first time of the schedule after now. Every agent of the node has the same schedule.
func (l *loop) nextScrape(now time.Time) time.Time {
	interval := max(l.settings.Load().target.Interval, targets.MinInterval).Milliseconds()
	hash := fnv.New32a()
	_, _ = hash.Write([]byte(l.id)) // never fails
	offset := int64(hash.Sum32()) % interval
	return time.UnixMilli((now.UnixMilli()-offset)/interval*interval + interval + offset)
}

// end returns the stale markers of all the target's series, and frees its share of the budget.
func (l *loop) end() []labelled.Sample {
	t := max(time.Now().UnixMilli(), l.last.UnixMilli()+1)
	markers := l.cache.abort(nil, t)
	for _, report := range l.reports {
		markers = append(markers, staleMarker(report, t))
	}
	l.reports = nil
	l.cache.release()
	return append(markers, l.open.replace(nil)...)
}

// scrape scrapes the target once, and stores the result with the time at.
func (l *loop) scrape(ctx context.Context, at time.Time) {
	s := l.settings.Load()
	authorization, err := l.scraper.authorization(s)
	if s.skipped != nil {
		l.scraper.storeMarkers(l.scraper.abandoned(s.target.Labels, l.end()), time.Now())
	}
	if err := cmp.Or(s.skipped, err, l.scraper.awaitSummary()); err != nil {
		l.status.Store(&targets.Status{ID: l.id, Health: targets.HealthUnknown, Error: err.Error()})
		return
	}
	began := time.Now()
	l.cache.scrape++
	r := &reading{cache: l.cache, labeler: &s.labeler, at: at, oldest: began.UnixMilli(), newest: began.UnixMilli()}
	err = obs.Guard(l.scraper.log, func() error { return l.read(ctx, s, authorization, r) })
	if ctx.Err() != nil {
		return
	}
	l.last = at
	l.store(s, r, time.Since(began), err)
}

// podIsGone reports whether the pod has left the kubelet's summary. While aggregators confirm the list, that takes two
// summaries, because the first after the kubelet's start may lack pods. Some runtimes never report a pod there.
func (l *loop) podIsGone(pod model.PodRef) bool {
	slot, summary, ok := l.scraper.env.Latest()
	switch {
	case !ok:
		return false
	case slices.ContainsFunc(summary.Groups, func(g model.PodSamples) bool { return g.Pod.UID == pod.UID }):
		l.podSeen, l.podMissed = true, 0
		return false
	}
	l.podMissed = cmp.Or(l.podMissed, slot)
	return !l.scraper.isConfirmed() || l.podSeen && slot > l.podMissed
}

// read requests the target, and passes the response to r.
func (l *loop) read(ctx context.Context, s *settings, authorization string, r *reading) error {
	if l.podIsGone(s.target.Pod) {
		return errPodGone
	}
	if err := l.configure(s); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, s.target.Timeout)
	defer cancel()
	if err := l.cache.account.pace(ctx, 0); err != nil {
		return err
	}
	r.ctx, r.builder = ctx, labels.NewBuilder(labels.EmptyLabels())
	err := fetch(ctx, l.client, s, authorization, func(body io.Reader, openMetrics bool) error {
		return l.scraper.readers.parse(body, openMetrics, r)
	})
	if err == nil {
		return r.checkTimestamps()
	}
	l.client.CloseIdleConnections() // It also ends a connection that is still being set up.
	if ctx.Err() != nil {
		return fmt.Errorf("no complete response within the scrapeTimeout of %v", s.target.Timeout)
	}
	return err
}

// configure adapts the client and the cache to new settings.
func (l *loop) configure(s *settings) error {
	if s == l.current {
		return nil
	}
	client, err := newClient(s, l.scraper.cfg.Dial)
	if err != nil {
		return err
	}
	if l.client != nil {
		l.client.CloseIdleConnections()
	}
	l.current, l.client = s, client
	l.cache.forgetLines()
	return nil
}

// store passes the result of a scrape to the store, and updates the status.
func (l *loop) store(s *settings, r *reading, took time.Duration, failure error) {
	status := &targets.Status{ID: l.id, Health: targets.HealthUp, Scraped: r.at.UTC(), Duration: took}
	t := r.at.UnixMilli()
	// The reports come first, so that the target cannot replace them.
	samples := l.appendReports(make([]labelled.Sample, 0, len(l.cache.series)+len(l.reports)), s, r, took, failure == nil)
	before := len(l.cache.series) - r.added
	if failure == nil {
		samples = l.cache.commit(samples, t, s.pool.TrackTimestampsStaleness)
		status.Series, status.Largest, status.Notes = len(l.cache.series), l.cache.largest(), r.notes()
	} else {
		_, overLimit := errors.AsType[limitError](failure)
		if overLimit {
			status.Largest = l.cache.largest()
		}
		status.Health = targets.HealthDown
		status.Error = strings.ToValidUTF8(fmt.Sprintf("%.*s", maxError, failure.Error()), "")
		samples = l.cache.abort(samples, t)
		if overLimit { // Its next series may fit in place of the old ones.
			l.cache.release()
		}
	}
	orphans := l.open.replace(append(l.cache.open(), l.reports...))
	if failure == nil { // A series with its own timestamps continues, although it is not open.
		orphans = slices.DeleteFunc(orphans, func(marker labelled.Sample) bool { return l.cache.series[marker.Labels] != nil })
	}
	l.scraper.env.Store.AddScraped(time.Now(), samples)
	l.scraper.storeMarkers(l.scraper.abandoned(s.target.Labels, orphans), time.UnixMilli(t))
	l.status.Store(status)
	l.scraper.metrics.observe(status)
	if l.catalog.Load() == nil || failure == nil && r.added > 0 || len(l.cache.series) != before {
		l.catalog.Store(newCatalog(s.target, l.cache.catalog()))
	}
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

func newCatalog(t *targets.Target, metrics []targets.Metric) *catalog {
	c := &catalog{metrics: metrics}
	c.Namespace, c.Job = t.Labels.Get(model.NamespaceLabel), t.Labels.Get(targets.JobLabel)
	c.Trusted = !t.Confined
	if len(metrics) > 0 {
		hash := sha256.New()
		_ = json.NewEncoder(hash).Encode(metrics) // cannot fail for strings
		c.Hash = hex.EncodeToString(hash.Sum(nil)[:16])
	}
	return c
}
