package requests

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// minWindow holds three scrapes at an interval of a minute, and slowWindow three of prometheus.io/scrape-slow. Both are in seconds.
	minWindow, slowWindow = 3 * 60, 15 * 60
	// windowsPerChart is below the points of any chart, so that no requests fall between two points.
	windowsPerChart = 60
	// wideBucket is the ratio of a bucket's bounds from which its middle may be twice the true value.
	wideBucket = 4
	// revisionLabel is that of a split by revision.
	revisionLabel = "revision"
)

// A charter writes the PromQL of one metric of a workload.
type charter struct {
	feed     feed
	workload *apiv1.Workload
	shape    shape
	window   int64
	// mayRepeat is set if a pod may be scraped twice.
	mayRepeat bool
	// floor and ceiling are as in [apiv1.TrafficChart].
	floor, ceiling float64
}

// addVisibleCharts is like addCharts, but uses only the readings whose series the caller may see. Clients run the queries of
// charts with their own rights.
func (r *reader) addVisibleCharts(ctx context.Context, c choice, readings []reading, w *apiv1.Workload, p Span) {
	hidden := map[*counts]bool{}
	for _, one := range readings {
		if f := one.feed; !f.isOfPods() && query.CallerOf(ctx) != nil {
			hidden[one.counts] = len(r.shapeOf(ctx, f, f.selector(w, nil), f.requests(), p)) == 0
		}
	}
	isHidden := func(one reading) bool { return hidden[one.counts] }
	chosen := []reading{c.errors, c.rate, c.latency}
	i := slices.IndexFunc(chosen, isHidden)
	if i < 0 {
		r.addCharts(ctx, c, w, p)
		return
	}
	const note = "The charts lack the requests at %s, because you may not read its series. An administrator can share them."
	addNote(w, note, cmp.Or(chosen[i].feed.proxy, "the collector"))
	if visible := slices.DeleteFunc(slices.Clone(readings), isHidden); len(visible) > 0 {
		r.addCharts(ctx, choose(visible), w, p)
	}
	if isHidden(c.errors) { // The chart would contradict the figure.
		w.TrafficCharts = slices.DeleteFunc(w.TrafficCharts, func(chart apiv1.TrafficChart) bool { return chart.Figure == apiv1.ErrorsFigure })
	}
}

// addCharts sets the charts of a workload, and the notes on those that it cannot have.
func (r *reader) addCharts(ctx context.Context, c choice, w *apiv1.Workload, p Span) {
	counters := map[*counts]charter{}
	counterOf := func(of reading) charter {
		if _, ok := counters[of.counts]; !ok {
			counters[of.counts] = r.newCharter(ctx, of.feed, w, p)
		}
		return counters[of.counts]
	}
	requests := counterOf(c.rate)
	requests.add(apiv1.RateFigure, c.rate.feed.requests(), requests.rate)
	failures := counterOf(c.errors)
	if f := c.errors.feed; len(failures.shape.statuses(f.convention)) > 0 {
		failures.add(apiv1.ErrorsFigure, f.requests(), failures.errorRatio)
	} else {
		addNote(w, "Errors are unknown, because %s has no status code in a label such as %s.", f.requests(), f.statuses[0].label)
	}
	r.addLatency(ctx, counterOf(c.latency), c.latency)
}

// newCharter returns the charter of a feed's counter.
func (r *reader) newCharter(ctx context.Context, f feed, w *apiv1.Workload, p Span) charter {
	c := charter{feed: f, workload: w, shape: r.shapeOf(ctx, f, f.selector(w, nil), f.requests(), p)}
	c.mayRepeat = f.scrapes.hasTwinServices || len(c.shape[targets.JobLabel]) > 1
	c.window = max(minWindow, 60*int64(math.Round(float64(p.seconds())/windowsPerChart/60)))
	// Over a long period, only the job's name shows that scrapes are slow.
	if f.isSlow || c.shape.has(targets.JobLabel, ".*-slow") {
		c.window = max(c.window, slowWindow)
	}
	return c
}

// addLatency adds the charts of p95, or else of the mean. timer is a copy of the charter of the reading's counter.
func (r *reader) addLatency(ctx context.Context, timer charter, of reading) {
	f, w := of.feed, timer.workload
	if f.duration == "" {
		addNote(w, "Latency is unknown, because %s has no histogram of it.", f.proxy)
		return
	}
	if len(f.streams) > 0 {
		addNote(w, "Latency leaves out %s. Such calls take %d s or more, and %s does not show whether they are streams.", strings.Join(f.streams, ", "), streamSeconds, f.duration)
	}
	all := f.selector(w, nil)
	timer.shape = r.shapeOf(ctx, f, all.With(model.Not(model.Equal(labels.BucketLabel, "+Inf"))), f.duration+"_bucket", of.during)
	if len(timer.shape) > 0 {
		timer.floor = of.lowestBound()
		timer.ceiling = of.highestBound()
		timer.add(apiv1.P95Figure, f.duration, timer.p95)
		if lower, upper := of.bucketOfP95(); lower > 0 && upper >= wideBucket*lower {
			addNote(w, "The p95 is a rough estimate, because %s has no bucket between %s and %s.", f.duration, apiv1.FormatSeconds(lower), apiv1.FormatSeconds(upper))
		}
		return
	}
	timer.shape = r.shapeOf(ctx, f, all, f.duration+"_sum", of.during)
	if len(timer.shape) == 0 {
		addNote(w, "Latency is unknown, because there is no histogram %s.", f.duration)
		return
	}
	timer.add(apiv1.MeanFigure, f.duration, timer.mean)
	addNote(w, "Latency is a mean, because %s has no buckets. %s", f.duration, f.bucketsHint)
}

// A split is one of the values of [apiv1.TrafficChart.By], with the labels of its lines.
type split struct {
	name   string
	labels []string
}

// add adds the charts of a figure, with each split that its metric allows.
func (c *charter) add(figure, metric string, queryOf func(split) string) {
	splits := []split{{}}
	if endpoints := c.shape.endpoints(c.feed.convention); len(endpoints) > 0 {
		splits = append(splits, split{apiv1.ByEndpoint, endpoints[:1]})
	}
	if statuses := c.statusLabels(); len(statuses) > 0 {
		splits = append(splits, split{apiv1.ByStatus, statuses})
	}
	if c.feed.namesPods() {
		splits = append(splits, split{apiv1.ByPod, []string{c.feed.ownerLabel}})
	}
	if c.feed.isOfPods() || c.feed.namesRevisions(c.workload) {
		splits = append(splits, split{apiv1.ByRevision, []string{revisionLabel}})
	}
	for _, by := range splits {
		chart := apiv1.TrafficChart{
			Figure: figure, By: by.name, Metric: metric, Source: c.feed.place(), Query: queryOf(by), Window: c.window, Floor: c.floor, Ceiling: c.ceiling,
		}
		c.workload.TrafficCharts = append(c.workload.TrafficCharts, chart)
	}
}

func (c *charter) statusLabels() []string {
	return convention{statuses: c.shape.statuses(c.feed.convention)}.statusLabels()
}

func (c *charter) selector() model.Matchers {
	return c.feed.selector(c.workload, c.shape.endpoints(c.feed.convention))
}

func (c *charter) rate(by split) string { return c.sum(c.selector(), c.feed.requests(), by.labels) }

func (c *charter) errorRatio(by split) string {
	statuses := c.shape.statuses(c.feed.convention)
	kept := by.labels
	if len(statuses) > 1 { // With these labels, the union has each request once.
		kept = slices.Concat(kept, c.statusLabels())
	}
	var terms []string
	for _, s := range statuses {
		terms = append(terms, c.sum(c.selector().With(c.feed.failure(s)...), c.feed.requests(), kept))
	}
	failed := strings.Join(terms, " or ")
	if len(terms) > 1 {
		failed = aggregation("sum", by.labels, failed)
	}
	if by.name == apiv1.ByStatus { // Each status has its share of all requests.
		return failed + "\n/ on () group_left ()\n" + c.rate(split{})
	}
	// Most libraries have no series of failures before the first one.
	return fmt.Sprintf("(%s\n  or 0 * %[2]s)\n/ %[2]s", failed, c.rate(by))
}

// timed is like [charter.selector], but omits the streams.
func (c *charter) timed() model.Matchers {
	upgrading := slices.DeleteFunc(httpLabels(c.feed.statuses), func(label string) bool { return !c.shape[label][upgraded] })
	return c.selector().With(c.feed.withoutStreams(upgrading)...)
}

func (c *charter) p95(by split) string {
	buckets := c.sum(c.timed(), c.feed.duration+"_bucket", append([]string{labels.BucketLabel}, by.labels...))
	estimate := c.inSeconds(fmt.Sprintf("histogram_quantile(%v, %s)", quantile, buckets))
	if c.floor == 0 {
		return estimate
	}
	// Within the first bucket, the estimate depends only on the bound.
	return fmt.Sprintf("clamp_min(%s, %v)", estimate, c.floor)
}

func (c *charter) mean(by split) string {
	s := c.timed()
	return c.inSeconds(c.sum(s, c.feed.duration+"_sum", by.labels) + "\n/ " + c.sum(s, c.feed.duration+"_count", by.labels))
}

func (c *charter) inSeconds(duration string) string {
	if c.feed.inMilliseconds {
		return duration + " / 1000"
	}
	return duration
}

// sum returns the rate of a counter by some labels, which may include revisionLabel.
func (c *charter) sum(s model.Matchers, metric string, by []string) string {
	rates := over("rate", s, metric, c.window)
	ofPods := slices.DeleteFunc(append([]string{model.PodLabel, c.feed.ownerLabel}, by...), func(label string) bool { return label == revisionLabel })
	isByRevision := slices.Contains(by, revisionLabel)
	switch {
	case c.mayRepeat:
		rates = aggregation("max", ofPods, aggregation("sum", append(c.feed.scrapeLabels(), ofPods...), rates))
	case isByRevision:
		rates = aggregation("sum", ofPods, rates)
	}
	if isByRevision {
		rates = c.withRevision(rates)
	}
	return aggregation("sum", by, rates)
}

// withRevision adds revisionLabel to the series of pods.
func (c *charter) withRevision(series string) string {
	if c.feed.namesRevisions(c.workload) {
		return fmt.Sprintf(`label_replace(%s, %q, "$1", %q, ".+-(.+)-.+")`, series, revisionLabel, c.feed.ownerLabel)
	}
	pods := podsOf(c.workload).Selector("kube_pod_labels")
	const hashes = `"label_controller_revision_hash", "label_pod_template_hash", "label_rollouts_pod_template_hash"`
	return fmt.Sprintf(`%s * on (pod) group_left (%s) topk by (pod) (1, label_join(%s, %[2]q, "", %[4]s))`, series, revisionLabel, pods, hashes)
}
