package alert

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
)

// recordOf returns a recording rule without its schedule.
func recordOf(r rule.Rule, g *rule.Group) recording.Rule {
	return recording.Rule{Name: r.Record, Expr: r.Expr, Labels: r.Labels, Namespace: g.Namespace}
}

// recordsIn returns the recording rules of some groups. Only queries evaluate them, so [minNamespaceInterval] does not apply.
func (c *Config) recordsIn(groups []rule.Group) (all []recording.Rule) {
	for _, g := range groups {
		interval := cmp.Or(g.Interval, c.Interval, DefaultInterval)
		for _, r := range g.Rules {
			if r.Record == "" {
				continue
			}
			record := recordOf(r, &g)
			record.Interval = max(time.Second, interval.Truncate(time.Second))
			record.Offset = g.Offset
			all = append(all, record)
		}
	}
	return all
}

// Recordings returns the function for [promql.Config.Recordings]. It parses the rules again only when
// the loader has replaced a group.
func Recordings(cfg Config, loader *rule.Loader) func() *recording.Set {
	var (
		mu     sync.Mutex
		parsed []rule.Group
		set    *recording.Set
	)
	same := func(a, b rule.Group) bool { // The rules of a group are never modified.
		return a.Namespace == b.Namespace && len(a.Rules) == len(b.Rules) && (len(a.Rules) == 0 || &a.Rules[0] == &b.Rules[0])
	}
	return func() *recording.Set {
		mu.Lock()
		defer mu.Unlock()
		if groups := loader.Groups(); !slices.EqualFunc(groups, parsed, same) {
			parsed = groups
			set = recording.NewSet(cfg.recordsIn(groups))
		}
		return set
	}
}
