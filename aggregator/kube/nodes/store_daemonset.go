package nodes

import (
	"context"

	appsv1 "k8s.io/api/apps/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
)

// watchDaemonSet keeps c.rule in sync with the agent's DaemonSet until ctx ends.
func (c *Store) watchDaemonSet(ctx context.Context) {
	check := func(_ *appsv1.DaemonSetList, _ bool, err error) error {
		if err != nil {
			c.ruleUnavailable()
		}
		return err
	}
	from := watcher.Source[*appsv1.DaemonSetList]{Client: c.cfg.DaemonSets, Check: check}
	watcher.RunOne(ctx, c.daemonSetWatcher, from, c.cfg.DaemonSet, c.setDaemonSet)
}

// setDaemonSet installs the rule of the DaemonSet, which is nil if it does not exist, and logs
// each change.
func (c *Store) setDaemonSet(ds *appsv1.DaemonSet) {
	var r *rule
	if ds != nil {
		r = newRule(ds)
	}
	if c.hasRule(r) {
		return // usually only the status has changed
	}
	c.change(func() {
		c.rule, c.absent, c.ruleRequested = r, r == nil, true
		for name, n := range c.nodes {
			c.nodes[name] = c.classify(name, n)
		}
	})
	attrs := []any{"namespace", c.cfg.Namespace, "name", c.cfg.DaemonSet, "unsupported", len(c.Unsupported())}
	if r == nil {
		c.log.Warn("the agent's DaemonSet does not exist, all nodes count as supported", attrs...)
	} else {
		c.log.Info("supported nodes updated from the agent's DaemonSet", attrs...)
	}
}

// hasRule reports whether r is installed.
func (c *Store) hasRule(r *rule) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ruleRequested && c.absent == (r == nil) && c.rule.same(r)
}

// ruleUnavailable records that the DaemonSet could not be read. An earlier rule stays in
// effect, because a starting API server briefly rejects all clients.
func (c *Store) ruleUnavailable() {
	c.mu.Lock()
	ruleRequested := c.ruleRequested
	c.mu.Unlock()
	if !ruleRequested {
		c.change(func() { c.ruleRequested = true })
	}
}
