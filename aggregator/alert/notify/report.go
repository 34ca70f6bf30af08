package notify

import (
	"cmp"
	"crypto/rand"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
)

// minLevels returns the different lowest levels of the receivers. The receivers of each get their own messages.
func (m *merge) minLevels() []alert.Level {
	levels := []alert.Level{alert.LevelNone}
	for _, r := range m.receivers {
		levels = append(levels, r.minLevel)
	}
	slices.Sort(levels)
	return slices.Compact(levels)
}

// receiver returns the receiver with an ID. For one that only another aggregator has read, it returns a webhook
// without options.
func (m *merge) receiver(id string) *receiver {
	if i := slices.IndexFunc(m.receivers, func(r *receiver) bool { return r.id == id }); i >= 0 {
		return m.receivers[i]
	}
	return &receiver{id: id, kind: webhook}
}

func (m *merge) webhooksAmong(ids []string) []string {
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return m.receiver(id).kind != webhook })
}

// waits reports whether a message of a group waits for a receiver.
func (m *merge) waits(g *group, receiver string) bool {
	return slices.ContainsFunc(m.Outbox, func(msg *message) bool { return msg.Key == g.Key && slices.Contains(msg.To, receiver) })
}

func atLeast(minLevel alert.Level, alerts []*alert.Alert) []*alert.Alert {
	return slices.DeleteFunc(slices.Clone(alerts), func(a *alert.Alert) bool { return a.Level() < minLevel })
}

// addLevels adds the levels that [group.ReportedByLevel] lacks.
func (g *group) addLevels(levels []alert.Level) {
	if g.ReportedByLevel == nil {
		g.ReportedByLevel = map[alert.Level]int64{}
	}
	for _, level := range levels {
		g.ReportedByLevel[level] = cmp.Or(g.ReportedByLevel[level], g.Reported)
	}
}

func (g *group) noteReport(minLevel alert.Level, at time.Time) {
	g.Reported = at.Unix()
	g.ReportedByLevel[minLevel] = at.Unix()
}

// newMessage returns a message with the number and the severity of the firing alerts of at least a level. Silenced
// alerts do not count.
func (g *group) newMessage(minLevel alert.Level) message {
	msg := message{subject: g.subject}
	highest := alert.LevelNone
	for _, r := range g.Firing {
		if r.reaches(minLevel) && !r.Silenced {
			msg.Firing++
			highest = max(highest, cmp.Or(r.Level, alert.LevelOf(g.Severity)))
		}
	}
	if msg.Firing > 0 {
		msg.Severity = highest.String()
	}
	return msg
}

// reportFiring reports the alerts that have started. It reports all firing alerts of the group to new receivers,
// to those that have refused a message, and as a reminder.
func (m *merge) reportFiring(g *group, started, others []*alert.Alert) {
	if len(started)+len(others) == 0 {
		return
	}
	for _, level := range m.minLevels() {
		news := len(atLeast(level, started))
		// A reminder waits while only keep_firing_for keeps the alerts firing. They will end or return.
		isCurrent := news > 0 || slices.ContainsFunc(atLeast(level, others), func(a *alert.Alert) bool { return a.KeepFiringSince.IsZero() })
		remind := isCurrent && m.since(g.ReportedByLevel[level]) >= remindAfter
		if remind || news > 0 {
			g.noteReport(level, m.now)
		}
		for _, au := range m.audiences(g, level) {
			if au.isPagerDuty || !g.isIncident() {
				m.reportFiringTo(au, g, started, others, remind)
			}
		}
	}
}

func (m *merge) reportFiringTo(au audience, g *group, started, others []*alert.Alert, remind bool) {
	news := au.filter(started)
	all := slices.Concat(news, currentFirst(au.filter(others)))
	var needAll, needNews []string
	for _, r := range m.receivers {
		told := slices.Contains(g.Told, r.id)
		refusedAt, refused := g.Refused[r.id]
		repeat := refused && m.since(refusedAt) >= groupInterval && !m.waits(g, r.id)
		switch {
		case !au.includes(r) || len(all) == 0 || !r.wants(g.subject):
		case !told || remind || repeat:
			needAll = append(needAll, r.id)
			delete(g.Refused, r.id)
			if !told {
				g.Told = append(g.Told, r.id)
			}
		case len(news) > 0:
			needNews = append(needNews, r.id)
		}
	}
	msg := au.partOf(g).newMessage(au.minLevel)
	msg.Shared = len(needAll)+len(needNews) > 0 && m.isShared(au, g, all)
	m.report(msg, needAll, nil, all, len(all))
	m.report(msg, needNews, nil, all, len(news))
}

// currentFirst moves the alerts that only keep_firing_for keeps firing to the end, because a text describes the first alert.
func currentFirst(alerts []*alert.Alert) []*alert.Alert {
	slices.SortStableFunc(alerts, func(a, b *alert.Alert) int { return a.KeepFiringSince.Compare(b.KeepFiringSince) })
	return alerts
}

// An ending is what one merge has ended in a group.
type ending struct {
	resolved []*alert.Alert
	// vanished is keyed by fingerprint.
	vanished map[string]record
	// firing has the remaining alerts that are not silenced.
	firing []*alert.Alert
	// wasSilenced is set if all alerts of the group were silenced.
	wasSilenced bool
}

// reportEnds reports the alerts that were resolved or have vanished.
func (m *merge) reportEnds(g *group, e ending) {
	for _, level := range m.minLevels() {
		for _, au := range m.audiences(g, level) {
			m.reportEndsTo(au, g, e)
		}
	}
	if len(g.Firing) == 0 {
		g.Told, g.Refused = nil, nil
	}
}

func (m *merge) reportEndsTo(au audience, g *group, e ending) {
	part := au.partOf(g)
	isOver := len(part.Firing) == 0
	// A receiver may have been limited since the start. An incident of PagerDuty would otherwise stay open for good.
	closesIncident := au.isPagerDuty && isOver
	to := slices.DeleteFunc(slices.Clone(g.Told), func(id string) bool {
		r := m.receiver(id)
		return !au.includes(r) || (!r.wants(g.subject) && !closesIncident)
	})
	firing := au.filter(e.firing)
	if isOver {
		// A receiver may have got the start before its lowest level was raised, or from an aggregator of an earlier release.
		au = audience{minLevel: alert.LevelNone}
	}
	level := au.minLevel
	ended := au.filter(e.resolved)
	gone := m.listVanished(au, e.vanished)
	msg := part.newMessage(level)
	msg.Ended = len(ended) + len(gone)
	if msg.Ended == 0 || len(to) == 0 {
		return
	}
	msg.Shared = m.isShared(au, g, firing)
	// A webhook may lack the siblings of an ended alert, and would take the workload for healthy.
	successors, others, allContinue := successorsOf(ended, firing)
	if allContinue && len(gone) == 0 {
		to = m.webhooksAmong(to)
		g.Reported = m.now.Unix() // The reminder stays due.
	} else {
		g.noteReport(level, m.now)
	}
	// As in Alertmanager, the group ends with its last alert that is not silenced. Only webhooks get the ends of
	// single alerts while all are silenced.
	if e.wasSilenced && part.allSilenced(level) {
		to = m.webhooksAmong(to)
		msg.Firing = part.count(level)
	}
	m.report(msg, to, gone, slices.Concat(ended, successors, others), len(ended)+len(successors))
	if msg.Firing == 0 {
		// A webhook still needs the ends of the silenced alerts.
		g.Told = slices.DeleteFunc(g.Told, func(id string) bool {
			return slices.Contains(to, id) && (m.receiver(id).kind != webhook || part.count(level) == 0)
		})
	}
}

// listVanished converts the records that an audience gets.
func (m *merge) listVanished(au audience, vanished map[string]record) (listed []listedAlert) {
	for _, id := range slices.Sorted(maps.Keys(vanished)) {
		if r := vanished[id]; r.reaches(au.minLevel) && au.elsewhere[id] == "" {
			listed = append(listed, listedAlert{
				Status: status(false), Labels: r.Labels, Annotations: map[string]string{},
				StartsAt: time.Unix(r.Fired, 0).UTC(), EndsAt: m.at(), Fingerprint: id,
			})
		}
	}
	return listed
}

// at returns the time of the messages.
func (m *merge) at() time.Time { return m.now.UTC().Truncate(time.Second) }

// report completes msg and adds it to the outbox. Webhooks track single alerts, so they get further messages until
// all of gone and the first required of alerts are listed.
func (m *merge) report(msg message, to []string, gone []listedAlert, alerts []*alert.Alert, required int) {
	if len(to) == 0 {
		return
	}
	listed := list(alerts[:min(len(alerts), max(required, maxListed))], m.cfg.ExternalURL)
	listed = slices.Insert(listed, required, gone...)
	required += len(gone)
	for len(to) > 0 {
		part := msg
		part.ID, part.At, part.To = rand.Text()[:12], m.at(), to
		part.Alerts = slices.Clone(firstPage(listed)) // A waiting message must not keep the other pages in memory.
		m.Outbox = append(m.Outbox, &part)
		listed, required = listed[len(part.Alerts):], required-len(part.Alerts)
		if required <= 0 {
			return
		}
		to = m.webhooksAmong(to)
	}
}
