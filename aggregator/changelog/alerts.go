package changelog

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// alertBudgetDivisor gives the history of alerts an eighth of the budget, in addition to it.
	alertBudgetDivisor = 8
	// cutName is the name of a namespace's record with [state.Alert.CutUntil].
	cutName = "cut"
)

// UpdateAlert lets update modify a record of [state.KindAlert], which is zero if it is new. update must replace the
// record's slices instead of modifying them, and must not call the recorder. Once the record's active time has
// ended, it counts towards the budget of alerts, and expires.
func (r *Recorder) UpdateAlert(ref state.Ref, labels state.Labels, update func(*state.Alert)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.updateAlert(ref, labels, update)
	r.enforceAlertBudget()
}

// updateAlert keeps only one version, because a record describes its own past.
func (r *Recorder) updateAlert(ref state.Ref, labels state.Labels, update func(*state.Alert)) {
	e := r.watchOf(state.KindAlert).log.entry(ref)
	record := e.Alert()
	update(&record)

	now := time.Now().Unix()
	// Aggregators of ddd9cfb reject a log with an object that lacks Resource.
	object := &state.Object{Labels: labels, Resource: &state.Resource{}, Alert: &record}
	v := state.Version{Serial: uint64(now), At: now, Object: object}
	if n := len(e.Versions); n > 0 {
		v.Serial = max(v.Serial, e.Versions[n-1].Serial+1)
		v.At = e.Versions[0].At
	}
	r.rewrite(e, []state.Version{v})
	if record.Active.To != math.MaxInt64 {
		r.end(e, state.Version{At: now})
	}
}

// enforceAlertBudget drops the oldest episodes of the namespaces with the most history while there is too much. Each
// namespace has an equal claim, and so have all alerts without one together.
func (r *Recorder) enforceAlertBudget() {
	w := r.kinds[state.KindAlert]
	budget := r.budget / alertBudgetDivisor
	if w == nil || w.log.bytes <= budget {
		return
	}
	episodes := map[string][]endedEpisode{}
	sizes := map[string]int{}
	otherBytes := w.log.bytes
	for _, e := range w.log.entries {
		record := e.Alert()
		if e.Ended() == 0 || record.Evaluating || record.CutUntil != 0 {
			continue
		}
		episode := endedEpisode{entry: e, end: min(record.Active.To, e.Ended()), bytes: historySize(&e.History)}
		episodes[e.Namespace] = append(episodes[e.Namespace], episode)
		sizes[e.Namespace] += episode.bytes
		otherBytes -= episode.bytes
	}
	target := budget / 10 * 9
	share := fairShare(slices.Collect(maps.Values(sizes)), max(target-otherBytes, target/2))
	for namespace, size := range sizes {
		if size > share {
			r.cutEpisodes(namespace, episodes[namespace], size-share)
		}
	}
	if w.log.bytes > budget { // With thousands of namespaces, the records of the cuts are too large themselves.
		r.shrink(w.log, target)
	}
}

// An endedEpisode is a record that may be dropped.
type endedEpisode struct {
	entry *entry
	end   int64
	bytes int
}

// cutEpisodes drops the oldest episodes of a namespace until it has freed some bytes, and records that.
func (r *Recorder) cutEpisodes(namespace string, episodes []endedEpisode, bytes int) {
	slices.SortStableFunc(episodes, func(a, b endedEpisode) int { return cmp.Compare(a.end, b.end) })
	var until int64
	for _, episode := range episodes {
		if bytes <= 0 {
			break
		}
		r.remove(episode.entry)
		bytes -= episode.bytes
		until = episode.end
	}
	ref := state.Ref{Kind: state.KindAlert, Namespace: namespace, Name: cutName}
	r.updateAlert(ref, nil, func(cut *state.Alert) { cut.CutUntil = max(cut.CutUntil, until) })
}
