package missed

import (
	"cmp"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/history"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// mayNeedGuessed reports whether an operation may need a guessed target that its labels do not rule out. m is the target's miss.
//
// The metrics of such a target are usually unknown, and its monitor may stay refused for good. So it counts only if the
// selector names it, or if no other target accounts for the selector.
func (c *Checker) mayNeedGuessed(o *eval.Operation, t *history.Target, m *eval.Miss) bool {
	jobs := c.cfg.Jobs
	hasKnownMetrics := m.Job != "" && jobs.IsKnown(m.Namespace, m.Job, m.Pod) && !jobs.IsEmpty(m.Namespace, m.Job, m.Pod)
	selectsItsUp := !m.Unseen && !t.Labels.IsEmpty()
	isOutside := m.Namespace == "" && !m.OtherLabels && !o.Scope.Has("")
	switch {
	case targets.IsReservedJob(o.Matchers.Required(targets.JobLabel), false):
		return false
	case hasKnownMetrics, selectsItsUp, names(o.Matchers.Only(targets.JobLabel, "service"), t.Labels):
		return true
	case names(o.Matchers.Only(model.PodLabel, "instance"), t.Labels):
		// A refused monitor of sidecars must not stop the autoscalers of all pods that have one.
		return m.Pod == "" || !c.isServed(o, m.Namespace, m.Pod)
	case isOutside:
		return false
	}
	return !c.isServed(o, "", "")
}

// isServed reports whether a target that is scraped has served an operation's metric, in the scope of any of its
// [Config.Parts]. If pod is set, only the targets of that pod's workload count.
func (c *Checker) isServed(o *eval.Operation, namespace, pod string) bool {
	key := servedKey{operation: o, namespace: namespace, workload: cmp.Or(targets.WorkloadOf(pod), pod)}
	isServed, known := c.servedOtherwise[key]
	if known {
		return isServed
	}
	parts := c.cfg.Parts[o]
	if len(parts) == 0 {
		parts = []*eval.Operation{o}
	}
	isServed = slices.ContainsFunc(parts, func(part *eval.Operation) bool {
		narrowed := *part
		if pod != "" {
			narrowed.Matchers = part.Matchers.Without(model.PodLabel).With(model.Equal(model.NamespaceLabel, namespace), model.Equal(model.PodLabel, pod))
		}
		return c.cfg.IsServed(&narrowed)
	})
	c.servedOtherwise[key] = isServed
	return isServed
}

// names reports whether one of some matchers singles out a target. One that accepts any value, such as pod!="", does not.
func names(matchers model.Matchers, target labels.Labels) bool {
	return slices.ContainsFunc(matchers, func(m *labels.Matcher) bool {
		acceptsAny := m.Matches("") || m.Matches("\x00")
		return !acceptsAny && m.Matches(target.Get(m.Name))
	})
}
