package history

import (
	"cmp"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// shortBreak is the longest time without any aggregator that counts as recorded, in seconds. It is the usual
	// time between two evaluations.
	shortBreak = 60
	// startTime is how long a new aggregator may take to restore the alerts, in seconds. In a rolling update, its
	// predecessor evaluates the rules meanwhile, and passes the results on through the store.
	startTime = 180
)

// A Reader reads the history. It is safe for concurrent use.
type Reader struct{ Log *changelog.Recorder }

// An Episode is the time from an alert's becoming pending to its end, which may be [Ongoing].
type Episode struct {
	period.Period
	Firing, Silenced period.Set
}

// Pending returns the time in which the alert did not fire.
func (e Episode) Pending() period.Set { return period.Of(e.Period).Subtract(e.Firing) }

// A Result is the history of a period.
type Result struct {
	// Episodes has the whole episodes that overlap the period, by their alert's labels and in order.
	Episodes map[labels.Labels][]Episode
	// Unrecorded is the time in which alerts of any namespace may be missing.
	Unrecorded period.Set
	// Cut has the time in which a namespace has lost episodes for lack of room.
	Cut map[string]period.Period

	// running is the time in which an aggregator ran.
	running period.Set
}

// Read returns the history of the selected namespaces. The empty one stands for the alerts without a namespace.
func (r Reader) Read(p period.Period, selected func(namespace string) bool) Result {
	now := time.Now().Unix()
	// A record describes time before it was written, and a break is measured from its start.
	written := period.Period{From: min(max(p.From, 0), now) - startTime, To: Ongoing}
	log, _ := r.Log.KindLog(state.KindAlert, &state.Filter{Period: written, Kinds: []state.Kind{state.KindAlert}})

	result := Result{Episodes: map[labels.Labels][]Episode{}, Cut: map[string]period.Period{}}
	var evaluating []period.Period
	for i := range log.Histories {
		h := &log.Histories[i]
		record := h.Alert()
		active := record.Active
		if active.To == Ongoing && h.Ended() != 0 { // Its aggregator has stopped, and no other has continued it.
			active.To = endAt(log.Watched, h.Ended()).Bounds().To
		}
		switch {
		case record.Evaluating:
			evaluating = append(evaluating, active)
		case !selected(h.Namespace):
		case record.CutUntil > max(p.From, 0):
			result.Cut[h.Namespace] = period.Period{From: p.From, To: min(p.To, record.CutUntil)}
		case max(active.From, p.From) < min(active.To, p.To):
			l := labelsOf(h.Last().Labels)
			silenced := begunBy(record.Silenced, now)
			episode := Episode{Period: active, Firing: record.Firing.Within(active), Silenced: silenced.Within(active)}
			result.Episodes[l] = append(result.Episodes[l], episode)
		}
	}
	for l, episodes := range result.Episodes {
		result.Episodes[l] = joinOverlapping(episodes)
	}
	result.running = log.Watched.Union(period.Set{{From: now, To: Ongoing}}).Bridge(shortBreak)
	recorded := period.Of(evaluating...).Bridge(startTime).Intersect(result.running)
	result.Unrecorded = period.Of(p).Subtract(recorded)
	return result
}

// begunBy omits the periods that begin after now. The start of a silence may have been rounded up.
func begunBy(s period.Set, now int64) period.Set {
	return slices.DeleteFunc(slices.Clone(s), func(p period.Period) bool { return p.From > now })
}

func labelsOf(pairs state.Labels) labels.Labels {
	b := labels.NewScratchBuilder(len(pairs))
	for _, pair := range pairs {
		b.Add(pair[0], pair[1])
	}
	return b.Labels()
}

// joinOverlapping sorts the episodes of an alert. They overlap if an aggregator has adopted another's earlier start.
func joinOverlapping(all []Episode) []Episode {
	slices.SortFunc(all, func(a, b Episode) int { return cmp.Compare(a.From, b.From) })
	joined := all[:1]
	for _, e := range all[1:] {
		last := &joined[len(joined)-1]
		if e.From >= last.To {
			joined = append(joined, e)
			continue
		}
		last.To = max(last.To, e.To)
		last.Firing = last.Firing.Union(e.Firing)
		last.Silenced = last.Silenced.Union(e.Silenced)
	}
	return joined
}
