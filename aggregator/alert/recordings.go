package alert

import (
	"cmp"
	"sync/atomic"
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

// Recordings returns the function for [promql.Config.Recordings]. The goroutine that changes the loader's rules also checks them,
// so no query waits for that.
func Recordings(cfg Config, loader *rule.Loader) func() *recording.Set {
	var current atomic.Pointer[recording.Set]
	loader.Observe(func(groups []rule.Group, unloaded []rule.Unloaded) {
		var lacking []recording.Unloaded
		for _, u := range unloaded {
			lacking = append(lacking, recording.Unloaded(u))
		}
		current.Store(current.Load().Updated(cfg.recordsIn(groups)).WithUnloaded(lacking))
	})
	return current.Load
}
