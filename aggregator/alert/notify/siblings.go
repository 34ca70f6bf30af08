package notify

import (
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// successorGrace is how long the next pod of a CronJob may take to show a fault. It includes one more evaluation.
	successorGrace = 2 * time.Minute
	// maxSuccessorWait bounds the wait for that pod's alert to fire. Views have a resolved alert for only 15 minutes.
	maxSuccessorWait = 10 * time.Minute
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

// awaitsSuccessor reports whether the end of a resolved alert must wait. A CronJob with the concurrency policy Replace
// deletes a failing pod, and the alert of the next pod fires only minutes later. firing has the keys of the firing alerts.
func (m *merge) awaitsSuccessor(a *alert.Alert, firing map[siblingKey]bool) bool {
	key, _ := siblingKeyOf(a)
	age := m.now.Sub(a.ResolvedAt)
	isOfCronJob := strings.HasPrefix(key.workload, string(state.KindCronJob)+"/")
	if !isOfCronJob || firing[key] || age >= maxSuccessorWait {
		return false
	}
	return m.pods.isDeleted(a) && (age < successorGrace || m.pods.hasActiveSibling(a))
}

// firingSiblings returns the keys of the firing alerts.
func firingSiblings(alerts []*alert.Alert) map[siblingKey]bool {
	firing := map[siblingKey]bool{}
	for _, a := range alerts {
		if key, ok := siblingKeyOf(a); ok && a.State == alert.Firing && !a.Unconfirmed {
			firing[key] = true
		}
	}
	return firing
}
