package alert

import (
	"maps"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// inhibit removes the results that only repeat an outage of the API server: its own target is down, and so are the parts
// of the control plane that have their scrapes authorized by it. An alert that fires already keeps its result, because it
// has another cause.
func (m *Manager) inhibit(j job, found map[string]*entry) {
	reportsTargets := j.group.Source == rule.FromBuiltin && j.rule.Alert == targetDown
	if !reportsTargets || m.env.APIServerDown == nil || !m.env.APIServerDown() {
		return
	}
	dependent := []string{targets.APIServer, targets.ControllerManager, targets.Scheduler}
	maps.DeleteFunc(found, func(key string, e *entry) bool {
		before := j.alerts[key]
		isFiring := before != nil && before.State == Firing
		return !isFiring && slices.Contains(dependent, e.Labels.Get(targets.JobLabel))
	})
}
