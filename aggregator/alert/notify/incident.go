package notify

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
)

// PagerDuty notifies only when an incident opens, so each workload needs its own. An incident is a further group in the
// ledger, which has the alerts of one workload and reports only to PagerDuty. The other alerts of a rule and namespace share
// the incident of their common group.
//
// Aggregators up to release 0.6 keep such groups. They find no alerts for them, so after a rollback they close the incidents.

const (
	// A rule opens at most maxBurst incidents for the workloads of a namespace within burstWindow.
	// That covers the pods of a dead node, and keeps one namespace from filling the ledger at once.
	maxBurst, burstWindow = 100, 10 * time.Minute
	// incidentSeparator follows the key of the common group in the key of a workload's incident.
	incidentSeparator = "-"
)

// isIncident reports whether the group is the incident of a workload.
func (s *subject) isIncident() bool { return strings.Contains(s.Key, incidentSeparator) }

// incidentOf returns the subject of a workload's incident.
func (s *subject) incidentOf(workload string) subject {
	set := maps.Clone(s.Labels)
	set["workload"] = clip(workload, maxName)
	return subject{Key: s.Key + incidentSeparator + fingerprint(labels.FromStrings("workload", workload)), Labels: set}
}

// workloadOf returns the workload of an alert, as in Deployment/cart, or "". Another object of a namespace, such as
// a claim, counts as a workload. A pod does not, because pods come and go.
func (m *merge) workloadOf(a *alert.Alert) string {
	if workload := podsWorkload(a); workload != "" {
		return workload
	}
	object := silence.Subject(labels.NewBuilder(a.Labels).Del("pod").Labels())
	if object.Namespace == "" || object.Name == "" {
		return m.pods.workloadOf(a)
	}
	return string(object.Kind) + "/" + object.Name
}

// isShared reports whether some alerts of workloads reach an audience in the incident of their common group.
func (m *merge) isShared(au audience, g *group, alerts []*alert.Alert) bool {
	hasWorkload := func(a *alert.Alert) bool { return m.workloadOf(a) != "" }
	return au.isPagerDuty && !g.isIncident() && slices.ContainsFunc(alerts, hasWorkload)
}

// assignIncidents adds the incidents of workloads to members, which has the alerts of each group by its key.
func (m *merge) assignIncidents(members map[string][]*alert.Alert) {
	m.incidents = map[string]string{}
	recent := map[string]int{} // by the key of the common group
	isOpen := map[string]bool{}
	for key, g := range m.Groups {
		if !g.isIncident() {
			continue
		}
		for id := range g.Firing {
			m.incidents[id] = key
			isOpen[key] = true
		}
		if m.since(g.Opened) < burstWindow {
			common, _, _ := strings.Cut(key, incidentSeparator)
			recent[common]++
		}
	}
	for _, key := range slices.Sorted(maps.Keys(members)) {
		common := m.Groups[key]
		for _, a := range members[key] {
			id := fingerprint(a.Labels)
			if m.incidents[id] == "" && m.needsIncident(common, id, a) {
				s := common.incidentOf(m.workloadOf(a))
				if !isOpen[s.Key] && recent[key] < maxBurst {
					m.group(s).Opened = m.now.Unix()
					isOpen[s.Key] = true
					recent[key]++
				}
				if isOpen[s.Key] {
					m.incidents[id] = s.Key
				}
			}
			if incident := m.incidents[id]; incident != "" {
				members[incident] = append(members[incident], a)
			}
		}
	}
}

// needsIncident reports whether an alert of a common group is about a workload, and has yet to reach PagerDuty. id is
// its fingerprint.
func (m *merge) needsIncident(common *group, id string, a *alert.Alert) bool {
	// Half of the ledger is reserved for the common groups.
	hasRoom := len(m.Groups) < maxGroups/2 && m.records+len(m.incidents) < maxRecords/2
	if !hasRoom || a.State != alert.Firing || a.Unconfirmed {
		return false
	}
	_, isKnown := common.Firing[id]
	isDue := func(r *receiver) bool {
		gets := r.kind == pagerDuty && r.wants(common.subject) && a.Level() >= r.minLevel
		has := isKnown && slices.Contains(common.Told, r.id)
		return gets && !has
	}
	return slices.ContainsFunc(m.receivers, isDue) && m.workloadOf(a) != "" && !m.checkSilence(id, a)
}
