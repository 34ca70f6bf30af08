package coverage

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// AppendJSON appends the coverage as the JSON object of the HTTP API, and
// sorts the nodes by name.
func (c *Coverage) AppendJSON(b []byte) []byte {
	limit := MaxListed
	if c.named != nil {
		limit = 0
	}
	missing, rest := listed(c.Missing, limit)
	behind, more := listed(c.Behind, limit)
	gaps, moreGaps := listed(c.Gaps, limit)
	lost := c.NamedLost()
	lostListed := min(len(lost), limit)
	unwatched := Merge(c.Unwatched)
	unwatchedListed := min(len(unwatched), MaxListed)
	uncollected := Merge(c.Uncollected)
	uncollectedListed := min(len(uncollected), MaxListed)
	out := struct {
		Expected             int             `json:"expected"`
		Asked                int             `json:"asked"`
		Answered             int             `json:"answered"`
		Complete             bool            `json:"complete"`
		Missing              []missingJSON   `json:"missing"`
		NotListed            map[Outcome]int `json:"notListed,omitempty"`
		Behind               []missingJSON   `json:"behind,omitempty"`
		BehindNotListed      int             `json:"behindNotListed,omitempty"`
		Gaps                 []missingJSON   `json:"gaps,omitempty"`
		GapsNotListed        int             `json:"gapsNotListed,omitempty"`
		GapPeriods           period.Set      `json:"gapPeriods,omitempty"`
		Unsupported          []Unsupported   `json:"unsupported,omitempty"`
		UnsupportedNotListed int             `json:"unsupportedNotListed,omitempty"`
		LeftOut              []string        `json:"leftOut,omitempty"`
		FromCopies           int             `json:"fromCopies,omitempty"`
		Lost                 []Absence       `json:"lost,omitempty"`
		LostNotListed        int             `json:"lostNotListed,omitempty"`
		LostNodes            int             `json:"lostNodes,omitempty"`
		KnownSince           int64           `json:"knownSince,omitempty"`
		Unwatched            []Absence       `json:"unwatched,omitempty"`
		UnwatchedNotListed   int             `json:"unwatchedNotListed,omitempty"`
		Uncollected          []Absence       `json:"uncollected,omitempty"`
		UncollectedNotListed int             `json:"uncollectedNotListed,omitempty"`
	}{
		c.Expected, c.Asked, c.Answered, c.WholeExceptSampleGaps(), missing, nil, behind, len(more), gaps, len(moreGaps), c.GapPeriods,
		c.Unsupported[:min(len(c.Unsupported), MaxListed)], max(0, len(c.Unsupported)-MaxListed), c.LeftOut,
		c.FromCopies, lost[:lostListed], len(lost) - lostListed, c.LostNodes(), c.KnownSince,
		unwatched[:unwatchedListed], len(unwatched) - unwatchedListed,
		uncollected[:uncollectedListed], len(uncollected) - uncollectedListed,
	}
	if len(rest) > 0 {
		out.NotListed = map[Outcome]int{}
		for _, m := range rest {
			out.NotListed[m.Outcome]++
		}
	}
	text := bytes.NewBuffer(b)
	e := json.NewEncoder(text)
	e.SetEscapeHTML(false)
	if err := e.Encode(out); err != nil {
		panic(err) // strings and numbers always encode
	}
	return bytes.TrimSuffix(text.Bytes(), []byte("\n"))
}

// missingJSON is a Missing in the HTTP API.
type missingJSON struct {
	Node       string  `json:"node"`
	Outcome    Outcome `json:"outcome"`
	ElapsedMs  int64   `json:"elapsedMs"`
	AgeSeconds int64   `json:"ageSeconds,omitempty"`
	CopyUntil  int64   `json:"copyUntil,omitempty"`
	Err        string  `json:"error,omitempty"`
}

// listed sorts nodes by name. It returns up to limit of them as JSON, and the
// rest.
func listed(all []Missing, limit int) (first []missingJSON, rest []Missing) {
	slices.SortFunc(all, func(x, y Missing) int { return cmp.Compare(x.Node, y.Node) })
	n := min(len(all), limit)
	first = make([]missingJSON, 0, n)
	for _, m := range all[:n] {
		first = append(first, missingJSON{m.Node, m.Outcome, m.Elapsed.Milliseconds(), int64(max(0, m.Age) / time.Second), m.CopyUntil, m.Err})
	}
	return first, all[n:]
}

// AppendString appends s as a JSON string. It replaces invalid UTF-8 with
// U+FFFD.
func AppendString(b []byte, s string) []byte {
	const hex = "0123456789abcdef"
	b = append(b, '"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			b = append(b, '\\', byte(r))
		case r < 0x20:
			b = append(b, '\\', 'u', '0', '0', hex[r>>4], hex[r&15])
		default:
			b = utf8.AppendRune(b, r)
		}
	}
	return append(b, '"')
}
