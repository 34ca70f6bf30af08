package scraper

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"

	"github.com/rollcall-metrics/rollcall/agent/textformat"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// maxLine limits a line that is not a comment, in bytes. It is four times the limit of a series' labels.
	maxLine = 16 << 10
	// maxRefused limits the names of refused metrics that a target's status lists.
	maxRefused = 3
	// paceEvery is the longest time of relabelling that is not accounted for. Slow rules can take seconds for a piece.
	paceEvery = 10 * time.Millisecond
)

// A reading is the [textformat.Receiver] of one scrape. It sets the samples of the cache's series.
type reading struct {
	cache   *cache
	labeler *labeler
	pacer   *pacer
	at      time.Time // the time of the samples
	// displaced is set if another target has taken the share.
	displaced bool

	// The rest describes the last request.

	ctx     context.Context
	builder *labels.Builder
	// paced is when the time of parsing was last accounted for.
	paced time.Time
	// overflow is nil while the cache has all series of the response.
	overflow *overflow
	// complete is set once the whole response has been read.
	complete bool

	// scraped counts all samples, kept those after relabelling, and added the new series.
	scraped, kept, added int
	// repeated counts the further samples of series that already have one, and refused those with the verdict.
	repeated, refused int
	refusedNames      []string
	// oldest and newest are the extremes of the samples' times, in Unix milliseconds.
	oldest, newest int64
}

// begin prepares for a response. It forgets the previous one.
func (r *reading) begin(ctx context.Context) {
	r.close()
	r.cache.scrape++
	now := time.Now().UnixMilli()
	*r = reading{
		cache: r.cache, labeler: r.labeler, pacer: r.pacer, at: r.at,
		ctx: ctx, builder: labels.NewBuilder(labels.EmptyLabels()), oldest: now, newest: now,
	}
}

// finish claims a share for a complete response. The error is a [limitError].
func (r *reading) finish() error {
	r.complete = true
	r.cache.prune()
	if err := r.checkTimestamps(); err != nil {
		return err
	}
	return r.claim()
}

// claim claims a share for what has been read. The error is a [limitError].
func (r *reading) claim() error {
	switch {
	case r.overflow == nil:
		return r.cache.account.claim(usage{})
	case r.overflow.refusal != nil:
		return r.overflow.refusal
	}
	return r.cache.account.claim(r.overflow.uncached)
}

func (r *reading) close() {
	if r.overflow != nil {
		r.overflow.close()
	}
}

// read takes the samples of a response.
func (r *reading) read(from response, buffers *textformat.Buffers) error {
	if from.compressed {
		content, err := decompress(from.body, func(spent time.Duration) error { return r.pacer.pace(r.ctx, spent) })
		if err != nil {
			return err
		}
		from.body = limitBody(content, r.labeler)
	}
	text := textformat.Response{Body: from.body, OpenMetrics: from.openMetrics, Ignores: r.ignores, Pace: r.parsePaced}
	err := r.cache.lines.Read(text, buffers, r)
	if errors.Is(err, textformat.ErrLongLine) {
		return overLimit(whyLine, "%v; shorten its labels, or drop the metric by its name with metricRelabelings", err)
	}
	return err
}

// ignores counts a line that is too long to parse, and reports whether the monitor drops it.
func (r *reading) ignores(metric string) bool {
	r.scraped++
	r.paced = time.Now()
	drops := r.labeler.relabeler.DropsMetric(metric)
	return r.pace() == nil && drops
}

// parsePaced accounts for the time of parse, also if that fails.
func (r *reading) parsePaced(parse func() error) error {
	r.paced = time.Now()
	err := parse()
	paceErr := r.pace()
	return cmp.Or(err, paceErr)
}

func (r *reading) pace() error {
	err := r.pacer.pace(r.ctx, time.Since(r.paced))
	r.paced = time.Now()
	return err
}

// Known implements [textformat.Receiver].
func (r *reading) Known(l line, p textformat.Point) error {
	r.scraped++
	return r.set(l.series, p)
}

// Unknown implements [textformat.Receiver].
func (r *reading) Unknown(l *textformat.NewLine[line], p textformat.Point) error {
	r.scraped++
	if r.overflow != nil && r.overflow.skip(l.Text) {
		return nil
	}
	s, err := r.relabel(l)
	if err != nil {
		return err
	}
	return r.set(s, p)
}

// set sets the sample of a series, which is nil for a line without one.
func (r *reading) set(s *series, p textformat.Point) error {
	if s == nil {
		return nil
	}
	if err := r.countKept(); err != nil {
		return err
	}
	if s.seen == r.cache.scrape {
		r.repeated++
		return nil
	}
	s.seen = r.cache.scrape
	s.t = r.at.UnixMilli()
	s.v = p.Value
	if value.IsStaleNaN(s.v) { // Only the scraper ends a series.
		s.v = math.NaN()
	}
	s.timed = p.Timed && r.labeler.pool.HonorTimestamps
	if s.timed {
		s.t = p.Time
		r.oldest, r.newest = min(r.oldest, s.t), max(r.newest, s.t)
	}
	return nil
}

func (r *reading) countKept() error {
	r.kept++
	if limit := r.labeler.pool.Limits.Samples; limit > 0 && r.kept > limit {
		return overMonitorLimit("the target exceeds the sampleLimit of %d", limit)
	}
	return nil
}

// relabel returns the series of a line that is not cached. It is nil if the line is dropped, or goes to the overflow.
func (r *reading) relabel(l *textformat.NewLine[line]) (*series, error) {
	if time.Since(r.paced) > paceEvery {
		if err := r.pace(); err != nil {
			return nil, err
		}
	}
	exposed := l.Labels()
	name := exposed.Get(model.NameLabel)
	final, result, err := r.labeler.label(r.builder, exposed)
	if err != nil {
		err = fmt.Errorf("%.100s: %w", name, err)
		if _, isOwn := errors.AsType[*limitError](err); !isOwn {
			return nil, err
		}
		r.beginOverflow()
		r.overflow.refuse(err, name, &l.Family)
		return nil, nil
	}
	var s *series
	switch result {
	case refused: // It is not cached, so that each scrape reports it.
		r.refuse(final.Get(model.NameLabel))
		return nil, nil
	case kept, renamed:
		r.cache.hasRenamed = r.cache.hasRenamed || result == renamed
		s = r.cachedSeries(final, name, &l.Family)
		if s == nil {
			r.beginOverflow()
			r.overflow.add(final, name, &l.Family)
			return nil, r.countKept()
		}
	case dropped:
	}
	r.cache.addLine(l, s)
	return s, nil
}

// cachedSeries returns a series of the cache, which it adds if necessary. It returns nil if there is no room.
func (r *reading) cachedSeries(final labels.Labels, exposedName string, of *textformat.Family) *series {
	if s := r.cache.series[final]; s != nil || r.overflow != nil {
		return s
	}
	s := r.cache.addSeries(final, exposedName, of)
	if s != nil {
		r.added++
	}
	return s
}

func (r *reading) beginOverflow() {
	if r.overflow == nil {
		r.overflow = newOverflow(r.cache, r.labeler)
	}
}

func (r *reading) refuse(name string) {
	r.refused++
	name = fmt.Sprintf("%.100s", name)
	if len(r.refusedNames) < maxRefused && !slices.Contains(r.refusedNames, name) {
		r.refusedNames = append(r.refusedNames, name)
	}
}

// checkTimestamps returns an error if the store would not accept a timestamp at present.
func (r *reading) checkTimestamps() error {
	now := time.Now().UnixMilli()
	if r.oldest < now-labelled.MaxSkew*1000 || r.newest > now+labelled.MaxSkew*1000 {
		remedy := "set honorTimestamps to false"
		if r.labeler.target.IsAnnotated() {
			remedy = "replace the annotation with a PodMonitor, and " + remedy
		}
		return overLimit(whyTimestamp, "a sample has a timestamp that is more than %d s from the node's time; %s", labelled.MaxSkew, remedy)
	}
	return nil
}

// metrics returns the metrics of the cache and of the overflow.
func (r *reading) metrics() metricSet {
	all := metricSet{}
	for name, m := range r.cache.metrics {
		all[name] = new(*m)
	}
	if r.overflow == nil {
		return all
	}
	for name, m := range r.overflow.metrics {
		if all[name] == nil {
			all[name] = &metric{Metric: m.Metric}
		}
		all[name].series += m.series
	}
	return all
}

// hasAllNames reports whether [reading.metrics] returns all that the target serves.
func (r *reading) hasAllNames() bool { return r.complete && (r.overflow == nil || !r.overflow.partial) }

// notes describes the samples that a successful scrape has not stored as Prometheus would.
func (r *reading) notes() (all []string) {
	if r.refused > 0 {
		all = append(all, fmt.Sprintf("refused %s with a name or a job of Rollcall's own, such as %s", obs.Count(r.refused, "sample"), strings.Join(r.refusedNames, ", ")))
	}
	if r.cache.hasRenamed {
		all = append(all, "the label namespace of some series was renamed to exported_namespace; to keep it, add the namespaces of the pod and its monitor to alerts.trustedNamespaces")
	}
	if t := r.labeler.target; !t.HasPod() && r.cache.metrics["node_cpu_seconds_total"] != nil {
		all = append(all, fmt.Sprintf("the built-in alerts and recording rules about nodes omit this machine; add your own for job=%q", t.Labels.Get(targets.JobLabel)))
	}
	if r.repeated > 0 {
		all = append(all, fmt.Sprintf("ignored %s with the labels of an earlier one", obs.Count(r.repeated, "sample")))
	}
	return all
}
