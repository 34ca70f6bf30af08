package notify

import (
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// maxNotes bounds [ledger.Silenced], for the size of the ledger.
	maxNotes = 1000
	// noteFor is how long a note lasts after an aggregator last found its silence. The silences of a deleted object
	// last as long.
	noteFor = 45 * time.Minute
	// noteStep is the precision of that time. Each step rewrites the ledger.
	noteStep = 5 * time.Minute
)

// A silenceNote names the silence of an alert, for aggregators that start after its objects are deleted.
type silenceNote struct {
	Object state.Ref `json:"object"`
	Until  time.Time `json:"until,omitzero"`
	// Found is when an aggregator last found the silence, in Unix seconds.
	Found int64 `json:"found"`
}

// checkSilence reports whether an alert is silenced, and updates its note. id is its fingerprint.
func (m *merge) checkSilence(id string, a *alert.Alert) bool {
	s := m.silences.Find(a.Labels, a.Annotations)
	note, noted := m.Silenced[id]
	if s == nil && noted && m.silences.StillCovers(silence.Silence{Object: note.Object, Until: note.Until}, a.Labels, a.Annotations) {
		return true
	}
	delete(m.Silenced, id)
	if s == nil {
		return false
	}
	// The silences of a whole namespace or cluster are found without the alert's objects.
	if s.Scope == silence.OfObject && s.Object.Kind != state.KindNamespace && len(m.Silenced) < maxNotes {
		if m.Silenced == nil {
			m.Silenced = map[string]silenceNote{}
		}
		m.Silenced[id] = silenceNote{Object: s.Object, Until: s.Until, Found: m.now.Truncate(noteStep).Unix()}
	}
	return true
}
