package alert

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
)

// reload takes over the current rules, and reports whether they have changed. Like Prometheus, it
// keeps the alerts of a rule with the same group, name and labels.
//
// The analysis of untrusted namespaces may take several calls.
func (m *Manager) reload(now time.Time) bool {
	defer m.analysis.proceed(m.analyze)
	m.loadedAll = m.env.Rules.Complete()
	loaded := m.currentGroups()
	if reflect.DeepEqual(loaded, m.loaded) {
		return false
	}
	m.loaded, m.groups = loaded, nil
	m.analysis.update(&m.cfg, loaded)
	keys := map[string]bool{}
	namesakes := map[string]int{}
	for _, definition := range loaded {
		g := &group{Group: definition}
		g.Interval = m.cfg.intervalOf(&g.Group)
		for _, definition := range g.Rules {
			first := ruleKey(&g.Group, definition, 0)
			key := ruleKey(&g.Group, definition, namesakes[first])
			namesakes[first]++
			keys[key] = true
			r := m.ruleOf(key)
			r.rule = definition
			r.status.Rule = definition
			r.group = &g.Group
			r.confined = g.Namespace != ""
			if m.analysis.waits[g.Namespace] {
				r.needs = notAnalyzed
			}
			g.rules = append(g.rules, r)
		}
		m.groups = append(m.groups, g)
	}
	m.analyze("")
	pairTwins(m.groups, m.cfg.Twins)
	failing := failingSources(m.env.Rules.Errors())
	for key, r := range m.rules {
		if !keys[key] && r.needs != nil {
			r.needs = nil
			r.unload(align(now, time.Second), failing)
		}
	}
	return true
}

// maxNamespaceResolved limits the resolved alerts of an untrusted namespace.
const maxNamespaceResolved = 2 * maxNamespaceAlerts

// ruleOf returns the rule with a key. If there is none, it adds one that is not loaded.
func (m *Manager) ruleOf(key string) *scheduled {
	if m.rules[key] == nil {
		m.rules[key] = &scheduled{
			tracker: tracker{group: &rule.Group{Interval: m.cfg.Interval}, alerts: map[string]*entry{}},
			status:  RuleStatus{Health: Unknown},
		}
	}
	return m.rules[key]
}

// ruleKey returns a key that identifies a rule in all aggregators. namesakes is the number of earlier rules with
// the same group, name and labels.
func ruleKey(g *rule.Group, r rule.Rule, namesakes int) string {
	set := labels.FromMap(r.Labels)
	if g.Source == rule.FromBuiltin {
		set = set.WithoutEmpty() // Release 52dc209 stores PodsUnschedulable without its empty label.
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %q %q %s %d", g.Origin, g.Namespace, g.Name, r.Alert, r.Record, set, namesakes))
	return hex.EncodeToString(sum[:12])
}

// retire forgets old resolved alerts, and ends the stored alerts of rules that no longer exist.
func (m *Manager) retire(now time.Time) {
	now = align(now, time.Second)
	gone := m.env.Rules.Complete() || now.Sub(m.started) > maxUnloaded
	failing := failingSources(m.env.Rules.Errors())
	for key, r := range m.rules {
		r.prune(now, r.maxAlerts())
		switch {
		case r.needs != nil:
		case len(r.alerts) == 0:
			delete(m.rules, key)
		case gone && reflect.DeepEqual(m.currentGroups(), m.loaded): // A source may have loaded since the reload.
			r.unload(now, failing)
		}
	}
	m.limitResolved()
}

// limitResolved forgets the oldest resolved alerts of each untrusted namespace that has too many. The limit
// of one rule does not suffice, because each edit can make a new rule.
func (m *Manager) limitResolved() {
	type resolved struct {
		rule *scheduled
		key  string
		at   time.Time
	}
	byNamespace := map[string][]resolved{}
	for _, r := range m.rules {
		for key, e := range r.alerts {
			if r.confined && !e.active() {
				byNamespace[r.group.Namespace] = append(byNamespace[r.group.Namespace], resolved{r, key, e.ResolvedAt})
			}
		}
	}
	for _, all := range byNamespace {
		if len(all) <= maxNamespaceResolved {
			continue
		}
		slices.SortFunc(all, func(a, b resolved) int { return b.at.Compare(a.at) })
		for _, old := range all[maxNamespaceResolved:] {
			delete(old.rule.alerts, old.key)
		}
	}
}
