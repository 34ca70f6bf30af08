package notify

import (
	"maps"
	"slices"
	"time"
)

// rejoin adds to a stored ledger what an aggregator has done without the store. ours is that aggregator's
// ledger, and base is what it last stored or read. l takes over parts of ours.
func (l *ledger) rejoin(ours, base *ledger) {
	weReported := ours.reportedSince(base)
	theyReported := l.reportedSince(base)
	for key := range weReported {
		if theyReported[key] {
			l.setGroup(key, reconcile(ours.Groups[key], l.Groups[key]))
		} else {
			l.setGroup(key, ours.Groups[key])
		}
	}
	// No message has changed the other groups, but ours has confirmed their alerts.
	for key, g := range ours.Groups {
		if !weReported[key] && !theyReported[key] {
			l.Groups[key] = g
		}
	}
	l.rejoinOutbox(ours, base)
	for id, own := range ours.Receivers {
		if stored := l.delivery(id); own.Accepted > stored.Accepted {
			stored.Accepted = own.Accepted
			stored.Error = own.Error
			stored.FailedGroups = own.FailedGroups
		}
	}
}

// setGroup replaces a group, or deletes it if g is nil.
func (l *ledger) setGroup(key string, g *group) {
	if g == nil {
		delete(l.Groups, key)
		return
	}
	l.Groups[key] = g
}

// reportedSince returns the keys of the groups for which messages may have been added or delivered since l was base.
func (l *ledger) reportedSince(base *ledger) map[string]bool {
	keys := map[string]bool{}
	for key, g := range l.Groups {
		if old := base.Groups[key]; old == nil || old.Reported != g.Reported {
			keys[key] = true
		}
	}
	for key := range base.Groups {
		if l.Groups[key] == nil {
			keys[key] = true
		}
	}
	lacking := l.receiversByMessage()
	for _, m := range base.Outbox {
		if len(lacking[m.ID]) < len(m.To) {
			keys[m.Key] = true
		}
	}
	return keys
}

// receiversByMessage returns the receivers that lack each message of the outbox, by the message's ID.
func (l *ledger) receiversByMessage() map[string][]string {
	lacking := make(map[string][]string, len(l.Outbox))
	for _, m := range l.Outbox {
		lacking[m.ID] = m.To
	}
	return lacking
}

// reconcile combines two versions of a group that have both sent messages. Either may be nil. The order in which
// their messages arrived is unknown, so an alert that fires in only one version is in doubt.
func reconcile(ours, theirs *group) *group {
	if ours == nil {
		ours, theirs = theirs, ours
	}
	if ours == nil {
		return nil
	}
	if theirs == nil {
		theirs = &group{}
	}
	for id, r := range ours.Firing {
		if _, agree := theirs.Firing[id]; !agree {
			r.InDoubt = true
			ours.Firing[id] = r
		}
	}
	for id, r := range theirs.Firing {
		if _, agree := ours.Firing[id]; !agree {
			r.InDoubt = true
			ours.Firing[id] = r
		}
	}
	for id, at := range theirs.Ended {
		ours.Ended[id] = max(ours.Ended[id], at)
	}
	maps.DeleteFunc(ours.Ended, func(id string, _ int64) bool {
		_, firing := ours.Firing[id]
		return firing
	})
	for _, id := range theirs.Told {
		if !slices.Contains(ours.Told, id) {
			ours.Told = append(ours.Told, id)
		}
	}
	for id, at := range theirs.Refused {
		ours.noteRefusal(id, time.Unix(at, 0))
	}
	ours.Reported = max(ours.Reported, theirs.Reported)
	return ours
}

// rejoinOutbox removes the messages that ours has delivered since it was base, and adds those that wait only in ours.
func (l *ledger) rejoinOutbox(ours, base *ledger) {
	inBase := base.receiversByMessage()
	inOurs := ours.receiversByMessage()
	for _, m := range l.Outbox {
		m.To = slices.DeleteFunc(m.To, func(id string) bool {
			return slices.Contains(inBase[m.ID], id) && !slices.Contains(inOurs[m.ID], id)
		})
	}
	l.Outbox = slices.DeleteFunc(l.Outbox, func(m *message) bool { return len(m.To) == 0 })
	inStored := l.receiversByMessage()
	for _, m := range ours.Outbox {
		if inBase[m.ID] == nil && inStored[m.ID] == nil {
			l.Outbox = append(l.Outbox, m)
		}
	}
	slices.SortStableFunc(l.Outbox, func(a, b *message) int { return a.At.Compare(b.At) })
}

// doubtOverdue puts the firing alerts in doubt whose confirmation is overdue. An aggregator that has since
// died may have reported their ends without the store.
//
// If all aggregators die in an outage and start only after it, they cannot detect it. An alert that ended in the outage and
// fires again at their start then has to wait for its reminder.
func (l *ledger) doubtOverdue(now time.Time) {
	for _, g := range l.Groups {
		for id, r := range g.Firing {
			if now.Sub(time.Unix(r.Confirmed, 0)) > confirmAfter {
				r.InDoubt = true
				g.Firing[id] = r
			}
		}
	}
}
