package notify

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
)

// The limits keep a ledger within the 1 MiB of a ConfigMap.
const (
	// maxGroups and maxRecords bound the groups and the alerts that the ledger tracks.
	maxGroups, maxRecords = 2000, 10_000
	// maxLabelBytes bounds the labels in the records, before compression. It suffices for about 1000 alerts.
	maxLabelBytes = 128 << 10
	// maxMessages bounds the outbox.
	maxMessages = 2000
	// maxDetailBytes bounds the alerts that the messages of the outbox describe, after compression, and
	// maxDetailText as JSON. Older messages keep only the fingerprints and times of maxRecords further alerts.
	maxDetailBytes, maxDetailText = 256 << 10, 4 << 20
	// maxLedgerBytes bounds a ledger after decompression.
	maxLedgerBytes = 16 << 20
	// maxAge is how long a message is retried. It matches the default history.
	maxAge = 24 * time.Hour
)

// A ledger is what the aggregators share about direct messages.
type ledger struct {
	// Groups holds the groups with firing or recently resolved alerts, by their key.
	Groups map[string]*group `json:"groups"`
	// Outbox holds the messages that some receiver lacks, oldest first.
	Outbox []*message `json:"outbox"`
	// Receivers is keyed by the receiver's ID.
	Receivers map[string]*delivery `json:"receivers"`
	// Silenced is keyed by the fingerprints of alerts.
	Silenced map[string]silenceNote `json:"silenced,omitempty"`
}

func newLedger() *ledger {
	return &ledger{Groups: map[string]*group{}, Receivers: map[string]*delivery{}}
}

func (l *ledger) delivery(id string) *delivery {
	if l.Receivers[id] == nil {
		l.Receivers[id] = &delivery{}
	}
	return l.Receivers[id]
}

// group returns the group with a subject, and adds it if it is new.
func (l *ledger) group(s subject) *group {
	if l.Groups[s.Key] == nil {
		l.Groups[s.Key] = &group{subject: s, Firing: map[string]record{}, Ended: map[string]int64{}}
	}
	return l.Groups[s.Key]
}

// waiting returns the messages that a receiver lacks, oldest first.
func (l *ledger) waiting(id string) []*message {
	return slices.DeleteFunc(slices.Clone(l.Outbox), func(m *message) bool { return !slices.Contains(m.To, id) })
}

// settle records in the outbox what an attempt has delivered to a receiver.
func (l *ledger) settle(receiver string, a attempt, at time.Time) {
	i := slices.IndexFunc(l.Outbox, func(m *message) bool { return m.ID == a.message.ID })
	if i < 0 {
		return
	}
	m := l.Outbox[i]
	if deferred, ok := errors.AsType[deferral](a.err); ok {
		m.noteReached(receiver, deferred.reached)
	}
	if a.outcome != outcomeFailed {
		m.To = slices.DeleteFunc(m.To, func(other string) bool { return other == receiver })
	}
	if g := l.Groups[m.Key]; g != nil && a.outcome == outcomeDropped {
		g.noteRefusal(receiver, at)
	}
}

// isOver reports whether a group has neither alerts nor messages.
func (l *ledger) isOver(key string) bool {
	return l.Groups[key] == nil && !slices.ContainsFunc(l.Outbox, func(m *message) bool { return m.Key == key })
}

// trim enforces the limits of the outbox, and returns the number of undelivered messages that it
// dropped. Old messages lose their details first.
func (l *ledger) trim(receivers []*receiver, now time.Time) (dropped int) {
	before := len(l.Outbox)
	l.Outbox = slices.DeleteFunc(l.Outbox, func(m *message) bool { return now.Sub(m.At) > maxAge })
	l.evict(now)
	room := maxRecords
	for _, m := range slices.Backward(l.Outbox[:len(l.Outbox)-countDetailed(l.Outbox)]) {
		m.Alerts = slices.Delete(m.Alerts, min(len(m.Alerts), room), len(m.Alerts))
		room -= len(m.Alerts)
		for i, a := range m.Alerts {
			m.Alerts[i] = listedAlert{Status: a.Status, StartsAt: a.StartsAt, EndsAt: a.EndsAt, Fingerprint: a.Fingerprint}
		}
	}
	// Another aggregator may already have a receiver that this one has not read yet.
	maps.DeleteFunc(l.Receivers, func(id string, d *delivery) bool {
		known := slices.ContainsFunc(receivers, func(r *receiver) bool { return r.id == id })
		return !known && now.Unix() > max(d.Until, d.Window)+seconds(maxAge)
	})
	for _, d := range l.Receivers {
		d.FailedGroups = slices.DeleteFunc(d.FailedGroups, l.isOver)
	}
	return before - len(l.Outbox)
}

// evict drops the messages beyond maxMessages: the oldest of the groups that have the most. Their groups are reported again.
func (l *ledger) evict(now time.Time) {
	counts := map[string]int{}
	for _, m := range l.Outbox {
		counts[m.Key]++
	}
	for len(l.Outbox) > maxMessages {
		most := slices.Max(slices.Collect(maps.Values(counts)))
		excess := len(l.Outbox) - maxMessages
		l.Outbox = slices.DeleteFunc(l.Outbox, func(m *message) bool {
			if excess == 0 || counts[m.Key] < most {
				return false
			}
			counts[m.Key]--
			excess--
			if g := l.Groups[m.Key]; g != nil {
				for _, id := range m.To {
					g.noteRefusal(id, now)
				}
			}
			return true
		})
	}
}

// countDetailed returns how many of the newest messages have room for their details.
func countDetailed(outbox []*message) (n int) {
	if len(outbox) == 0 {
		return 0
	}
	var compressed bytes.Buffer
	z, text := gzip.NewWriter(&compressed), 0
	for _, m := range slices.Backward(outbox) {
		details, _ := json.Marshal(m.Alerts) // strings and times
		_, _ = z.Write(details)              // A Buffer does not fail.
		_ = z.Flush()
		text += len(details)
		if compressed.Len() > maxDetailBytes || text > maxDetailText {
			break
		}
		n++
	}
	return n
}

func seconds(d time.Duration) int64 { return int64(d / time.Second) }

func (l *ledger) marshal() []byte {
	text, _ := json.Marshal(l) // strings, numbers and times
	return text
}

// decodeLedger decodes the content of the store, which is empty at first.
func decodeLedger(content []byte) (*ledger, error) {
	l := newLedger()
	if len(content) == 0 {
		return l, nil
	}
	if err := sharedstate.Decode(content, maxLedgerBytes, l); err != nil {
		return nil, fmt.Errorf("decode the ledger: %w", err)
	}
	valid := l.Groups != nil && l.Receivers != nil && !slices.Contains(l.Outbox, nil) && !slices.Contains(slices.Collect(maps.Values(l.Receivers)), nil)
	for _, g := range l.Groups {
		valid = valid && g != nil && g.Firing != nil && g.Ended != nil
	}
	if !valid {
		return nil, errors.New("decode the ledger: a field is missing")
	}
	return l, nil
}
