package register

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"unique"

	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

const (
	// format is the number of the stored form, which docs/internals/formats.md describes.
	format = 1
	// maxDecoded limits the stored form after decompression, in bytes.
	maxDecoded = 32 << 20
)

// errNewerFormat means that a later release has written the register. It must not be overwritten.
var errNewerFormat = errors.New("the stored register has a newer format")

// A document is the stored form. The last five lists have an element for each node. Similar values
// are adjacent, and times are differences, so that it compresses well.
type document struct {
	Format    int           `json:"format"`
	Since     int64         `json:"since"`
	Dropped   int64         `json:"dropped,omitempty"`
	Unnamed   map[int64]int `json:"unnamed,omitempty"`
	Machines  []string      `json:"machines"`
	Names     []string      `json:"names"`
	Addresses []string      `json:"addresses"`
	// Facts holds the index of the machine, the retention and the flags.
	Facts [][3]int64 `json:"facts"`
	// Times holds the entry's end, less that of the previous entry. Then follow seen, gone and
	// evicted, and the sets sampled, presumed and idle. A set is its length and its bounds. These
	// times are in seconds before the entry's end, and null stands for the time 0.
	Times [][]*int64 `json:"times"`
	// More is empty, or has an element for each node. Aggregators of 52dc209 ignore and drop it. An element has the
	// offset ahead, the sets series and skewed, and the timelines sources, machines and listed. A timeline is its length,
	// and the start and the index in Machines of each era. The time expired and the set unsynced follow, unless they are empty and last.
	// Times are written as above.
	More [][]*int64 `json:"more,omitempty"`
}

const (
	flagUnreported = 1 << iota
	flagCopied
)

// encode returns the stored form of s. While that is larger than limit, it replaces the oldest tenth
// of the closed entries of s by counts.
func encode(s *state, limit int) ([]byte, error) {
	for {
		text, err := json.Marshal(documentOf(s))
		if err != nil {
			return nil, err
		}
		content := sharedstate.Compress(text)
		if len(content) <= limit && len(text) <= maxDecoded {
			return content, nil
		}
		if !s.dropOldest() {
			return nil, fmt.Errorf("the %d running nodes take more than %d bytes", len(s.entries), limit)
		}
	}
}

// dropOldest replaces a tenth of the closed entries by counts. It reports false if there are none.
func (s *state) dropOldest() bool {
	var ends []int64
	for _, e := range s.entries {
		if !e.open() {
			ends = append(ends, e.last())
		}
	}
	if len(ends) == 0 {
		return false
	}
	slices.Sort(ends)
	s.dropped = max(s.dropped, ends[len(ends)/10])
	for name, e := range s.entries {
		if e.open() || e.last() > s.dropped {
			continue
		}
		delete(s.entries, name)
		var next int64 // a node counts once in each block
		for _, p := range e.periods() {
			for next = max(next, p.From/block*block); next < p.To; next += block {
				s.unnamed[next]++
			}
		}
	}
	return true
}

func documentOf(s *state) *document {
	d := &document{Format: format, Since: s.since, Dropped: s.dropped, Unnamed: s.unnamed}
	ends := make(map[string]int64, len(s.entries))
	for name, e := range s.entries {
		ends[name] = e.end()
	}
	d.Names = slices.SortedFunc(maps.Keys(ends), func(a, b string) int { return cmp.Or(cmp.Compare(ends[a], ends[b]), cmp.Compare(a, b)) })
	machines := map[string]int64{}
	index := func(text string) int64 {
		if _, ok := machines[text]; !ok {
			machines[text] = int64(len(d.Machines))
			d.Machines = append(d.Machines, text)
		}
		return machines[text]
	}
	var previous int64
	for _, name := range d.Names {
		e, end := s.entries[name], ends[name]
		var flags int64
		if e.unreported {
			flags |= flagUnreported
		}
		if e.copied {
			flags |= flagCopied
		}
		times := []*int64{new(end - previous)}
		for _, t := range []int64{e.seen, e.gone, e.evicted} {
			times = append(times, nil)
			if t != 0 {
				times[len(times)-1] = new(end - t)
			}
		}
		times = appendSets(times, end, e.sampled, e.presumed, e.idle)
		more := appendSets([]*int64{new(e.ahead)}, end, e.unsampled(), e.skewed)
		for _, t := range []timeline{e.sources, e.machines, e.listed} {
			more = append(more, new(int64(len(t))))
			for _, era := range t {
				more = append(more, new(end-era.from), new(index(era.value)))
			}
		}
		if e.expired != 0 {
			more = append(more, new(end-e.expired))
		} else if len(e.unsynced) > 0 {
			more = append(more, nil)
		}
		if len(e.unsynced) > 0 {
			more = appendSets(more, end, e.unsynced)
		}
		d.More = append(d.More, more)
		d.Addresses = append(d.Addresses, e.address)
		d.Facts = append(d.Facts, [3]int64{index(e.machine), e.retention, flags})
		d.Times = append(d.Times, times)
		previous = end
	}
	return d
}

// appendSets appends sets to an element of [document.Times].
func appendSets(row []*int64, end int64, sets ...period.Set) []*int64 {
	for _, set := range sets {
		row = append(row, new(int64(len(set))))
		for _, p := range set {
			row = append(row, new(end-p.From), new(end-p.To))
		}
	}
	return row
}

// decode parses the stored form. Empty content is an empty register.
func decode(content []byte) (*state, error) {
	if len(content) == 0 {
		return &state{}, nil
	}
	var d document
	err := sharedstate.Decode(content, maxDecoded, &d)
	switch n := len(d.Names); {
	case d.Format > format:
		return nil, fmt.Errorf("%w, %d", errNewerFormat, d.Format)
	case err != nil:
		return nil, err
	case d.Format != format || len(d.Addresses) != n || len(d.Facts) != n || len(d.Times) != n || len(d.More) != n && len(d.More) != 0:
		return nil, errors.New("its format number or one of its lists is incomplete")
	}
	s := &state{entries: make(map[string]entry, len(d.Names)), since: d.Since, dropped: d.Dropped, unnamed: d.Unnamed}
	var end int64
	for i, name := range d.Names {
		machine, retention, flags := d.Facts[i][0], d.Facts[i][1], d.Facts[i][2]
		row := &row{values: d.Times[i]}
		end += row.number()
		e := entry{
			seen: row.time(end), gone: row.time(end), evicted: row.time(end), sampled: row.set(end), presumed: row.set(end), idle: row.set(end),
			retention: min(max(retention, 0), maxRetention), address: d.Addresses[i], unreported: flags&flagUnreported != 0, copied: flags&flagCopied != 0,
		}
		if len(d.More) > 0 {
			row.values = d.More[i]
			e.ahead = row.number()
			e.series, e.skewed = row.set(end), row.set(end)
			e.sources, e.machines = row.timeline(end, d.Machines), row.timeline(end, d.Machines)
			e.listed = row.timeline(end, d.Machines)
			if len(row.values) > 0 {
				e.expired = row.time(end)
			}
			if len(row.values) > 0 {
				e.unsynced = row.set(end)
			}
		}
		if row.invalid || machine < 0 || machine >= int64(len(d.Machines)) {
			return nil, fmt.Errorf("the entry of %.253q is invalid", name)
		}
		e.machine = unique.Make(d.Machines[machine]).Value()
		s.entries[name] = e
	}
	return s, nil
}

// A row reads an element of [document.Times].
type row struct {
	values  []*int64
	invalid bool
}

// maxTime is the latest valid time, in Unix seconds: the year 2242.
const maxTime = 1 << 33

func (r *row) next() (value *int64) {
	if len(r.values) == 0 {
		r.invalid = true
		return nil
	}
	value, r.values = r.values[0], r.values[1:]
	return value
}

func (r *row) number() int64 {
	if value := r.next(); value != nil {
		return *value
	}
	return 0
}

func (r *row) time(end int64) (t int64) {
	if before := r.next(); before != nil {
		t = end - *before
	}
	r.invalid = r.invalid || t < 0 || t > maxTime
	return t
}

func (r *row) set(end int64) period.Set {
	var periods []period.Period
	for n := r.number(); n > 0 && !r.invalid; n-- {
		periods = append(periods, period.Period{From: r.time(end), To: r.time(end)})
	}
	return period.Of(periods...)
}

func (r *row) timeline(end int64, values []string) timeline {
	var t timeline
	for n := r.number(); n > 0 && !r.invalid; n-- {
		from, i := r.time(end), r.number()
		if i < 0 || i >= int64(len(values)) {
			r.invalid = true
			return nil
		}
		t = append(t, era{from, unique.Make(values[i]).Value()})
	}
	return t.union(nil)
}
