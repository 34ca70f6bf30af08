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

// earlySamples records which samples after a source's mark the store has, because a flush has sent them.
//
// The mark cannot express that: the node may yet store samples of the same time. Sending all again would not do either,
// because a store may reject the new samples together with the repeated ones. Without the file, that is what happens.
type earlySamples struct {
	store string // see [remotewrite.Mark]
	file  *markFile
	log   *slog.Logger

	loaded    bool
	delivered lastSent
	until     int64                          // the newest time in delivered
	pending   map[remotewrite.Group]lastSent // by group; nil except during an early batch
}

// prepare must precede the reading of a range that begins at from, in Unix seconds.
func (e *earlySamples) prepare(from int64) {
	if !e.loaded {
		e.loaded = true
		e.report(e.load())
	}
	if len(e.delivered) > 0 && e.until < from*1000 {
		e.delivered = nil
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

func (e *earlySamples) begin() { e.pending = map[remotewrite.Group]lastSent{} }

func (e *earlySamples) inBatch() bool { return e.pending != nil }

// note records that a request has a series up to a time, in Unix milliseconds.
func (e *earlySamples) note(group remotewrite.Group, series uint64, last int64) {
	if !e.inBatch() {
		return
	}
	if e.pending[group] == nil {
		e.pending[group] = lastSent{}
	}
	e.pending[group][series] = last
}

// end ends an early batch, and saves what the store has of it.
func (e *earlySamples) end(delivered func(group remotewrite.Group) bool) {
	maps.DeleteFunc(e.pending, func(group remotewrite.Group, _ lastSent) bool { return !delivered(group) })
	for _, group := range e.pending {
		for series, last := range group {
			e.add(series, last)
		}
	}
	if len(e.pending) > 0 {
		e.report(e.save())
	}
	e.pending = nil
}

func (e *earlySamples) add(series uint64, last int64) {
	if e.delivered == nil {
		e.delivered = lastSent{}
	}
	e.delivered[series] = last
	e.until = max(e.until, last)
}

// save writes the store's ID and then the series. A file that is cut short only causes repeats.
func (e *earlySamples) save() error {
	b := []byte(e.store)
	for series, last := range e.delivered {
		b = binary.BigEndian.AppendUint64(b, series)
		b = binary.BigEndian.AppendUint64(b, uint64(last))
	}
	return e.file.do(func() error { return os.WriteFile(e.file.path, b, 0o600) })
}

func (e *earlySamples) load() error {
	b, err := e.file.read()
	if err != nil {
		return err
	}
	b, isSameStore := bytes.CutPrefix(b, []byte(e.store))
	for ; isSameStore && len(b) >= earlyEntrySize; b = b[earlyEntrySize:] {
		e.add(binary.BigEndian.Uint64(b), int64(binary.BigEndian.Uint64(b[8:])))
	}
	return nil
}

func (e *earlySamples) report(err error) {
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		e.log.Warn("remote write may repeat samples after a restart", "err", err)
	}
}
