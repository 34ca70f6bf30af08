package notify

import (
	"maps"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
)

const (
	// remindAfter is the time after which a firing group is reported again, as in Alertmanager.
	remindAfter = 4 * time.Hour
	// groupInterval is the time after which a firing group is reported again to a receiver that has refused
	// one of its messages, as in Alertmanager.
	groupInterval = 5 * time.Minute
	// confirmAfter is the interval at which the ledger records that an alert still fires.
	confirmAfter = 2 * time.Minute
	// vanishAfter is the time after which an alert ends if no aggregator has confirmed it. Its rule was
	// removed, or it was resolved while all aggregators were down. It allows for one missed confirmation.
	vanishAfter = 5 * time.Minute
	// lagAllowance is how long an aggregator may still report an alert that another has resolved. It
	// counts from the time of the evaluation, which runs 30 s later and may take a minute.
	lagAllowance = 3 * time.Minute
	// resumeAfter is the time from the end of a silence until a reported alert is reported again. It includes an
	// evaluation of each aggregator, so that those that disagree about a silence do not repeat the alert.
	resumeAfter = 90 * time.Second
	// rememberFor is how long the ledger keeps a resolved alert. Views include it for 15 minutes.
	rememberFor = 30 * time.Minute
	// maxName bounds the labels of a subject, in bytes. A namespace has at most 63.
	maxName = 100
)

// A group holds the reported alerts of one rule in one namespace, or only the alerts of one workload: see incident.go. Its
// times are Unix seconds.
type group struct {
	subject
	// Firing and Ended are keyed by fingerprint. Ended has the time of the end.
	Firing map[string]record `json:"firing"`
	Ended  map[string]int64  `json:"ended"`
	// Told holds the IDs of the receivers for which the group is firing.
	Told []string `json:"told,omitempty"`
	// Reported is the time of the last message.
	Reported int64 `json:"reported"`
	// ReportedByLevel has that time for the receivers of each lowest level. An aggregator of 52dc209 drops it.
	ReportedByLevel map[alert.Level]int64 `json:"reportedByLevel,omitempty"`
	// Refused has the time at which a receiver refused a message for good, by the receiver's ID.
	Refused map[string]int64 `json:"refused,omitempty"`
	// Opened is when the incident of a workload was last opened. Aggregators up to release 0.6 drop it.
	Opened int64 `json:"opened,omitempty"`
}

func (g *group) noteRefusal(receiver string, at time.Time) {
	if g.Refused == nil {
		g.Refused = map[string]int64{}
	}
	g.Refused[receiver] = at.Unix()
}

// count returns the number of firing alerts of at least a level.
func (g *group) count(minLevel alert.Level) (n int) {
	for _, r := range g.Firing {
		if r.reaches(minLevel) {
			n++
		}
	}
	return n
}

// allSilenced reports whether there are firing alerts of at least a level, and all of them are silenced.
func (g *group) allSilenced(minLevel alert.Level) bool {
	for _, r := range g.Firing {
		if r.reaches(minLevel) && !r.Silenced {
			return false
		}
	}
	return g.count(minLevel) > 0
}

// A record is a firing alert.
type record struct {
	Fired     int64 `json:"fired"`
	Confirmed int64 `json:"confirmed"`
	// Level is 0 if an aggregator of 52dc209 has written the record.
	Level alert.Level `json:"level,omitempty"`
	// Silenced is set if the last merge found a silence for the alert.
	Silenced bool `json:"inSilence,omitempty"`
	// SilenceEnded is when a merge found that the silence had ended. It is 0 once the alert is reported again.
	SilenceEnded int64 `json:"silenceEnded,omitempty"`
	// InDoubt is set if, after an outage of the store, the last message about the alert may have been its end. The
	// alert's state is then reported again, whichever it is.
	InDoubt bool `json:"inDoubt,omitempty"`
	// Labels are for the message if the alert vanishes. They are nil beyond maxLabelBytes.
	Labels map[string]string `json:"labels,omitempty"`
}

// endsWith reports whether a resolved alert ends the record. The end of an earlier period does not, nor an end that
// another aggregator has since contradicted.
func (r *record) endsWith(a *alert.Alert) bool {
	contradicted := !r.InDoubt && r.Confirmed >= a.ResolvedAt.Unix()+seconds(lagAllowance)
	return a.ResolvedAt.Unix() >= r.Fired && !contradicted
}

// wasObserved reports whether the last evaluation returned an alert. Otherwise, the alert may fire only because
// this aggregator has missed its end.
func wasObserved(a *alert.Alert) bool {
	evaluated := !a.Unconfirmed && a.Held == ""
	return a.State == alert.Firing && evaluated && a.KeepFiringSince.IsZero()
}

func (r *record) setSilenced(silenced bool, now time.Time) {
	switch {
	case silenced:
		r.SilenceEnded = 0
	case r.Silenced:
		r.SilenceEnded = now.Unix()
	}
	r.Silenced = silenced
}

func (r *record) reaches(minLevel alert.Level) bool { return r.Level == 0 || r.Level >= minLevel }

// A merge applies one view to a ledger. Applying it again changes nothing, and neither does the
// same evaluation of another aggregator.
type merge struct {
	*ledger
	cfg       *alert.Config
	receivers []*receiver
	silences  *silence.Index
	pods      Pods
	now       time.Time
	// settled is false while the aggregator is too new to conclude that an alert has vanished.
	settled bool

	records    int
	labelBytes int
	// untracked counts the firing alerts that exceed the ledger's limits.
	untracked int
	// incidents has the key of the workload's incident, by the fingerprints of the alerts that have one.
	incidents map[string]string
}

func (m *merge) apply(alerts []alert.Alert) {
	for _, g := range m.Groups {
		maps.DeleteFunc(g.Ended, func(_ string, at int64) bool { return m.since(at) > rememberFor })
		m.records += len(g.Firing) + len(g.Ended)
		for _, r := range g.Firing {
			m.labelBytes += setBytes(r.Labels)
		}
	}
	maps.DeleteFunc(m.Silenced, func(_ string, n silenceNote) bool { return m.since(n.Found) > noteFor })
	members := map[string][]*alert.Alert{}
	for i := range alerts {
		a := &alerts[i]
		if a.Level() == alert.LevelNone { // such as Watchdog, which always fires
			continue
		}
		s := subjectOf(a, m.cfg.Labels)
		if m.Groups[s.Key] == nil && len(m.Groups) >= maxGroups {
			m.untracked++
			continue
		}
		m.group(s)
		members[s.Key] = append(members[s.Key], a)
	}
	m.assignIncidents(members)
	for _, key := range slices.Sorted(maps.Keys(m.Groups)) {
		g := m.Groups[key]
		g.addLevels(m.minLevels())
		m.start(g, members[key])
		if !m.holdsBack(g, members[key]) {
			m.end(g, members[key])
		}
		if len(g.Firing)+len(g.Ended) == 0 {
			delete(m.Groups, key)
		}
	}
}

// holdsBack reports whether a new alert of a group waits for the silences. The group must not end meanwhile.
func (m *merge) holdsBack(g *group, alerts []*alert.Alert) bool {
	return m.silences.Loading() && slices.ContainsFunc(alerts, func(a *alert.Alert) bool {
		_, known := g.Firing[fingerprint(a.Labels)]
		return !known && a.State == alert.Firing
	})
}

func (m *merge) since(unix int64) time.Duration { return m.now.Sub(time.Unix(unix, 0)) }

func subjectOf(a *alert.Alert, external map[string]string) subject {
	set := map[string]string{}
	maps.Copy(set, external)
	set["alertname"] = a.Name()
	if namespace := a.Namespace(); namespace != "" {
		set["namespace"] = namespace
	}
	key := fingerprint(labels.FromMap(set))
	for name, value := range set {
		set[name] = clip(value, maxName)
	}
	return subject{Key: key, Labels: set}
}

// start records the alerts that have begun to fire, and reports the firing ones to the receivers that need them.
func (m *merge) start(g *group, alerts []*alert.Alert) {
	var started, resuming, others []*alert.Alert
	loading := m.silences.Loading()
	reported := g.reportedSiblings(alerts)
	for _, a := range alerts {
		id := fingerprint(a.Labels)
		r, known := g.Firing[id]
		ended, hasEnded := g.Ended[id]
		firing := a.State == alert.Firing
		silenced := m.checkSilence(id, a) || loading && r.Silenced
		switch {
		case known:
			if firing && m.since(r.Confirmed) >= confirmAfter {
				r.Confirmed = m.now.Unix()
			}
			if firing {
				r.setSilenced(silenced, m.now)
			}
			switch {
			case !firing || a.Unconfirmed || silenced:
			case r.InDoubt && wasObserved(a):
				r.InDoubt = false
				r.SilenceEnded = 0
				started = append(started, a)
			case r.SilenceEnded == 0:
				others = append(others, a)
			default:
				resuming = append(resuming, a)
			}
			r.Level = a.Level()
			m.keepLabels(&r, a)
			g.Firing[id] = r
		case a.Unconfirmed:
			// It only keeps a known alert from vanishing.
		case hasEnded && a.FiredAt.Unix() <= ended && (!wasObserved(a) || m.since(ended) < lagAllowance):
			// The end is already reported.
		case !firing && m.now.Sub(a.ResolvedAt) > rememberFor/2:
			// The ledger may have forgotten the end.
		case silenced:
			// Without a record of its end, it would be reported if the silence ended within 15 minutes.
			if !firing && (hasEnded || m.records < maxRecords) {
				g.Ended[id] = a.ResolvedAt.Unix()
				m.records++
			}
		case loading:
			// The alert may have a silence that is not listed yet.
		case !hasEnded && m.records >= maxRecords && len(g.Firing) > 0:
			// The first alert of a group is exempt, so that one rule cannot silence the others.
			m.untracked++
		case !firing && m.records >= maxRecords:
			// Resolved alerts that were never tracked would otherwise be reported one by one.
		default:
			// An alert that is already resolved fired between two merges. It is reported, too.
			if len(g.Firing) == 0 || a.Level() > alert.LevelOf(g.Severity) {
				g.Severity = clip(a.Labels.Get("severity"), maxName)
			}
			delete(g.Ended, id)
			r = record{Fired: a.FiredAt.Unix(), Confirmed: m.now.Unix(), Level: a.Level()}
			if !firing {
				r.Confirmed = a.ResolvedAt.Unix()
			}
			m.keepLabels(&r, a)
			g.Firing[id] = r
			m.records++
			asFiring := *a
			asFiring.State, asFiring.ResolvedAt = alert.Firing, time.Time{}
			if key, _ := siblingKeyOf(a); reported[key] {
				others = append(others, &asFiring)
			} else {
				started = append(started, &asFiring)
			}
		}
	}
	m.reportFiring(g, m.withResumed(g, started, resuming), others)
}

// keepLabels adds an alert's labels to its record, if the ledger has room.
func (m *merge) keepLabels(r *record, a *alert.Alert) {
	if r.Labels == nil && m.labelBytes < maxLabelBytes {
		r.Labels = listedLabels(a)
		m.labelBytes += setBytes(r.Labels)
	}
}

// withResumed adds the alerts whose silence has ended to those that have started. They wait for resumeAfter, unless
// a message is due anyway.
func (m *merge) withResumed(g *group, started, resuming []*alert.Alert) []*alert.Alert {
	due := len(started) > 0
	for _, a := range resuming {
		id := fingerprint(a.Labels)
		r := g.Firing[id]
		if due || m.since(r.SilenceEnded) >= resumeAfter {
			r.SilenceEnded = 0
			g.Firing[id] = r
			started = append(started, a)
		}
	}
	return started
}

// end records and reports the alerts that were resolved or have vanished.
func (m *merge) end(g *group, alerts []*alert.Alert) {
	var resolved, firing []*alert.Alert
	vanished := map[string]record{}
	wasSilenced := g.allSilenced(alert.LevelNone)
	siblings := firingSiblings(alerts)
	waiting := map[string]bool{}
	for _, a := range alerts {
		id := fingerprint(a.Labels)
		r, known := g.Firing[id]
		switch {
		case !known || a.Unconfirmed:
		case a.State == alert.Firing && r.Silenced:
		case a.State == alert.Firing:
			firing = append(firing, a)
		case m.awaitsSuccessor(a, siblings):
			waiting[id] = true
		case r.endsWith(a):
			delete(g.Firing, id)
			g.Ended[id] = a.ResolvedAt.Unix()
			resolved = append(resolved, a)
		}
	}
	for id, r := range g.Firing {
		if m.settled && !waiting[id] && m.since(r.Confirmed) > vanishAfter {
			delete(g.Firing, id)
			g.Ended[id] = m.now.Unix()
			vanished[id] = r
		}
	}
	if len(resolved)+len(vanished) > 0 {
		m.reportEnds(g, ending{resolved, vanished, firing, wasSilenced})
	}
}
