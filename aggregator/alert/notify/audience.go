package notify

import (
	"maps"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
)

// An audience is the receivers that get the same messages about a group.
type audience struct {
	minLevel    alert.Level
	isPagerDuty bool
	// elsewhere has the fingerprints of the alerts that the receivers get from another group.
	elsewhere map[string]string
}

// audiences returns the audiences of a group that have a lowest level.
func (m *merge) audiences(g *group, minLevel alert.Level) []audience {
	pagers := audience{minLevel: minLevel, isPagerDuty: true}
	if !g.isIncident() {
		pagers.elsewhere = m.incidents
	}
	return []audience{{minLevel: minLevel}, pagers}
}

func (au audience) includes(r *receiver) bool {
	return r.minLevel == au.minLevel && (r.kind == pagerDuty) == au.isPagerDuty
}

// filter returns the alerts that the audience gets.
func (au audience) filter(alerts []*alert.Alert) []*alert.Alert {
	return slices.DeleteFunc(atLeast(au.minLevel, alerts), func(a *alert.Alert) bool {
		return len(au.elsewhere) > 0 && au.elsewhere[fingerprint(a.Labels)] != ""
	})
}

// partOf returns a group without the alerts that the audience gets from another. The result must not be modified.
func (au audience) partOf(g *group) *group {
	if len(au.elsewhere) == 0 {
		return g
	}
	part := &group{subject: g.subject, Firing: maps.Clone(g.Firing)}
	maps.DeleteFunc(part.Firing, func(id string, _ record) bool { return au.elsewhere[id] != "" })
	return part
}
