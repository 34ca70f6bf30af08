package sqlsink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

const (
	// statementTimeout is how long the database may take for one statement. A slot of
	// thousands of nodes needs hundreds of statements.
	statementTimeout = 30 * time.Second
	// gapRows is the approximate number of rows in one backfill batch. gapRowsASlot limits
	// the backfilled rows per slot, so that 10 minutes of 5000 nodes take half a minute.
	gapRows, gapRowsASlot = 20_000, 100_000
)

// A writer writes to one table. Fields that mu does not guard are modified only by run.
type writer struct {
	table    *table
	server   *Server
	fleet    query.Source
	slots    func(context.Context) iter.Seq[*snapshot.View]
	register func() *register.View // may be nil
	timeout  time.Duration         // of a query to the fleet
	pace     pace
	expiry   expiry
	log      *obs.TransitionLog
	metrics  *metrics

	progress progress
	perSlot  int // rows of the newest slot
	// alterAfter is when partitions may be changed again, after the table was busy.
	alterAfter time.Time
	// rawPassword selects DB_PASSWORD with its line end. A database that was set up from
	// the same Secret can have that password, so each denied login switches the form.
	rawPassword bool

	mu     sync.Mutex
	status tableStatus
	lost   []coverage.Absence // the newest periods for which the table has no rows; replaced, not modified
}

// run writes until ctx ends.
func (w *writer) run(ctx context.Context) {
	w.progress = progress{w.pace, map[string]*gap{}}
	for range w.slots(ctx) {
		err := w.write(ctx)
		if ctx.Err() != nil {
			return
		}
		if !errors.Is(err, errLocked) { // another aggregator writes this slot
			w.log.Set(err)
		}
		behind, since := w.progress.behind()
		w.mu.Lock()
		w.status.BehindNodes, w.status.BehindSince = behind, unix(since)
		w.mu.Unlock()
	}
}

// errTimeout means that the connection was abandoned. errSlow means that the backfill may
// never catch up.
var (
	errTimeout = fmt.Errorf("the database has not responded for %v", statementTimeout)
	errSlow    = errors.New("the database is too slow")
)

// write does the work of one slot on a new connection. A connection is used too rarely to be
// worth keeping, and a new one picks up changed addresses, passwords and tables.
func (w *writer) write(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := time.AfterFunc(statementTimeout, func() { cancel(errTimeout) })
	defer watchdog.Stop()
	err := w.writeWith(ctx, func() { watchdog.Reset(statementTimeout) })
	if cause := context.Cause(ctx); errors.Is(cause, errTimeout) {
		return cause
	}
	return err
}

// writeWith implements write. It calls onResponse after responses of the database.
func (w *writer) writeWith(ctx context.Context, onResponse func()) error {
	db, err := w.server.open(w.rawPassword)
	if err != nil {
		return err
	}
	defer db.Close()
	conn, err := db.Conn(ctx)
	if hasCode(err, codeAccessDenied) {
		w.rawPassword = !w.rawPassword
	}
	if err != nil {
		return err
	}
	defer conn.Close()
	onResponse()
	s, err := begin(ctx, conn, w.table, w.expiry)
	if err != nil {
		return err
	}
	s.onResponse = onResponse
	altered := w.repartition(ctx, s, time.Now()) // after a failure, rows may still fit
	return cmp.Or(altered, w.writeRows(ctx, s))
}

// writeRows writes the newest slot, deletes expired rows, and backfills.
func (w *writer) writeRows(ctx context.Context, s *session) error {
	began := time.Now()
	err := w.writeNewest(ctx, s)
	if s.lostRace(err) {
		err = w.writeNewest(ctx, s) // the winner may not have reached every node
	}
	if err != nil {
		return err
	}
	took := time.Since(began)
	spared, err := w.expiry.deleteRows(ctx, s.conn, s.layout, time.Now())
	if err != nil && !s.lostRace(err) {
		return err
	}
	w.mu.Lock()
	w.status.Spared = spared
	w.mu.Unlock()
	w.observeDeparted()
	for n := 0; ; {
		s.onResponse()
		filled, err := w.backfill(ctx, s)
		n += filled
		if s.lostRace(err) {
			break // the winner continues the backfill
		}
		if err != nil {
			return err
		}
		if filled == 0 || n > gapRowsASlot || time.Since(began) > time.Duration(w.pace.slot)*time.Second/2 {
			break
		}
	}
	if every := time.Duration(max(w.pace.slot, w.pace.interval)) * time.Second; took > every {
		return fmt.Errorf("%w: it took %v for rows that come every %v", errSlow, took.Round(time.Second), every)
	}
	return nil
}

// writeNewest writes the snapshot's current slot.
func (w *writer) writeNewest(ctx context.Context, s *session) error {
	q := w.request(s)
	q.Newest(time.Duration(w.pace.slot) * time.Second)
	a, err := w.fleet.Select(ctx, q)
	if err != nil {
		return nil // there is no fleet yet
	}
	defer a.Close()
	if !w.pace.has(a.Slot) {
		return nil
	}
	missing := map[string]bool{}
	for _, m := range a.Coverage.Missing {
		missing[m.Node] = true // its samples may be incomplete
	}
	have, err := s.existing(ctx, a.Slot, a.Slot, nil)
	if err != nil {
		return err
	}
	seen, all := map[string]int64{}, 0
	n, err := s.insert(ctx, query.NewReader(q, a, s.metrics), func(p nodeSlot) bool {
		all++
		if missing[p.node] {
			return false
		}
		seen[p.node] = p.slot
		return p.slot == a.Slot && !have[p]
	})
	if err != nil {
		return err
	}
	for node, slot := range seen {
		w.progress.observe(node, slot, slot == a.Slot, w.oldest())
	}
	w.perSlot = all
	if n+len(have) > 0 {
		w.recordWrite(n, a.Slot)
	}
	return nil
}

// request returns a request for the metrics that the table has columns for.
func (w *writer) request(s *session) query.Request {
	return query.Request{Query: model.Query{Pods: w.table.pods, Metrics: model.MetricsOf(s.metrics...)}, ByNode: true, Timeout: w.timeout}
}

// oldest returns the oldest slot that is still worth writing.
func (w *writer) oldest() int64 {
	back := longestGap
	if w.expiry.retention != 0 {
		back = min(back, w.expiry.retention)
	}
	return w.pace.next(time.Now().Add(-back).Unix())
}

// recordWrite updates the metrics and the status. slot is the newest slot, or 0 for a
// backfill.
func (w *writer) recordWrite(rows int, slot int64) {
	w.metrics.rows.WithLabelValues(w.table.name).Add(float64(rows))
	w.mu.Lock()
	defer w.mu.Unlock()
	w.status.Rows += rows
	if slot != 0 {
		w.status.Newest = unix(slot)
		w.metrics.newest.WithLabelValues(w.table.name).Set(float64(slot))
	}
}
