package history

import (
	"crypto/sha256"
	"fmt"
	"math"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// Ongoing is the end of a period that has not ended.
const Ongoing = math.MaxInt64

// maxPeriods limits the firing and the silenced periods of an episode, which has no other limit while it lasts.
const maxPeriods = 64

// promptEvaluation is how late an evaluation may begin and still count as simultaneous with those of other aggregators.
const promptEvaluation = 5 * time.Second

// Silences finds the silence of an alert, or nil. [silence.Index] implements it.
type Silences interface {
	Find(alertLabels, annotations labels.Labels) *silence.Silence
}

// A Writer implements [alert.Recorder].
type Writer struct {
	log      *changelog.Recorder
	silences Silences
	// last has the alerts of the last call of Record.
	last map[state.Ref]observation
	// evaluating is set once the record of this process exists.
	evaluating bool
}

// An observation is an alert at one evaluation.
type observation struct {
	*alert.Alert
	silenced bool
}

// NewWriter begins the log of alerts. The recorder can then restore its past before the aggregator is ready.
func NewWriter(log *changelog.Recorder, silences Silences) *Writer {
	log.Replace(state.KindAlert, nil)
	return &Writer{log: log, silences: silences}
}

// Record writes the episodes that have changed.
func (w *Writer) Record(now time.Time, alerts []alert.Alert, complete bool) {
	current := w.observe(alerts)
	for ref, o := range current {
		if last, ok := w.last[ref]; !ok || !o.repeats(last) {
			w.write(ref, o, now)
		}
	}
	for ref, last := range w.last {
		if _, ok := current[ref]; !ok && last.State != alert.Inactive {
			w.end(ref, last, now)
		}
	}
	w.last = current

	if complete && !w.evaluating {
		w.evaluating = true
		ref := state.Ref{Kind: state.KindAlert, Name: fmt.Sprintf("evaluating-%d", now.UnixNano())}
		w.log.UpdateAlert(ref, nil, func(record *state.Alert) {
			record.Evaluating = true
			record.Active = period.Period{From: now.Unix(), To: Ongoing}
		})
	}
}

// observe returns the alerts by their records. Of several with one record, it takes the first in the most advanced state.
func (w *Writer) observe(alerts []alert.Alert) map[state.Ref]observation {
	rank := map[alert.State]int{alert.Pending: 1, alert.Firing: 2}
	all := make(map[state.Ref]observation, len(alerts))
	for i := range alerts {
		a := &alerts[i]
		ref := refOf(a)
		if twin, ok := all[ref]; ok && rank[twin.State] >= rank[a.State] {
			continue
		}
		silenced := a.State != alert.Inactive && w.silences.Find(a.Labels, a.Annotations) != nil
		all[ref] = observation{Alert: a, silenced: silenced}
	}
	return all
}

// refOf names the record of an alert's episode. The name is stored, so it must not change between versions.
func refOf(a *alert.Alert) state.Ref {
	hash := sha256.New()
	a.Labels.Range(func(l labels.Label) { fmt.Fprintf(hash, "%s\xff%s\xff", l.Name, l.Value) })
	name := fmt.Sprintf("%d-%.12x", a.ActiveAt.Unix(), hash.Sum(nil))
	return state.Ref{Kind: state.KindAlert, Namespace: a.Namespace(), Name: name}
}

func (o observation) repeats(last observation) bool {
	sameTimes := o.FiredAt.Equal(last.FiredAt) && o.ResolvedAt.Equal(last.ResolvedAt)
	return sameTimes && o.silenced == last.silenced && o.Unconfirmed == last.Unconfirmed
}

// write brings the record of an episode up to date.
func (w *Writer) write(ref state.Ref, o observation, now time.Time) {
	at := lastMultiple(now, o.step())
	w.log.UpdateAlert(ref, state.LabelsOf(o.Labels.Map()), func(record *state.Alert) {
		before := *record
		record.Active = period.Period{From: o.ActiveAt.Unix(), To: Ongoing}
		if o.FiredAt.IsZero() {
			record.Firing = endAt(record.Firing, at)
		} else {
			record.Firing = beginAt(record.Firing, o.FiredAt.Unix())
		}
		switch {
		case o.State == alert.Inactive:
			record.Active.To = o.ResolvedAt.Unix()
		case o.silenced:
			record.Silenced = beginAt(record.Silenced, o.silenceStart(before, now))
		case !o.Unconfirmed: // Right after a start, the object with the silence may not have been listed.
			record.Silenced = endAt(record.Silenced, at)
		}
	})
}

// step returns the precision of the times at which an alert is silenced.
func (o observation) step() time.Duration {
	return max(time.Second, min(o.Interval, alert.DefaultInterval))
}

// silenceStart returns the time from which a silenced alert is recorded as such. record lacks this observation.
//
// A silence has no start of its own, and the recorded one must not precede a message. Messages are sent by the wall
// clock, which is ahead of now. The result is rounded so that aggregators agree, and may be in the future.
func (o observation) silenceStart(record state.Alert, now time.Time) int64 {
	if n := len(record.Silenced); n > 0 && record.Silenced[n-1].To == Ongoing {
		return record.Silenced[n-1].From
	}
	isNew := record.Active.Empty()
	firedEarlier := !o.FiredAt.IsZero() && now.Sub(o.FiredAt) >= promptEvaluation
	maybeSent := firedEarlier || len(record.Firing) > 0 || o.Unconfirmed
	switch {
	case isNew && o.Unconfirmed: // A predecessor's record may be restored later, and applies until this moment.
		return time.Now().Unix()
	case maybeSent:
		return lastMultiple(time.Now().Add(o.step()), o.step())
	case isNew: // Another aggregator may have run its first evaluation.
		return o.ActiveAt.Unix()
	}
	return lastMultiple(now, o.step())
}

// end ends the episode of an alert that is gone without having been resolved, as a pending one does.
func (w *Writer) end(ref state.Ref, last observation, now time.Time) {
	at := lastMultiple(now, last.Interval)
	if at <= last.ActiveAt.Unix() { // Its rule was removed before the next evaluation.
		at = now.Unix()
	}
	w.log.UpdateAlert(ref, state.LabelsOf(last.Labels.Map()), func(record *state.Alert) {
		record.Active = period.Period{From: last.ActiveAt.Unix(), To: at}
	})
}

// lastMultiple returns the time of the last evaluation of a rule with an interval.
func lastMultiple(now time.Time, interval time.Duration) int64 {
	seconds := max(1, int64(interval/time.Second))
	return now.Unix() / seconds * seconds
}

// beginAt adds all time from at on. Beyond maxPeriods, the oldest two periods become one.
func beginAt(s period.Set, at int64) period.Set {
	s = s.Union(period.Set{{From: at, To: Ongoing}})
	if len(s) > maxPeriods {
		s = s.Union(period.Set{s[:2].Bounds()})
	}
	return s
}

func endAt(s period.Set, at int64) period.Set { return s.Within(period.Period{To: at}) }
