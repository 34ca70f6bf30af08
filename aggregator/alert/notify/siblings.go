package notify

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
)

// podsWorkload returns the workload of a built-in alert about a pod, or "". In a user's rule, the annotation may mean anything.
func podsWorkload(a *alert.Alert) string {
	if !a.Builtin || !a.Labels.Has("pod") {
		return ""
	}
	return a.Annotations.Get(alert.WorkloadAnnotation)
}

// A siblingKey is common to the alerts of a group that report the same fault in several pods of a workload. Only the
// first start and the last end among such siblings are news.
type siblingKey struct {
	workload string
	level    alert.Level
}

// siblingKeyOf returns the key of an alert, and whether the alert can have siblings.
func siblingKeyOf(a *alert.Alert) (siblingKey, bool) {
	workload := podsWorkload(a)
	return siblingKey{workload, a.Level()}, workload != ""
}

// reportedSiblings returns the keys of the alerts that the receivers of a group have as firing.
func (g *group) reportedSiblings(alerts []*alert.Alert) map[siblingKey]bool {
	reported := map[siblingKey]bool{}
	for _, a := range alerts {
		key, ok := siblingKeyOf(a)
		if !ok {
			continue
		}
		r, known := g.Firing[fingerprint(a.Labels)]
		isCurrent := !r.Silenced && r.SilenceEnded == 0 && !r.InDoubt
		if known && isCurrent {
			reported[key] = true
		}
	}
	return reported
}

// successorsOf returns one firing sibling for each workload of the ended alerts, and the other firing alerts. allContinue
// is set if each ended alert has such a sibling.
func successorsOf(ended, firing []*alert.Alert) (successors, others []*alert.Alert, allContinue bool) {
	lacking := map[siblingKey]bool{}
	for _, a := range ended {
		key, _ := siblingKeyOf(a)
		lacking[key] = true
	}
	others = slices.DeleteFunc(slices.Clone(firing), func(a *alert.Alert) bool {
		key, ok := siblingKeyOf(a)
		if !ok || !lacking[key] {
			return false
		}
		delete(lacking, key)
		successors = append(successors, a)
		return true
	})
	return successors, others, len(lacking) == 0
}
