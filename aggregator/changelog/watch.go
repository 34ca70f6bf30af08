package changelog

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// maxFailures limits the failures that a watch remembers. Beyond it, the oldest two become one.
const maxFailures = 64

// A Status is the condition of the watch of a kind. The zero Status means that it works.
type Status struct {
	// Unwatched is the reason why the kind is not watched, with the remedy. The next list ends
	// this condition.
	Unwatched string `json:"unwatched,omitempty"`
	// Failing is the error of a watch that is being retried. The last known states stay in force.
	// Since is the start of the failure. If it is 0, the failure starts now.
	Failing string `json:"failing,omitempty"`
	Since   int64  `json:"since,omitempty"`
}

// A Gap is a period in which a log lacks changes, and the reason as a sentence for users.
type Gap struct {
	period.Period
	Reason string `json:"reason"`
	// Failing is set if the log has the last known states for the period, because its watch failed.
	Failing bool `json:"failing,omitempty"`
}

// A watch holds what is known about one kind.
type watch struct {
	kind state.Kind
	log  *log // of the objects without a node
	// objects has the newest object of each name, in any log. It includes deleted ones until they
	// are dropped.
	objects map[name]*entry
	lists   uint32 // the number of lists so far
	starts  int    // how often the watch has begun
	status  Status
	// since is the start of this aggregator's watch, or 0 while it has none.
	since int64
	// watched includes the time of earlier aggregators. A running watch ends at [math.MaxInt64], and
	// so does a current failure.
	watched  period.Set
	failures []Gap
	// evictedEarlier is the time that earlier aggregators have dropped from the log for lack of room.
	evictedEarlier period.Set
}

// SetStatus records the condition of a watch.
func (r *Recorder) SetStatus(kind state.Kind, s Status) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.watchOf(kind).setStatus(s, time.Now().Unix())
}

// EndWatches ends the watched time of all kinds, because the aggregator is exiting. Its last updates may take
// seconds, in which nothing is recorded.
func (r *Recorder) EndWatches() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.exiting = true
	for _, w := range r.kinds {
		w.watched = w.watched.Within(period.Period{To: time.Now().Unix()})
	}
}

// isExiting reports whether [Recorder.EndWatches] has been called.
func (r *Recorder) isExiting() bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.exiting
}

func (w *watch) setStatus(s Status, now int64) {
	failed := len(w.failures) > 0 && w.failures[len(w.failures)-1].To == math.MaxInt64
	switch failing := s.Failing != "" && s.Unwatched == "" && w.since != 0; {
	case failing && failed:
		s.Since = w.status.Since
	case failing:
		s.Since = cmp.Or(s.Since, now)
		w.setFailures(append(w.failures, Gap{period.Period{From: s.Since, To: math.MaxInt64}, coverage.WhyWatchFailed, true}))
	case failed:
		w.failures[len(w.failures)-1].To = now
	}
	if s.Unwatched != "" && w.since != 0 {
		w.since, w.watched = 0, w.watched.Within(period.Period{To: now})
	}
	w.status = s
}

func (w *watch) setFailures(all []Gap) {
	for len(all) > maxFailures {
		all[1].From, all[1].To = min(all[0].From, all[1].From), max(all[0].To, all[1].To)
		all = all[1:]
	}
	w.failures = all
}

// start notes a complete list.
func (w *watch) start(at int64) {
	w.setStatus(Status{}, at)
	if w.since == 0 || at < w.since {
		w.starts++
		w.since, w.watched = at, w.watched.Union(period.Set{{From: at, To: math.MaxInt64}})
	}
}

// pending reports whether the first list is still expected.
func (w *watch) pending() bool { return w.since == 0 && w.status.Unwatched == "" }

// err returns the reason why the kind is not watched now, or nil.
func (w *watch) err() error {
	switch {
	case w.since != 0:
		return nil
	case w.status.Unwatched != "":
		return errors.New(w.status.Unwatched)
	case w.status.Failing != "":
		return fmt.Errorf("the objects of kind %s have not been listed yet: %s", w.kind, cut(w.status.Failing))
	default:
		return fmt.Errorf("this aggregator has not listed the objects of kind %s", w.kind)
	}
}

// gaps returns the parts of p in which the watch failed or did not run.
func (w *watch) gaps(p period.Period) (gaps []Gap) {
	for _, g := range w.failures {
		g.From, g.To = max(g.From, p.From), min(g.To, p.To)
		g.Reason = coverage.WhyWatchFailed // A failure from an earlier release quotes the error.
		if !g.Empty() {
			gaps = append(gaps, g)
		}
	}
	unwatched := period.Of(p).Subtract(w.watched).Subtract(w.log.restored)
	if err := w.err(); err != nil {
		return appendGaps(gaps, unwatched, err.Error())
	}
	if all := w.watched.Union(w.log.restored); len(all) > 1 {
		gaps = appendGaps(gaps, unwatched.Within(all.Bounds()), fmt.Sprintf("no aggregator watched the objects of kind %s", w.kind))
	}
	return gaps
}

func appendGaps(gaps []Gap, periods period.Set, reason string) []Gap {
	for _, p := range periods {
		gaps = append(gaps, Gap{Period: p, Reason: reason})
	}
	return gaps
}
