package alert

import (
	"errors"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// analysisTime is how long the analysis of untrusted namespaces may delay an evaluation, not counting the
// last namespace. Each can take about a second.
const analysisTime = time.Second

// notAnalyzed stands for the needs of a rule that waits for its analysis. Such a rule is not due.
var notAnalyzed = &needs{err: errors.New("the rule has not been analyzed yet")}

// An analysis determines the needs of rules. It treats the rules of an untrusted namespace as a unit,
// because they share a budget and their recording rules.
type analysis struct {
	records *recording.Set
	// rules has the loaded rules by their namespace, which is empty for trusted rules.
	rules map[string][]rule.Group
	// waiting lists the untrusted namespaces that have changed, oldest change first.
	waiting []string
	waits   map[string]bool // has the same namespaces
}

// update replaces the rules, and adds the namespaces that this affects to the waiting ones.
func (a *analysis) update(cfg *Config, groups []rule.Group) {
	if a.waits == nil {
		a.waits = map[string]bool{}
	}
	before := a.rules
	a.records = a.records.Updated(cfg.recordsIn(groups))
	a.rules = map[string][]rule.Group{}
	for namespace := range before { // The analysis of one that has lost its rules forgets its probes.
		if len(before[namespace]) > 0 {
			a.rules[namespace] = nil
		}
	}
	for _, g := range groups {
		a.rules[g.Namespace] = append(a.rules[g.Namespace], g)
	}
	all := !reflect.DeepEqual(cfg.recordsIn(before[""]), cfg.recordsIn(a.rules[""])) // Every namespace may use them.
	for _, namespace := range slices.Sorted(maps.Keys(a.rules)) {
		changed := all || !reflect.DeepEqual(before[namespace], a.rules[namespace])
		if namespace != "" && changed && !a.waits[namespace] {
			a.waiting = append(a.waiting, namespace)
			a.waits[namespace] = true
		}
	}
}

// proceed calls analyze for the waiting namespaces, until analysisTime has passed.
func (a *analysis) proceed(analyze func(namespace string)) {
	for start := time.Now(); len(a.waiting) > 0 && time.Since(start) < analysisTime; {
		analyze(a.waiting[0])
		delete(a.waits, a.waiting[0])
		a.waiting = a.waiting[1:]
	}
}

// analyze sets the needs of the rules of a namespace, or of the trusted rules if it is empty.
func (m *Manager) analyze(namespace string) {
	budget := recording.Budget(maxNamespaceCost)
	probes := map[probe]bool{}
	for _, g := range m.groups {
		if g.Namespace != namespace {
			continue
		}
		for _, r := range g.rules {
			if err := m.guard(&r.tracker, func() { r.analyze(m.analysis.records, m.env.Evaluator.Shares(), &budget) }); err != nil {
				r.needs = &needs{err: err}
			}
			for _, p := range r.needs.probes {
				probes[p] = true
			}
		}
	}
	m.prober.keepOnly(namespace, probes)
}

// analyze sets the needs of a rule. The work for a confined one is deducted from budget.
func (r *scheduled) analyze(records *recording.Set, shares query.Shares, budget *recording.Budget) {
	namespace := r.group.Namespace
	if r.confined && !records.For(namespace).Charge(budget, r.rule.Expr) {
		r.needs = &needs{err: errNamespaceCost}
		return
	}
	r.needs = needsOf(r.rule, r.group, records)
	keepChecks(r.needs.selectors, r.selectors)
	r.selectors = r.needs.selectors
	r.needs.setProbes(namespace, shares)
	if r.confined && r.needs.err == nil && r.rule.Alert != "" {
		r.needs.err = checkTemplates(r.rule)
	}
}
