package traffic

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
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
	// ceiling is [apiv1.TrafficChart.Ceiling].
	ceiling float64
}

// addCharts sets the charts of a workload, and the notes on those that it cannot have.
func (r *reader) addCharts(ctx context.Context, of reading, w *apiv1.Workload, p period.Period) {
	f := of.feed
	all := f.selector(w, nil)
	counter := charter{feed: f, workload: w, shape: r.shapeOf(ctx, f, all, f.requests(), p)}
	counter.mayRepeat = f.hasTwinServices || len(counter.shape[targets.JobLabel]) > 1
	counter.window = max(minWindow, 60*int64(math.Round(float64(lengthOf(p))/windowsPerChart/60)))
	// Over a long period, only the job's name shows that scrapes are slow.
	if f.isSlow || counter.shape.has(targets.JobLabel, ".*-slow") {
		counter.window = max(counter.window, slowWindow)
	}
	counter.add(apiv1.RateFigure, f.requests(), counter.rate)
	if len(counter.shape.statuses(f.convention)) > 0 {
		counter.add(apiv1.ErrorsFigure, f.requests(), counter.errorRatio)
	} else {
		addNote(w, "Errors are unknown, because %s has no status code in a label such as %s.", f.requests(), f.statuses[0].label)
	}
	if f.duration == "" {
		addNote(w, "Latency is unknown, because %s has no histogram of it.", f.proxy)
		return
	}

	timer := counter
	timer.shape = r.shapeOf(ctx, f, all.With(model.Not(model.Equal(labels.BucketLabel, "+Inf"))), f.duration+"_bucket", of.during)
	if len(timer.shape) > 0 {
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

func addNote(w *apiv1.Workload, format string, names ...any) {
	w.TrafficNotes = append(w.TrafficNotes, strings.TrimSpace(fmt.Sprintf(format, names...)))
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
	if c.feed.isOfPods() {
		splits = append(splits, split{apiv1.ByPod, []string{model.PodLabel}}, split{apiv1.ByRevision, []string{revisionLabel}})
	}
	for _, by := range splits {
		chart := apiv1.TrafficChart{Figure: figure, By: by.name, Metric: metric, Query: queryOf(by), Window: c.window, Ceiling: c.ceiling}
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
		terms = append(terms, c.sum(c.selector().With(model.Matching(s.label, s.failed)), c.feed.requests(), kept))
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

func (c *charter) p95(by split) string {
	buckets := c.sum(c.selector(), c.feed.duration+"_bucket", append([]string{labels.BucketLabel}, by.labels...))
	return c.inSeconds(fmt.Sprintf("histogram_quantile(%v, %s)", quantile, buckets))
}

func (c *charter) mean(by split) string {
	s := c.selector()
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
	ofPods := slices.DeleteFunc(append([]string{model.PodLabel}, by...), func(label string) bool { return label == revisionLabel })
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
		return fmt.Sprintf(`label_replace(%s, %q, "$1", "pod", ".+-(.+)-.+")`, series, revisionLabel)
	}
	pods := c.feed.scope.With(model.Matching(model.PodLabel, podPattern(c.workload))).Selector("kube_pod_labels")
	const hashes = `"label_controller_revision_hash", "label_pod_template_hash", "label_rollouts_pod_template_hash"`
	return fmt.Sprintf(`%s * on (pod) group_left (%s) topk by (pod) (1, label_join(%s, %[2]q, "", %[4]s))`, series, revisionLabel, pods, hashes)
}
