package missed

import (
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
	case hasKnownMetrics, selectsItsUp, names(o.Matchers, t.Labels):
		return true
	case isOutside:
		return false
	}
	isServed, known := c.servedOtherwise[o]
	if !known {
		isServed = c.cfg.IsServed(o)
		c.servedOtherwise[o] = isServed
	}
	return !isServed
}

// names reports whether a selector requires the job, the Service, the pod or the instance of a target.
func names(selector model.Matchers, target labels.Labels) bool {
	return slices.ContainsFunc(selector.Only(targets.JobLabel, "service", model.PodLabel, "instance"), func(m *labels.Matcher) bool {
		return !m.Matches("") && m.Matches(target.Get(m.Name))
	})
}
