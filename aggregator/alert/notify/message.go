package notify

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
)

// The limits of a message. Teams, the strictest service, accepts 28 KB.
const (
	// maxListed is the number of alerts in a message. The others are counted, and go to webhooks in further messages.
	maxListed = 20
	// maxListedBytes bounds the labels and annotations of the listed alerts.
	maxListedBytes = 16 << 10
	// maxSetBytes bounds the labels of an alert, and also its annotations.
	maxSetBytes = 4 << 10
	// maxValue bounds a label or an annotation, in bytes.
	maxValue = 1000
	// maxLine bounds a title or an alert's line, in bytes.
	maxLine = 300
	// maxLines is the number of alerts that a text lists.
	maxLines = 10
	// maxDigestLines is the number of messages that a digest lists.
	maxDigestLines = 30
)

const timeFormat = "2006-01-02 15:04 UTC"

// A message reports a change of the alerts of one rule in one namespace.
type message struct {
	ID string `json:"id"`
	// To holds the IDs of the receivers that still lack the message.
	To []string  `json:"to"`
	At time.Time `json:"at"`
	subject
	// Firing counts the alerts that fire after the change. Ended counts those that it ends.
	Firing int `json:"firing,omitempty"`
	Ended  int `json:"ended,omitempty"`
	// Shared is set in a message for PagerDuty about workloads that have no incident of their own.
	Shared bool `json:"shared,omitempty"`
	// Alerts lists some of the alerts, the changed ones first.
	Alerts []listedAlert `json:"alerts,omitempty"`
	// Reached has the positions of the recipients that already have the e-mail, by the receiver's ID.
	Reached map[string][]int `json:"reached,omitempty"`

	// digest holds the messages that this one stands for. A digest has no other fields.
	digest []*message
}

// reportsFiring reports whether m is a start or a reminder, and not an end.
func (m *message) reportsFiring() bool { return m.Ended == 0 }

// clone returns a copy that later changes of the ledger do not affect.
func (m *message) clone() *message {
	c := *m
	c.To = slices.Clone(m.To)
	c.Alerts = slices.Clone(m.Alerts)
	c.Reached = maps.Clone(m.Reached)
	return &c
}

func (m *message) noteReached(receiver string, recipients []int) {
	if m.Reached == nil {
		m.Reached = map[string][]int{}
	}
	all := slices.Concat(m.Reached[receiver], recipients)
	slices.Sort(all)
	m.Reached[receiver] = slices.Compact(all)
}

// hasReached reports whether a recipient of e-mail already has m, or all parts of a digest.
func (m *message) hasReached(receiver string, recipient int) bool {
	if m.digest == nil {
		return slices.Contains(m.Reached[receiver], recipient)
	}
	return !slices.ContainsFunc(m.digest, func(part *message) bool { return !part.hasReached(receiver, recipient) })
}

// A subject names a group of alerts.
type subject struct {
	// Key is derived from Labels, and is PagerDuty's key of the incident.
	Key string `json:"key"`
	// Labels are alertname, namespace, and the labels of --alert-labels. The incident of a workload also has workload.
	Labels map[string]string `json:"labels"`
	// Severity is the highest of the alerts.
	Severity string `json:"severity,omitempty"`
}

// A listedAlert is an alert in the format of Alertmanager's webhook. Its labels and annotations are nil if they were
// not kept.
type listedAlert struct {
	Status       string            `json:"status"`
	Labels       map[string]string `json:"labels"`
	Annotations  map[string]string `json:"annotations"`
	StartsAt     time.Time         `json:"startsAt"`
	EndsAt       time.Time         `json:"endsAt"`
	GeneratorURL string            `json:"generatorURL"`
	Fingerprint  string            `json:"fingerprint"`
	// Since is when the trouble began. Alertmanager has no such field.
	Since time.Time `json:"since,omitzero"`
	// KeepFiringSince is set while only keep_firing_for keeps the alert firing. Alertmanager has no such field either.
	KeepFiringSince time.Time `json:"keepFiringSince,omitzero"`
}

// isCurrent reports whether the alert's condition still holds.
func (a *listedAlert) isCurrent() bool { return a.EndsAt.IsZero() && a.KeepFiringSince.IsZero() }

func status(firing bool) string {
	if firing {
		return "firing"
	}
	return "resolved"
}

func fingerprint(set labels.Labels) string { return fmt.Sprintf("%016x", labels.StableHash(set)) }

// list converts alerts for a message.
func list(alerts []*alert.Alert, externalURL string) []listedAlert {
	listed := make([]listedAlert, len(alerts))
	for i, a := range alerts {
		listed[i] = listedAlert{
			Status: status(a.State == alert.Firing),
			Labels: listedLabels(a), Annotations: bounded(a.Annotations, "summary", "description", "action"),
			StartsAt: a.FiredAt.UTC(), EndsAt: a.ResolvedAt.UTC(), Since: a.Since().UTC(), KeepFiringSince: a.KeepFiringSince.UTC(),
			GeneratorURL: pageLink(a, externalURL), Fingerprint: fingerprint(a.Labels),
		}
	}
	return listed
}

func listedLabels(a *alert.Alert) map[string]string {
	return bounded(a.Labels, "alertname", "namespace", "severity")
}

// firstPage returns as many of the alerts as a message may have. That is at least one, if there is any.
func firstPage(alerts []listedAlert) []listedAlert {
	alerts = alerts[:min(len(alerts), maxListed)]
	size := 0
	for i, a := range alerts {
		size += setBytes(a.Labels) + setBytes(a.Annotations)
		if size > maxListedBytes {
			return alerts[:i]
		}
	}
	return alerts
}

func pairBytes(name, value string) int { return len(name) + len(value) + len(`"":"",`) }

func setBytes(set map[string]string) (size int) {
	for name, value := range set {
		size += pairBytes(name, value)
	}
	return size
}

// bounded returns at most maxSetBytes of set, which include the names in first.
func bounded(set labels.Labels, first ...string) map[string]string {
	kept, size := map[string]string{}, 0
	add := func(l labels.Label) {
		value := clip(l.Value, maxValue)
		if n := pairBytes(l.Name, value); value != "" && kept[l.Name] == "" && size+n <= maxSetBytes {
			kept[l.Name] = value
			size += n
		}
	}
	for _, name := range first {
		add(labels.Label{Name: name, Value: set.Get(name)})
	}
	set.Range(add)
	return kept
}

// clip shortens s to at most limit bytes.
func clip(s string, limit int) string {
	const ellipsis = "…"
	if len(s) <= limit {
		return s
	}
	return strings.ToValidUTF8(s[:limit-len(ellipsis)], "") + ellipsis
}

// oneLine removes line breaks and other invisible characters, so that a value cannot add a line to
// a message or a header to an e-mail.
func oneLine(s string, limit int) string {
	return clip(strings.Join(strings.FieldsFunc(s, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }), " "), limit)
}

// pairs formats the labels of set for which omit is false.
func pairs(set map[string]string, omit func(name string) bool) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(set)) {
		if !omit(name) {
			all = append(all, name+"="+set[name])
		}
	}
	return strings.Join(all, ", ")
}

// title returns a line such as "[FIRING:2] PodCrashLooping in shop (cluster=prod)".
func (m *message) title() string {
	if m.digest != nil {
		return fmt.Sprintf("%d changes of alerts", len(m.digest))
	}
	title := "[RESOLVED] "
	if m.Firing > 0 {
		title = fmt.Sprintf("[FIRING:%d] ", m.Firing)
	}
	title += m.Labels["alertname"]
	if namespace := m.Labels["namespace"]; namespace != "" {
		title += " in " + namespace
	}
	if others := pairs(m.Labels, func(name string) bool { return name == "alertname" || name == "namespace" }); others != "" {
		title += " (" + others + ")"
	}
	return oneLine(title, maxLine)
}

// lines returns the body of the message as plain text, without the link.
func (m *message) lines() []string {
	var lines []string
	if m.digest != nil {
		// The most severe come first, and the changes of one group stay in order.
		ranks := map[string]alert.Level{}
		for _, part := range m.digest {
			ranks[part.Key] = max(ranks[part.Key], alert.LevelOf(part.Severity))
		}
		parts := slices.SortedStableFunc(slices.Values(m.digest), func(a, b *message) int { return cmp.Compare(ranks[b.Key], ranks[a.Key]) })
		for _, part := range parts[:min(len(parts), maxDigestLines)] {
			lines = append(lines, part.At.UTC().Format(timeFormat)+" "+part.title())
		}
		if n := len(parts) - len(lines); n > 0 {
			lines = append(lines, fmt.Sprintf("and %d more", n))
		}
		return append(lines, "For the current state, run kubectl rollcall alerts.")
	}
	described := slices.DeleteFunc(slices.Clone(m.Alerts), func(a listedAlert) bool { return a.Labels == nil })
	described = described[:min(len(described), maxLines)]
	// In many rules, only the description has the facts of each alert.
	inLine, below := "summary", "description"
	if !differ(described, "summary") && differ(described, "description") {
		inLine, below = below, inLine
	}
	for _, a := range described {
		when := "Since " + cmp.Or(a.Since, a.StartsAt).Format(timeFormat)
		if !a.KeepFiringSince.IsZero() {
			when = "Not seen since " + a.KeepFiringSince.Format(timeFormat)
		}
		if !a.EndsAt.IsZero() {
			when = "Resolved at " + a.EndsAt.Format(timeFormat)
		}
		line := when + ": " + oneLine(cmp.Or(a.Annotations[inLine], a.Annotations["message"], a.Labels["alertname"]), maxLine)
		if others := pairs(a.Labels, func(name string) bool { return m.Labels[name] != "" }); others != "" {
			line += " (" + oneLine(others, maxLine) + ")"
		}
		lines = append(lines, line)
	}
	if len(lines) == 0 {
		return []string{"As of " + m.At.UTC().Format(timeFormat) + ". The details were not kept."}
	}
	if n := m.Firing + m.Ended - len(lines); n > 0 {
		lines = append(lines, fmt.Sprintf("and %d more", n))
	}
	if first := described[0]; first.EndsAt.IsZero() {
		for _, name := range []string{below, "action", "runbook_url"} {
			if text := oneLine(first.Annotations[name], maxValue); text != "" {
				lines = append(lines, text)
			}
		}
	}
	return lines
}

// differ reports whether some alerts have different values of an annotation.
func differ(alerts []listedAlert, annotation string) bool {
	return slices.ContainsFunc(alerts, func(a listedAlert) bool { return a.Annotations[annotation] != alerts[0].Annotations[annotation] })
}

// link returns the address of the first alert on Rollcall's page, or "".
func (m *message) link() string {
	for _, a := range m.Alerts {
		if a.GeneratorURL != "" {
			return a.GeneratorURL
		}
	}
	return ""
}

// text returns the body with the link.
func (m *message) text() string {
	return strings.TrimSpace(strings.Join(m.lines(), "\n") + "\n" + m.link())
}
