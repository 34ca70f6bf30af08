package collect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

const (
	// startDelay lets the first summary, which a new agent requests at once, precede the first reading.
	startDelay = time.Second
	// grace is how long a source has to return its own error once its context is done.
	grace = time.Second
)

var errHung = errors.New("an earlier reading has not returned")

// A reader reads one source.
type reader struct {
	cfg     Config
	source  Source
	spec    Spec
	metrics *metrics
	// The logs of the whole source, of its parts, and of its budget.
	failing, omitting, dropping *obs.TransitionLog

	last    period.Period // of the newest reading
	pending chan error    // the result of an abandoned reading; nil if there is none
	status  atomic.Pointer[status]
}

func newReader(cfg Config, source Source, m *metrics, log *slog.Logger) *reader {
	spec := source.Spec()
	spec.Timeout = cmp.Or(spec.Timeout, spec.Interval/2)
	spec.Phase %= spec.Interval
	what := "source " + string(spec.Name)
	r := &reader{
		cfg: cfg, source: source, spec: spec, metrics: m,
		failing:  obs.NewTransitionLog(log, what),
		omitting: obs.NewTransitionLog(log, "parts of "+what),
		dropping: obs.NewTransitionLog(log, "budget of "+what),
	}
	r.status.Store(&status{Source: spec.Name, IntervalMs: spec.Interval.Milliseconds()})
	return r
}

// periodOf returns the interval that contains t.
func (r *reader) periodOf(t time.Time) period.Period {
	from := model.SlotOf(t, r.spec.Interval)
	return period.Period{From: from, To: from + int64(r.spec.Interval/time.Second)}
}

// untilDue returns the wait for the next reading. It is computed anew each time, so a change of the
// clock costs at most one interval. An interval whose phase has passed is still read, or each restart
// would leave a gap.
func (r *reader) untilDue(now time.Time) time.Duration {
	p := r.periodOf(now)
	wait := time.Unix(p.From, 0).Add(r.spec.Phase).Sub(now)
	switch {
	case p == r.last:
		return wait + r.spec.Interval
	case wait < 0:
		return min(startDelay, time.Unix(p.To, 0).Sub(now)/2)
	}
	return wait
}

// collect reads the source. It returns nil if the interval around at has a reading, or if the agent stops.
func (r *reader) collect(ctx context.Context, at time.Time) *labelled.Batch {
	p := r.periodOf(at)
	if p == r.last {
		return nil
	}
	r.last = p
	began := time.Now()
	out := NewSamples(r.cfg, r.spec, at)
	batch := labelled.Batch{Source: r.spec.Name, Period: p, Err: r.read(ctx, out)}
	var omitted []error
	var unread []string
	switch {
	case batch.Err == nil:
		batch.Samples, batch.Dropped = out.Result()
		omitted, unread = out.omitted, out.unread
	case ctx.Err() != nil: // the agent stops, which is no failure of the source
		return nil
	}
	r.report(batch, omitted, at, time.Since(began))
	batch.Dropped = slices.Concat(batch.Dropped, unread) // The report lists only those over the budget.
	return &batch
}

// read calls the source with a timeout. A system call can ignore that, so the source runs in its own
// goroutine, of which there is at most one. After an error, that goroutine may still use out.
func (r *reader) read(ctx context.Context, out *Samples) error {
	if r.pending != nil && len(r.pending) == 0 {
		return errHung
	}
	r.pending = nil
	ctx, cancel := context.WithTimeout(ctx, r.spec.Timeout)
	defer cancel()
	result := make(chan error, 1)
	go func() { result <- Recover(func() error { return r.source.Read(ctx, out) }) }()
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-result:
		return err
	case <-time.After(grace):
		r.pending = result
		return fmt.Errorf("no result within %v", r.spec.Timeout)
	}
}

// Recover calls parse, and returns its panic as an error. Some parsers panic on malformed input,
// which must not stop the agent.
func Recover(parse func() error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("panic: %v", cause)
		}
	}()
	return parse()
}

// report updates the logs, the metrics and the debug page.
func (r *reader) report(b labelled.Batch, omitted []error, at time.Time, took time.Duration) {
	s := &status{
		Source: b.Source, IntervalMs: r.spec.Interval.Milliseconds(), ReadAt: at.UTC(), TookMs: took.Seconds() * 1000,
		Series: len(b.Samples), Dropped: b.Dropped,
	}
	for _, err := range omitted {
		s.Omitted = append(s.Omitted, err.Error())
	}
	r.failing.Set(b.Err)
	if b.Err != nil {
		s.Error = b.Err.Error()
	} else {
		var overBudget error
		if len(b.Dropped) > 0 {
			overBudget = fmt.Errorf("dropped %s; raise --max-series", strings.Join(b.Dropped, ", "))
		}
		r.dropping.Set(overBudget)
		r.omitting.Set(errors.Join(omitted...))
	}
	r.status.Store(s)
	r.metrics.observe(b, took)
}
