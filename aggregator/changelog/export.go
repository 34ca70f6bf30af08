package changelog

import (
	"cmp"
	"iter"
	"maps"
	"math"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// partSize is the number of versions and events after which a part ends.
const partSize = 1000

// A summary begins the memory that one aggregator sends to another. Parts follow it.
type summary struct {
	Namespaces []string `json:"namespaces,omitempty"`
	// Watches lists the kinds that have ever been watched.
	Watches map[state.Kind]watchSummary `json:"watches"`
	// Optional is like Watches, for the kinds that an aggregator need not record. None waits for its own list of
	// them, as those of ddd9cfb would do in vain.
	Optional map[state.Kind]watchSummary `json:"optional,omitempty"`
	// Forgotten is the floor of the nodes without a log.
	Forgotten int64 `json:"forgotten,omitempty"`
}

// kinds returns all kinds of the summary, sorted.
func (s *summary) kinds() []state.Kind {
	all := slices.AppendSeq(slices.Collect(maps.Keys(s.Watches)), maps.Keys(s.Optional))
	slices.Sort(all)
	return all
}

// listOf returns the map in which a kind belongs.
func (s *summary) listOf(kind state.Kind) map[state.Kind]watchSummary {
	if kind == state.KindUnscraped || kind == state.KindAlert {
		return s.Optional
	}
	return s.Watches
}

type watchSummary struct {
	Watched  period.Set `json:"watched"`
	Failures []Gap      `json:"failures,omitempty"`
	// Evicted is the time that the log of the kind has lost for lack of room.
	Evicted period.Set `json:"evicted,omitempty"`
}

// A part holds some histories or events of the log of a node or a kind. Or it lists the kinds whose
// objects have all been sent, or ends the memory.
type part struct {
	Node  string     `json:"node,omitempty"`
	Kind  state.Kind `json:"kind,omitempty"`
	Floor int64      `json:"floor,omitempty"`
	Tight bool       `json:"tight,omitempty"`
	Log   state.Log  `json:"log,omitzero"`

	Complete []state.Kind `json:"complete,omitempty"`
	End      bool         `json:"end,omitempty"`
}

func (r *Recorder) summarize() summary {
	r.mu.RLock()
	defer r.mu.RUnlock()
	s := summary{Namespaces: r.cfg.Namespaces, Watches: map[state.Kind]watchSummary{}, Optional: map[state.Kind]watchSummary{}, Forgotten: r.forgotten}
	past := untilNow(period.Period{To: math.MaxInt64})
	for kind, w := range r.kinds {
		if len(w.watched) > 0 {
			failures := slices.DeleteFunc(w.gaps(past), func(g Gap) bool { return !g.Failing })
			s.listOf(kind)[kind] = watchSummary{w.watched.Within(past), failures, w.evictedTime()}
		}
	}
	return s
}

// parts yields the memory after its summary. It reads one log at a time. The logs of kinds come first,
// because no agent has them.
func (r *Recorder) parts(s summary) iter.Seq[part] {
	return func(yield func(part) bool) {
		onNodes := []state.Kind{state.KindNode, state.KindPod}
		for _, kind := range s.kinds() {
			if !split(r.export("", kind), yield) || !slices.Contains(onNodes, kind) && !yield(part{Complete: []state.Kind{kind}}) {
				return
			}
		}
		for _, node := range r.Nodes() {
			if !split(r.export(node, ""), yield) {
				return
			}
		}
		yield(part{Complete: onNodes, End: true})
	}
}

// export returns the whole log of a node or a kind.
func (r *Recorder) export(node string, kind state.Kind) part {
	r.mu.RLock()
	defer r.mu.RUnlock()
	name := logName{node, kind}
	l, _ := r.logNamed(name)
	l = cmp.Or(l, &log{floor: r.forgotten})
	return part{Node: node, Kind: kind, Floor: l.floor, Tight: l.tight, Log: l.read(name.filter(), 0)}
}

// split yields a log as one or more parts, and reports whether the consumer wants more.
func split(p part, yield func(part) bool) bool {
	histories, events := p.Log.Histories, p.Log.Events
	for {
		n, size := 0, 0
		for ; n < len(histories) && size < partSize; n++ {
			size += len(histories[n].Versions)
		}
		m := min(len(events), max(partSize-size, 0))
		p.Log = state.Log{Histories: histories[:n], Events: events[:m]}
		if !yield(p) {
			return false
		}
		histories, events = histories[n:], events[m:]
		if len(histories)+len(events) == 0 {
			return true
		}
	}
}
