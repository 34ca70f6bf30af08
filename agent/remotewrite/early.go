package remotewrite

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"os"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
)

// earlyEntrySize is the size of a series in the file: its hash and a time, in 8 bytes each.
const earlyEntrySize = 16

// earlyName returns the file of a source's early samples.
func earlyName(source labelled.Source) string { return "remote-write-" + string(source) + ".early" }

// lastSent has the time of the newest sample that was sent, in Unix milliseconds, by the stable hash of a series.
type lastSent map[uint64]int64

// earlySamples records which samples after a source's mark the store has. The file is written when the sender stops.
//
// The mark cannot express that: the node may yet store samples of the same time. Sending all again would not do either,
// because a store may reject the new samples together with the repeated ones. After a crash, that is what happens.
type earlySamples struct {
	store string // see [remotewrite.Mark]
	file  *markFile
	log   *slog.Logger

	loaded    bool
	delivered lastSent
	pending   map[remotewrite.Group]lastSent // of the current attempt
	unsaved   bool                           // delivered has more than the file
	// savedUntil is the newest time in the file, or 0 if there is none.
	savedUntil int64
}

// prepare must precede the reading of a range that begins at from, in Unix seconds.
func (e *earlySamples) prepare(from int64) {
	if !e.loaded {
		e.loaded = true
		e.delivered = lastSent{}
		e.report(e.load())
	}
	e.pending = map[remotewrite.Group]lastSent{}
	maps.DeleteFunc(e.delivered, func(_ uint64, last int64) bool { return last < from*1000 })
	if e.savedUntil != 0 && e.savedUntil < from*1000 {
		e.savedUntil = 0
		e.report(e.file.do(func() error { return os.Remove(e.file.path) }))
	}
}

// unsent returns the points of a series that were not sent early.
func (e *earlySamples) unsent(series uint64, points []aggregate.Point) []aggregate.Point {
	return pointsFrom(points, e.delivered[series]+1)
}

// pointsFrom returns the points from a time on, in Unix milliseconds.
func pointsFrom(points []aggregate.Point, start int64) []aggregate.Point {
	for len(points) > 0 && points[0].T < start {
		points = points[1:]
	}
	return points
}

// note records that a request has a series up to a time, in Unix milliseconds.
func (e *earlySamples) note(group remotewrite.Group, series uint64, last int64) {
	if e.pending[group] == nil {
		e.pending[group] = lastSent{}
	}
	e.pending[group][series] = last
}

// confirm ends an attempt, and records what the store has of it.
func (e *earlySamples) confirm(delivered func(group remotewrite.Group) bool) {
	for group, series := range e.pending {
		if delivered(group) {
			maps.Copy(e.delivered, series)
			e.unsaved = true
		}
	}
	e.pending = nil
}

// save writes the store's ID and then the series. A file that is cut short only causes repeats.
func (e *earlySamples) save() {
	if !e.unsaved {
		return
	}
	e.unsaved = false
	b := []byte(e.store)
	for series, last := range e.delivered {
		b = binary.BigEndian.AppendUint64(b, series)
		b = binary.BigEndian.AppendUint64(b, uint64(last))
		e.savedUntil = max(e.savedUntil, last)
	}
	e.report(e.file.do(func() error { return os.WriteFile(e.file.path, b, 0o600) }))
}

func (e *earlySamples) load() error {
	b, err := e.file.read()
	if err != nil {
		return err
	}
	b, isSameStore := bytes.CutPrefix(b, []byte(e.store))
	for ; isSameStore && len(b) >= earlyEntrySize; b = b[earlyEntrySize:] {
		last := int64(binary.BigEndian.Uint64(b[8:]))
		e.delivered[binary.BigEndian.Uint64(b)] = last
		e.savedUntil = max(e.savedUntil, last)
	}
	return nil
}

func (e *earlySamples) report(err error) {
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		e.log.Warn("remote write may repeat samples after a restart", "err", err)
	}
}
