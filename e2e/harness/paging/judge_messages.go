package paging

import (
	"fmt"
	"slices"
	"time"
)

const (
	// checkEvery is the interval at which the judge compares a receiver's alerts with the faults.
	checkEvery = 5 * time.Second
	// silenceDelay is how long a message that was under way may follow the start of a silence.
	silenceDelay = 15 * time.Second
	// resumeDelay is how long after the end of a silence an alert is reported: "within a few minutes".
	resumeDelay = 3 * time.Minute
)

// A notice is a time in which a receiver's last message about an alert was that it fires. It ends [never] if no end was sent.
type notice struct {
	Alert
	Span
}

// An inbox holds the notices of one receiver.
type inbox struct {
	Receiver
	notices []*notice
}

func (j *judge) checkReceiver(r Receiver) {
	in := &inbox{Receiver: r}
	open := map[string]*notice{}
	for _, m := range j.Messages {
		if m.Receiver != r.Name {
			continue
		}
		for _, a := range m.Alerts {
			key := fmt.Sprint(a.Labels)
			switch {
			case a.isFiring() && open[key] == nil:
				open[key] = &notice{a, Span{m.At, never}}
				in.notices = append(in.notices, open[key])
			case !a.isFiring() && open[key] != nil:
				open[key].To = m.At
				delete(open, key)
			}
			if a.isFiring() {
				j.checkFiring(r, a, m.At)
			}
		}
	}
	for _, n := range in.notices {
		j.checkEnd(r, n)
	}
	for _, f := range j.Faults {
		for _, overdue := range f.Overdue {
			j.checkDelivery(in, f, overdue)
		}
	}
}

// causesOf returns the faults that justify an alert at some time.
func (j *judge) causesOf(a Alert, at time.Duration) (causes []*Fault) {
	for _, f := range j.Faults {
		raises := slices.Contains(f.Kind.alerts, a.name()) || slices.Contains(f.Kind.effects, a.name())
		if !raises || !a.subject().includes(f.Subject) {
			continue
		}
		isOfPod := a.Labels["pod"] == "" || a.Labels["pod"] == f.Pod
		isSuspect := f.Suspect <= at || len(j.freezesOf(f)) > 0
		if isOfPod && isSuspect && at <= j.resolvingDeadline(f) {
			causes = append(causes, f)
		}
	}
	return causes
}

// checkFiring checks that a receiver should get an alert that a message reports as firing.
func (j *judge) checkFiring(r Receiver, a Alert, at time.Duration) {
	report := func(p Promise, why string) {
		j.report(Violation{p, a.subject(), a.name(), at, fmt.Sprintf("%s about %s fires at %q, although %s", a.name(), a.subject(), r, why)})
	}
	isSilenced := func(s *Silence) bool { return s.From+silenceDelay <= at && at < s.To }
	isAudible := func(f *Fault) bool {
		return !slices.ContainsFunc(j.Silences, func(s *Silence) bool { return s.covers(f) && isSilenced(s) })
	}
	causes := j.causesOf(a, at)
	switch {
	case !r.selects(a.name(), a.Labels["namespace"], a.Labels["severity"] == "critical"):
		report(NoFalseAlarm, "that does not select it")
	case slices.ContainsFunc(j.Silences, func(s *Silence) bool { return s.Subject == a.subject() && isSilenced(s) }):
		report(SilenceIsPrecise, "that object is silenced")
	case len(causes) == 0:
		report(NoFalseAlarm, "no failure justifies it")
	case !slices.ContainsFunc(causes, isAudible):
		report(SilenceIsPrecise, "a silence covers each of its causes")
	}
}

// checkEnd checks that an alert was resolved once its causes had ended.
func (j *judge) checkEnd(r Receiver, n *notice) {
	if len(j.causesOf(n.Alert, n.From)) == 0 {
		return // checkFiring has reported it.
	}
	for at := n.From; at < min(n.To, j.Length); at += checkEvery {
		if len(j.causesOf(n.Alert, at)) == 0 {
			j.report(Violation{RecoveryIsShown, n.subject(), n.name(), at, fmt.Sprintf("%s about %s still fires at %q", n.name(), n.subject(), r)})
			return
		}
	}
}

// checkDelivery checks that a receiver has an alert about a fault while that is overdue. It also finds a silence
// that covers too much.
func (j *judge) checkDelivery(in *inbox, f *Fault, overdue Span) {
	alert := f.Kind.alerts[0]
	if !in.selects(alert, f.Subject.Namespace, f.Kind.critical) {
		return
	}
	deadline := j.firingDeadline(f, overdue.From)
	hasFired := false
	for at := overdue.From + messageDelay; at <= overdue.To; at += checkEvery {
		current := in.about(f.Subject, func(n *notice) bool { return n.contains(at) })
		if slices.ContainsFunc(current, func(n *notice) bool { return slices.Contains(f.Kind.alerts, n.name()) }) {
			hasFired = true
			continue
		}
		// Missing data may delay an alert, but must not end it.
		isDue := at >= deadline || hasFired
		if !isDue || j.isSilenced(f, at) {
			continue
		}
		resolved := in.about(f.Subject, func(n *notice) bool { return f.From <= n.To && n.To < at })
		promise, lack := FailureFires, "no "+alert
		if len(current) == 0 && len(resolved) > 0 {
			promise, lack = NoFalseEnd, "only resolved alerts"
		}
		j.report(Violation{promise, f.Subject, alert, at, fmt.Sprintf("%s %s since %s, but %q has %s", f.Subject, f.Kind, clock(f.From), in.Receiver, lack)})
	}
}

// about returns some of the notices that concern a subject.
func (in *inbox) about(subject Subject, selects func(*notice) bool) (found []*notice) {
	for _, n := range in.notices {
		if selects(n) && n.subject().includes(subject) {
			found = append(found, n)
		}
	}
	return found
}

// isSilenced reports whether a silence may keep the alerts about a fault from receivers.
func (j *judge) isSilenced(f *Fault, at time.Duration) bool {
	return slices.ContainsFunc(j.Silences, func(s *Silence) bool { return s.covers(f) && s.From <= at && at <= s.To+resumeDelay })
}
