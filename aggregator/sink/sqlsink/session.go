package sqlsink

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
)

const (
	// rowsAtOnce is the number of rows in one INSERT. A statement can have 65,535
	// parameters.
	rowsAtOnce = 1000
	// fewNodes is the most nodes that are queried by name. Above it, all nodes are queried.
	fewNodes = 8
)

// A session is a connection that writes to a table.
type session struct {
	*layout
	conn       *sql.Conn
	locked     bool   // no other aggregator writes; false if the server has no named locks
	onResponse func() // called after a response of the database
}

// A nodeSlot identifies one slot of one node. slot is in Unix seconds.
type nodeSlot struct {
	node string
	slot int64
}

// begin locks the table, creates it if it is missing, and reads its layout.
func begin(ctx context.Context, conn *sql.Conn, t *table, e expiry) (*session, error) {
	locked, err := lock(ctx, conn, t)
	if err != nil {
		return nil, err
	}
	l, err := t.readLayout(ctx, conn)
	if errors.Is(err, errNoTable) {
		if err := e.create(ctx, conn, t, time.Now()); err != nil {
			return nil, fmt.Errorf("create the table %s: %w", t.name, err)
		}
		l, err = t.readLayout(ctx, conn)
	}
	if err != nil {
		return nil, err
	}
	if !locked {
		if err := requireUniqueKey(ctx, conn, t); err != nil {
			return nil, err
		}
	}
	if l.partitions, err = partitions(ctx, conn, t.name); err != nil {
		return nil, err
	}
	return &session{l, conn, locked, func() {}}, nil
}

// existing returns the node slots in from..to that have rows. It covers all nodes unless
// nodes has between one and fewNodes names.
func (s *session) existing(ctx context.Context, from, to int64, nodes []string) (map[nodeSlot]bool, error) {
	query := "SELECT DISTINCT `collected_at`, `node_name` FROM " + quote(s.name) + " WHERE `collected_at` BETWEEN ? AND ?"
	args := []any{time.Unix(from, 0).UTC(), time.Unix(to, 0).UTC()}
	if n := len(nodes); n > 0 && n <= fewNodes {
		query += " AND `node_name` IN (?" + strings.Repeat(", ?", n-1) + ")"
		for _, node := range nodes {
			args = append(args, node)
		}
	}
	rows, err := s.conn.QueryContext(ctx, query, args...)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	have := map[nodeSlot]bool{}
	for rows.Next() {
		var at time.Time
		var node string
		if err := rows.Scan(&at, &node); err != nil {
			return nil, err
		}
		have[nodeSlot{node, at.Unix()}] = true
	}
	return have, rows.Err()
}

// insert inserts a row for each point that keep accepts, in one transaction, and returns the
// number of rows. Names are always parameters, never part of the statement.
func (s *session) insert(ctx context.Context, points *query.Reader, keep func(nodeSlot) bool) (n int, err error) {
	tx, err := s.conn.BeginTx(ctx, nil)
	if err != nil {
		return 0, err
	}
	defer func() {
		if err != nil {
			_ = tx.Rollback() // fails only if the connection is lost, which also rolls back
		}
	}()
	columns := s.columns()
	args := make([]any, 0, rowsAtOnce*len(columns))
	flush := func() error {
		if len(args) == 0 {
			return nil
		}
		_, err := tx.ExecContext(ctx, s.statement(columns, len(args)/len(columns)), args...)
		s.onResponse()
		args = args[:0]
		return err
	}
	for of := range points.Series() {
		for i := range of.Points() {
			whole, p := len(args), &of.Points()[i]
			if !keep(nodeSlot{of.Node, p.Slot}) {
				continue
			}
			args = s.append(args, of, p)
			if len(args) == whole {
				continue
			}
			n++
			if len(args) == cap(args) {
				if err := flush(); err != nil {
					return 0, err
				}
			}
		}
	}
	if err := flush(); err != nil {
		return 0, err
	}
	return n, tx.Commit()
}

// statement returns an INSERT for the given number of rows.
func (s *session) statement(columns []string, rows int) string {
	names := make([]string, len(columns))
	for i, c := range columns {
		names[i] = quote(c)
	}
	values := "(?" + strings.Repeat(", ?", len(columns)-1) + ")"
	return "INSERT INTO " + quote(s.name) + " (" + strings.Join(names, ", ") + ") VALUES " + values + strings.Repeat(", "+values, rows-1)
}

// append appends the values of one row. It appends nothing if the point has no value for a
// NOT NULL column.
func (s *session) append(args []any, of *query.Series, p *columnar.Point) []any {
	before := len(args)
	args = append(args, time.Unix(p.Slot, 0).UTC())
	for _, l := range s.labels {
		args = append(args, l.value(of))
	}
	values := of.Values(p)
	for i, m := range s.measures {
		switch {
		case p.Has&(1<<i) != 0:
			args = append(args, m.value(values[i]))
		case m.needed:
			return args[:before]
		default:
			args = append(args, nil)
		}
	}
	return args
}
