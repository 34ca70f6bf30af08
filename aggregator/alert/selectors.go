package alert

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/mismatch"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// maxCheckedSelectors limits the selectors of a rule that are checked for mistakes.
	maxCheckedSelectors = 8
	// A batch of rules has a step of up to maxChecks checks, of which maxNamespaceChecks may belong to one untrusted namespace.
	maxChecks, maxNamespaceChecks = 50, 10
	// A manager finishes urgent checks every checkEvery, for at most checkTime.
	checkEvery, checkTime = time.Minute, 2 * time.Second
	// maxCheckPause is the longest time between two checks of a selector. maxHintPause applies while it has a hint.
	maxCheckPause, maxHintPause = time.Hour, 5 * time.Minute
	// maxCheckAge is how late an evaluation may be, beyond [Env.Delay], and still take steps of checks.
	maxCheckAge = 5 * time.Minute
	// replayCheckTime limits the time for checking the selectors of all rules of a replay.
	replayCheckTime = 10 * time.Second
)

// A checkedSelector is a selector of a rule, with the outcome of its last check for mistakes.
type checkedSelector struct {
	matchers model.Matchers
	// namespace is empty for a trusted rule.
	namespace string
	// found is the outcome of the last check that succeeded.
	found mismatch.Finding
	// next is the earliest time of the next check, and pause the time since the last one.
	next  time.Time
	pause time.Duration
	// progress is set while a check takes its steps in the batches of the rules.
	progress *mismatch.Progress
}

// checkedSelectorsOf returns the selectors that are worth checking. It omits a selector of Rollcall's own metrics
// that all nodes would have to list.
func checkedSelectorsOf(namespace string, selectors []model.Matchers) (all []*checkedSelector) {
	seen := map[string]bool{}
	var onlyNames []*checkedSelector
	for _, ms := range selectors {
		text := ms.Selector("")
		isNarrow := namespace != "" || ms.Required(model.NamespaceLabel) != "" || catalog.MayBeScraped(ms)
		switch {
		case seen[text]:
		case isNarrow && mismatch.Applies(ms):
			all = append(all, &checkedSelector{matchers: ms, namespace: namespace})
		case ms.Required(model.NameLabel) != "" && catalog.MayBeScraped(ms):
			onlyNames = append(onlyNames, &checkedSelector{matchers: ms, namespace: namespace})
		}
		seen[text] = true
	}
	all = append(all, onlyNames...)
	return all[:min(len(all), maxCheckedSelectors)]
}

// keepChecks replaces each selector by an equal one of an earlier analysis, with its hint and the time of its next check.
func keepChecks(selectors, earlier []*checkedSelector) {
	for i, s := range selectors {
		text := s.matchers.Selector("")
		for _, old := range earlier {
			if old.namespace == s.namespace && old.matchers.Selector("") == text {
				selectors[i] = old
			}
		}
	}
}

// check runs a whole check, with requests of its own.
func (s *checkedSelector) check(ctx context.Context, c Catalogue, at time.Time) {
	found, err := c.Mismatch(ctx, s.matchers, s.namespace, at)
	s.finish(found, err, at)
}

// isUrgent reports whether a step has found no series for a new selector without a hint. Its author is probably waiting for the outcome.
func (s *checkedSelector) isUrgent() bool {
	isNew := s.pause < maxHintPause
	return isNew && s.progress != nil && s.found.Hint == ""
}

// finish updates the hint and the time of the next check. A check that fails keeps the hint.
func (s *checkedSelector) finish(found mismatch.Finding, err error, at time.Time) {
	s.progress = nil
	if err == nil {
		s.found = found
	}
	s.pause = min(maxCheckPause, max(checkEvery, 2*s.pause))
	switch {
	case found.Matches:
		s.pause = maxCheckPause
	case s.found.Hint != "":
		s.pause = min(s.pause, maxHintPause)
	}
	s.next = at.Add(s.pause)
}

// mismatchHint describes the selectors that seem to be mistaken.
func (n *needs) mismatchHint() string {
	var hints []string
	for _, s := range n.selectors {
		hints = append(hints, s.found.Hint)
	}
	return joinNonEmpty("; ", hints...)
}

// explains reports whether [needs.mismatchHint] has the likely reason why the selectors of a metric have no series.
func (n *needs) explains(metric string) bool {
	return slices.ContainsFunc(n.selectors, func(s *checkedSelector) bool {
		isExplained := s.found.HasNearest || (s.found.IsRecorded && s.found.Hint != "")
		return isExplained && s.matchers.Required(model.NameLabel) == metric
	})
}

// finishUrgentChecks runs the urgent checks to their end, with requests of their own. Their hints appear with the next evaluation.
func (m *Manager) finishUrgentChecks(ctx context.Context, now time.Time) {
	if now.Before(m.nextCheck) {
		return
	}
	m.nextCheck = now.Truncate(checkEvery).Add(checkEvery)
	ctx, cancel := context.WithTimeout(ctx, checkTime)
	defer cancel()
	for _, due := range m.dueSelectors(now) {
		if ctx.Err() != nil {
			return
		}
		if due.isUrgent() && due.rule.status.Health == OK {
			due.next = now.Add(maxCheckPause) // in case of a panic, which the guard logs
			_ = m.guard(&due.rule.tracker, func() { due.check(ctx, m.env.Evaluator, now) })
		}
	}
}

// checkSteps is the [Companion] that takes one step of each due check of a selector. If the selector has series, the first step
// ends its check.
type checkSteps struct{ manager *Manager }

// Due implements [Companion]. It skips an evaluation of the past, whose listings would yield outdated hints and lengthen the pauses.
func (c checkSteps) Due(at time.Time) (queries []promql.Query, accept func([]promql.BatchResult)) {
	if isBackfill := time.Since(at) > c.manager.env.Delay+maxCheckAge; isBackfill {
		return nil, nil
	}
	all := c.manager.dueSelectors(at)
	for _, s := range all {
		if s.progress == nil {
			s.progress = &mismatch.Progress{Matchers: s.matchers}
		}
		queries = append(queries, promql.Query{Check: s.progress, Namespace: s.namespace, Time: at})
	}
	return queries, func(results []promql.BatchResult) {
		for i, s := range all {
			if !errors.Is(results[i].Err, mismatch.ErrUnfinished) {
				s.finish(queries[i].Check.Finding, results[i].Err, at)
			}
		}
	}
}

// A dueSelector is a selector that is due for a check, with its rule.
type dueSelector struct {
	*checkedSelector
	rule *scheduled
}

// dueSelectors returns the selectors to check, longest wait first, within the limits.
func (m *Manager) dueSelectors(now time.Time) (all []dueSelector) {
	for _, g := range m.groups {
		for _, r := range g.rules {
			mayWork := r.status.Health == OK || r.status.Health == Unknown
			if r.needs == nil || !mayWork {
				continue
			}
			for _, s := range r.needs.selectors {
				if s.next.IsZero() { // A namespace that keeps editing its rules must not get ahead of the others.
					s.next = now
				}
				if !now.Before(s.next) {
					all = append(all, dueSelector{s, r})
				}
			}
		}
	}
	slices.SortStableFunc(all, func(a, b dueSelector) int { return a.next.Compare(b.next) })
	ofNamespace := map[string]int{}
	all = slices.DeleteFunc(all, func(s dueSelector) bool {
		ofNamespace[s.namespace]++
		return s.namespace != "" && ofNamespace[s.namespace] > maxNamespaceChecks
	})
	return all[:min(len(all), maxChecks)]
}

// checkSelectors checks the selectors of a replayed rule, as far as the replay has time left for that.
func (r *replay) checkSelectors(ctx context.Context, n *needs, at time.Time) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, *r.checkTimeLeft)
	defer cancel()
	for _, s := range n.selectors {
		s.namespace = "" // A replay has the rights of ctx.
		if ctx.Err() == nil {
			s.check(ctx, r.history, at)
		}
		if s.found.IsRecorded {
			const text = "the replay lacks %.100s, whose recording rule is loaded in the cluster; add the file of that rule to the check"
			s.found.Hint = fmt.Sprintf(text, s.matchers.Required(model.NameLabel))
		}
	}
	*r.checkTimeLeft -= time.Since(began)
}
