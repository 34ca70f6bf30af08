package eval

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// A compact report has the fields of a healthy node in binary. Decoding their JSON takes longer than the rest of a small
// response. Counts and indexes are uvarints, and other numbers are varints.
//
//	report     = byte(compactFormat) start length periods(Sampled) resolution count collection… indexes(Skipped) origins
//	             [ byte(0) | byte(1) periods(Gaps) indexes(Unmatched) ] [ JSON of the other fields ]
//	collection = text(source) interval periods(Enabled) periods(Stored)
//	periods    = count, then the start and the length of each. Starts are relative to the start of the report
//	origins    = count, then for each operation its index, a count, and that many hashes of 8 bytes
//
// Collections with further fields are in the JSON, and so are scrapes with further fields. No JSON begins with compactFormat.
const compactFormat = 1

// AppendCompact appends the compact encoding of the report, which [ParseReport] accepts.
func (r *Report) AppendCompact(b []byte) []byte {
	rest := *r
	start := r.Period.From
	b = append(b, compactFormat)
	b = binary.AppendVarint(b, start)
	b = binary.AppendVarint(b, r.Period.To-start)
	b = appendPeriods(b, start, r.Sampled)
	b = binary.AppendVarint(b, int64(r.Resolution))
	rest.Period = period.Period{}
	rest.Sampled = nil
	rest.Resolution = 0

	var collections []labelled.Collection
	if !slices.ContainsFunc(r.Collections, hasIncident) {
		collections = r.Collections
		rest.Collections = nil
	}
	b = binary.AppendUvarint(b, uint64(len(collections)))
	for _, c := range collections {
		b = appendText(b, string(c.Source))
		b = binary.AppendVarint(b, int64(c.Interval))
		b = appendPeriods(b, start, c.Enabled)
		b = appendPeriods(b, start, c.Stored)
	}

	b = appendIndexes(b, r.Skipped)
	b = appendOrigins(b, r.Origins)
	rest.Skipped = nil
	rest.Origins = nil

	if s := r.Scrapes; s != nil && len(s.Down)+len(s.Misses) == 0 {
		b = appendPeriods(append(b, 1), start, s.Gaps)
		b = appendIndexes(b, s.Unmatched)
		rest.Scrapes = nil
	} else {
		b = append(b, 0)
	}

	text, _ := json.Marshal(rest) // cannot fail for strings and numbers
	if string(text) == "{}" {
		return b
	}
	return append(b, text...)
}

func hasIncident(c labelled.Collection) bool { return len(c.Dropped)+len(c.Why)+len(c.Final) > 0 }

func appendPeriods(b []byte, start int64, all period.Set) []byte {
	b = binary.AppendUvarint(b, uint64(len(all)))
	for _, p := range all {
		b = binary.AppendVarint(b, p.From-start)
		b = binary.AppendVarint(b, p.To-p.From)
	}
	return b
}

func appendIndexes(b []byte, all []int) []byte {
	b = binary.AppendUvarint(b, uint64(len(all)))
	for _, i := range all {
		b = binary.AppendUvarint(b, uint64(i))
	}
	return b
}

func appendOrigins(b []byte, origins map[int][]uint64) []byte {
	b = binary.AppendUvarint(b, uint64(len(origins)))
	for _, operation := range slices.Sorted(maps.Keys(origins)) {
		b = binary.AppendUvarint(b, uint64(operation))
		b = binary.AppendUvarint(b, uint64(len(origins[operation])))
		for _, hash := range origins[operation] {
			b = binary.LittleEndian.AppendUint64(b, hash)
		}
	}
	return b
}

// decode sets the fields of an empty report from either encoding.
func (r *Report) decode(b []byte) error {
	if len(b) == 0 || b[0] != compactFormat {
		return json.Unmarshal(b, r)
	}
	d := decoder{b: b[1:]}
	start := d.signed()
	r.Period = period.Period{From: start, To: start + d.signed()}
	r.Sampled = d.periods(start)
	r.Resolution = time.Duration(d.signed())
	for range d.number(maxSources) {
		c := labelled.Collection{Source: labelled.Source(d.text())}
		c.Interval = time.Duration(d.signed())
		c.Enabled = d.periods(start)
		c.Stored = d.periods(start)
		r.Collections = append(r.Collections, c)
	}
	r.Skipped = d.indexes()
	for range d.number(MaxOperations) {
		operation := d.number(MaxOperations)
		r.setOrigins(operation, d.hashes())
	}
	if hasScrapes := d.number(1) == 1; hasScrapes {
		r.Scrapes = &Scrapes{Gaps: d.periods(start)}
		r.Scrapes.Unmatched = d.indexes()
	}
	switch {
	case d.failed:
		return errors.New("invalid binary fields")
	case len(d.b) == 0:
		return nil
	}
	return json.Unmarshal(d.b, r)
}

func (d *decoder) periods(start int64) (all period.Set) {
	for range d.number(len(d.b) / 2) {
		from := start + d.signed()
		all = append(all, period.Period{From: from, To: from + d.signed()})
	}
	return all
}

func (d *decoder) indexes() (all []int) {
	for range d.number(MaxOperations) {
		all = append(all, d.number(MaxOperations))
	}
	return all
}

func (d *decoder) hashes() (all []uint64) {
	const hashBytes = 8
	for hash := range slices.Chunk(d.bytes(hashBytes*d.number(len(d.b)/hashBytes)), hashBytes) {
		all = append(all, binary.LittleEndian.Uint64(hash))
	}
	return all
}
