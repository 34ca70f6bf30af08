package promql

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// ruleFailures holds the errors of the recording rules without which a session has gone on. It is safe for concurrent use.
type ruleFailures struct {
	mu sync.Mutex
	// first has one error for each namespace. That of trusted rules is empty.
	first map[string]error
	// rules has all rules, and unloaded those of them that are not loaded.
	rules, unloaded map[recording.ID]bool
}

func newRuleFailures() *ruleFailures {
	return &ruleFailures{first: map[string]error{}, rules: map[recording.ID]bool{}, unloaded: map[recording.ID]bool{}}
}

func (f *ruleFailures) add(r recording.ID, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.rules[r] = true
	if f.first[r.Namespace] == nil {
		f.first[r.Namespace] = err
	}
}

func (f *ruleFailures) addUnloaded(r recording.ID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.rules[r] = true
	f.unloaded[r] = true
}

// failed returns the rules.
func (f *ruleFailures) failed() map[recording.ID]bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.rules)
}

// sentences describes the failures of trusted rules and those of all others, each with an example.
func (f *ruleFailures) sentences() (all []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	namespaces := slices.Sorted(maps.Keys(f.first))
	// An error may quote the labels of series, so it is cut and escaped.
	if len(namespaces) > 0 && namespaces[0] == "" {
		all = append(all, fmt.Sprintf("recorded series may be missing, because a trusted rule fails: %.400q", f.first[""]))
		namespaces = namespaces[1:]
	}
	if len(namespaces) > 0 {
		const text = "recorded series of %s may be missing (%s), because a rule fails: %.400q"
		all = append(all, fmt.Sprintf(text, obs.Count(len(namespaces), "namespace"), obs.Some(namespaces, len(namespaces)), f.first[namespaces[0]]))
	}
	if len(f.unloaded) > 0 {
		all = append(all, describeUnloaded(slices.Collect(maps.Keys(f.unloaded))))
	}
	return all
}

// describeUnloaded returns the sentence about some rules that are not loaded.
func describeUnloaded(rules []recording.ID) string {
	var names []string
	for _, r := range rules {
		name := "rules of unknown names"
		if r.Name != "" {
			name = fmt.Sprintf("%.100q", r.Name)
		}
		if r.Namespace != "" {
			name += " in " + r.Namespace
		}
		names = append(names, name)
	}
	slices.Sort(names)
	const text = "recorded series may be missing, because recording rules are not loaded (%s); see kubectl rollcall alerts rules"
	return fmt.Sprintf(text, obs.Some(names, len(names)))
}

// warn adds a warning for each sentence.
func (f *ruleFailures) warn(warnings *annotations.Annotations) {
	warnOfMissing(warnings, f.sentences())
}

// addForeignCoverage adds the coverage of a namespace's rule to that of a trusted alerting rule. A kind or a source that it
// lacks would hold the alerts of all namespaces, and so counts as a failure of the rule instead.
func (q *querier) addForeignCoverage(r *recording.Entry, c *coverage.Coverage) {
	recently := time.Now().Add(-labelled.ScrapedLifetime).Unix()
	for _, a := range slices.Concat(c.Unwatched, c.Uncollected) {
		if !a.OfTarget() && a.To > recently {
			q.session.failures.add(r.ID(), fmt.Errorf("recording rule %s: %s", r.Name, a.Why))
		}
	}
	rest := coverage.Coverage{Expected: c.Expected, Answered: c.Answered, Missing: c.Missing, Behind: c.Behind, Gaps: c.Gaps, Lost: c.Lost}
	rest.Provisional = c.Provisional
	rest.Uncollected = slices.DeleteFunc(c.Uncollected, func(a coverage.Absence) bool { return !a.OfTarget() })
	q.covered.add(&rest)
}
