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
		news := atLeast(level, started)
		all := slices.Concat(news, atLeast(level, others))
		remind := len(all) > 0 && m.since(g.ReportedByLevel[level]) >= remindAfter
		if remind || len(news) > 0 {
			g.noteReport(level, m.now)
		}
		var needAll, needNews []string
		for _, r := range m.receivers {
			told := slices.Contains(g.Told, r.id)
			refusedAt, refused := g.Refused[r.id]
			repeat := refused && m.since(refusedAt) >= groupInterval && !m.waits(g, r.id)
			switch {
			case r.minLevel != level || len(all) == 0 || !r.wants(g.subject):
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
		msg := g.newMessage(level)
		m.report(msg, needAll, nil, all, len(all))
		m.report(msg, needNews, nil, all, len(news))
	}
}

// reportEnds reports the alerts that were resolved or have vanished. vanished is keyed by fingerprint. wasSilenced
// is set if all alerts of the group were silenced.
func (m *merge) reportEnds(g *group, resolved []*alert.Alert, vanished map[string]record, firing []*alert.Alert, wasSilenced bool) {
	for _, level := range m.minLevels() {
		to := slices.DeleteFunc(slices.Clone(g.Told), func(id string) bool { return m.receiver(id).minLevel != level })
		if len(g.Firing) == 0 { // A receiver may have got the start before its lowest level was raised.
			level = alert.LevelNone
		}
		// A receiver may have been limited since the start. An incident of PagerDuty would otherwise stay open for good.
		to = slices.DeleteFunc(to, func(id string) bool {
			r := m.receiver(id)
			closesIncident := r.kind == pagerDuty && len(g.Firing) == 0
			return !r.wants(g.subject) && !closesIncident
		})
		var gone []listedAlert
		for _, id := range slices.Sorted(maps.Keys(vanished)) {
			if r := vanished[id]; r.reaches(level) {
				gone = append(gone, listedAlert{
					Status: status(false), Labels: r.Labels, Annotations: map[string]string{},
					StartsAt: time.Unix(r.Fired, 0).UTC(), EndsAt: m.at(), Fingerprint: id,
				})
			}
		}
		ended := atLeast(level, resolved)
		msg := g.newMessage(level)
		msg.Ended = len(ended) + len(gone)
		if msg.Ended == 0 {
			continue
		}
		g.noteReport(level, m.now)
		// As in Alertmanager, the group ends with its last alert that is not silenced. Only webhooks get the ends of
		// single alerts while all are silenced.
		if wasSilenced && g.allSilenced(level) {
			to = m.webhooksAmong(to)
			msg.Firing = g.count(level)
		}
		m.report(msg, to, gone, slices.Concat(ended, atLeast(level, firing)), len(ended))
		if msg.Firing == 0 {
			// A webhook still needs the ends of the silenced alerts.
			g.Told = slices.DeleteFunc(g.Told, func(id string) bool {
				return slices.Contains(to, id) && (m.receiver(id).kind != webhook || g.count(level) == 0)
			})
		}
	}
	if len(g.Firing) == 0 {
		g.Told, g.Refused = nil, nil
	}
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
