package alert

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
)

const (
	// format is the version of the stored document. Adding a field does not change it.
	format = 1
	// maxDecoded limits the JSON of the document, in bytes.
	maxDecoded = 16 << 20
)

var errLaterFormat = errors.New("a later version of Rollcall has written the stored states")

// A document is the content of the store: JSON, compressed with gzip. Its times are in Unix
// milliseconds, and 0 means none.
type document struct {
	Format int `json:"format"`
	// Digest identifies the alerts and their times, including those that did not fit.
	Digest string `json:"digest"`
	// Omitted counts the alerts that did not fit.
	Omitted int `json:"omitted,omitempty"`
	// Rules is keyed by [ruleKey].
	Rules map[string]storedRule `json:"rules"`
}

type storedRule struct {
	// Evaluated is the last evaluation that the alerts reflect.
	Evaluated int64         `json:"evaluated"`
	Alerts    []storedAlert `json:"alerts"`
}

type storedAlert struct {
	Labels      labels.Labels `json:"labels"`
	Annotations labels.Labels `json:"annotations"`
	// Value is text, because JSON has no NaN.
	Value      string `json:"value"`
	Active     int64  `json:"active"`
	Fired      int64  `json:"fired,omitempty"`
	KeepFiring int64  `json:"keepFiring,omitempty"`
	Resolved   int64  `json:"resolved,omitempty"`
}

func toMillis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}

func fromMillis(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms).UTC()
}

func (s *storedAlert) entry() *entry {
	e := &entry{Alert: Alert{
		Labels: s.Labels, Annotations: s.Annotations, State: Pending,
		ActiveAt: fromMillis(s.Active), FiredAt: fromMillis(s.Fired), KeepFiringSince: fromMillis(s.KeepFiring), ResolvedAt: fromMillis(s.Resolved),
	}}
	e.Value, _ = strconv.ParseFloat(s.Value, 64) // The value is only displayed.
	switch {
	case s.Resolved != 0:
		e.State = Inactive
	case s.Fired != 0:
		e.State = Firing
	}
	return e
}

// documentOf returns the alerts of all rules. Those of each rule are in order of importance.
func documentOf(rules map[string]*scheduled) document {
	d, digest := document{Format: format, Rules: map[string]storedRule{}}, sha256.New()
	for _, key := range sortedKeys(rules) {
		r := rules[key]
		alerts := r.list(func(*entry) bool { return true })
		if len(alerts) == 0 {
			continue
		}
		slices.SortStableFunc(alerts, func(x, y Alert) int { return rank(y.State) - rank(x.State) })
		stored := storedRule{Evaluated: max(toMillis(r.status.Evaluated), toMillis(r.notBefore))}
		for _, a := range alerts {
			s := storedAlert{
				a.Labels, a.Annotations, strconv.FormatFloat(a.Value, 'g', -1, 64),
				toMillis(a.ActiveAt), toMillis(a.FiredAt), toMillis(a.KeepFiringSince), toMillis(a.ResolvedAt),
			}
			stored.Alerts = append(stored.Alerts, s)
			fmt.Fprintln(digest, key, s.Labels, s.Active, s.Fired, s.KeepFiring, s.Resolved)
		}
		d.Rules[key] = stored
	}
	d.Digest = hex.EncodeToString(digest.Sum(nil)[:12])
	return d
}

// encode returns the document in at most limit bytes. To fit, it removes annotations and then alerts from
// d, starting with the rules that have the most alerts.
func (d *document) encode(limit int) ([]byte, error) {
	annotated := 0
	for _, r := range d.Rules {
		annotated = max(annotated, len(r.Alerts))
	}
	for kept := annotated; ; {
		text, err := json.Marshal(d)
		if err != nil {
			return nil, err
		}
		if len(text) <= maxDecoded {
			content := sharedstate.Compress(text)
			if len(content) <= limit {
				return content, nil
			}
		}
		switch {
		case annotated > 0:
			annotated /= 16
		case kept > 0:
			kept /= 2
		default:
			return nil, fmt.Errorf("%d rules do not fit into %d bytes", len(d.Rules), limit)
		}
		for key, r := range d.Rules {
			d.Omitted += max(0, len(r.Alerts)-kept)
			r.Alerts = r.Alerts[:min(len(r.Alerts), kept)]
			for i := annotated; i < len(r.Alerts); i++ {
				r.Alerts[i].Annotations = labels.EmptyLabels()
			}
			d.Rules[key] = r
		}
	}
}

// decode returns the document in content, which may be empty.
func decode(content []byte) (d document, err error) {
	if len(content) == 0 {
		return documentOf(nil), nil
	}
	err = sharedstate.Decode(content, maxDecoded, &d)
	switch {
	case d.Format > format:
		return document{}, errLaterFormat
	case err != nil:
		return document{}, err
	}
	return d, nil
}
