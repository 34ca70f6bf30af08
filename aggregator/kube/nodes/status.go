package nodes

import (
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/expected"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
)

// Status returns the time of the last contact with the API server about nodes, and the
// current problems.
func (c *Store) Status() expected.Status {
	s := expected.Status{Source: "the API server's nodes"}
	if c.cfg.DaemonSets != nil {
		s.Source += ", and DaemonSet " + c.cfg.Namespace + "/" + c.cfg.DaemonSet
	}
	var failed *watcher.Failure
	s.Contact, failed = c.nodeWatcher.State()
	switch {
	case failed != nil:
		s.Problems = append(s.Problems, fmt.Sprintf("Requests to the API server for nodes have failed since %s (%s: %v): %s.%s",
			stamp(failed.Since), failed.Verb, failed.Err, c.nodesImpact(), failed.Hint("nodes, with a ClusterRole")))
	case !c.latest().listed:
		s.Problems = append(s.Problems, "The API server has not listed the nodes yet: "+c.nodesImpact()+".")
	}
	c.mu.Lock()
	absent := c.absent
	c.mu.Unlock()
	_, failed = c.daemonSetWatcher.State()
	switch {
	case failed != nil:
		s.Problems = append(s.Problems, fmt.Sprintf("Requests to the API server for the agent's DaemonSet, %s in namespace %s, have failed since %s (%s: %v): %s.%s",
			c.cfg.DaemonSet, c.cfg.Namespace, stamp(failed.Since), failed.Verb, failed.Err, c.daemonSetImpact(), failed.Hint("daemonsets (apps), with a Role in that namespace")))
	case absent:
		s.Problems = append(s.Problems, fmt.Sprintf("There is no DaemonSet %s in namespace %s: %s. Check whether the agent's DaemonSet has another name or namespace.",
			c.cfg.DaemonSet, c.cfg.Namespace, c.daemonSetImpact()))
	}
	return s
}

// nodesImpact describes which nodes are expected while nodes cannot be listed.
func (c *Store) nodesImpact() string {
	if c.latest().listed {
		return "the nodes that were listed last are still expected"
	}
	return "the roster's current and former nodes are expected"
}

// daemonSetImpact describes which nodes are supported while the DaemonSet cannot be read.
func (c *Store) daemonSetImpact() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.rule != nil {
		return "its last known version still applies"
	}
	return "all nodes count as supported"
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }
