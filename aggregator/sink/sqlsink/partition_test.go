package sqlsink

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestPartitions: rows of a table that we have created go with their partitions, some
// minutes after the retention at the latest, and the table always takes new ones.
func TestPartitions(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		f := newFleet("a")
		w := newWriter(d, f, nodeMetrics)
		w.must(t)
		conn, err := d.Conn(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		pass := func(now time.Time) {
			t.Helper()
			s, err := begin(t.Context(), conn, nodeMetrics, w.expiry)
			if err != nil {
				t.Fatal(err)
			}
			if err := w.repartition(t.Context(), s, now); err != nil {
				t.Fatal(err)
			}
			d.exec("INSERT IGNORE INTO node_metrics (node_name, collected_at) VALUES ('a', ?)", now.UTC())
		}
		now := time.Now().Truncate(time.Second)
		for range 60 {
			now = now.Add(2 * time.Minute)
			pass(now)
			age := d.read("SELECT TIMESTAMPDIFF(SECOND, MIN(collected_at), ?) BETWEEN 28*60 AND 36*60 FROM node_metrics", now.UTC())
			if !slices.Equal(age, []string{"1"}) && now.After(time.Now().Add(time.Hour)) {
				t.Fatalf("at %v the oldest row is %v", now, d.read("SELECT MIN(collected_at) FROM node_metrics"))
			}
		}
		if n := d.read("SELECT COUNT(*) BETWEEN 18 AND 20 FROM information_schema.partitions WHERE table_schema = DATABASE()"); n[0] != "1" {
			t.Errorf("partitions: %v", d.read("SELECT partition_name FROM information_schema.partitions WHERE table_schema = DATABASE()"))
		}
		now = now.Add(100 * time.Hour) // nobody wrote
		pass(now)
		if n := d.read("SELECT COUNT(*) FROM node_metrics"); n[0] != "1" {
			t.Errorf("%v rows are left, want the new one", n)
		}
		w.expiry.retention = 0 // from now on
		pass(now.Add(10 * 24 * time.Hour))
		if n := d.read("SELECT COUNT(*) FROM node_metrics"); n[0] != "2" {
			t.Errorf("%v rows, none was to go", n)
		}
	})
}

// TestOpenTransaction keeps a transaction open on a table whose partitions are due to change.
// Readers queue behind a waiting ALTER TABLE, so the writer must give up at once and pause.
func TestOpenTransaction(t *testing.T) {
	onEach(t, func(t *testing.T, d *database) {
		f := newFleet("a")
		var first int64
		// The simulated clock stands still while the writer waits for the database.
		synctest.Test(t, func(t *testing.T) {
			w := newWriter(d, f, nodeMetrics)
			w.expiry.retention = 5 * time.Minute
			var sent bytes.Buffer
			w.server.intercept(func(packet []byte) []byte {
				sent.Write(packet)
				return nil
			})
			run := func(length time.Duration) {
				for range f.slotsUntil(time.Now().Add(length))(t.Context()) {
					w.must(t)
				}
			}
			run(time.Minute)
			first = f.slot
			reader := d.on.Open(d.name)
			defer reader.Close()
			tx, err := reader.Begin()
			if err != nil {
				t.Fatal(err)
			}
			if _, err := tx.Exec("SELECT COUNT(*) FROM node_metrics"); err != nil {
				t.Fatal(err)
			}
			time.Sleep(10 * time.Minute)
			sent.Reset()
			run(alterPause)
			waits := regexp.MustCompile(`(?s)SET lock_wait_timeout = 1\W+ALTER TABLE`)
			if short, all := len(waits.FindAll(sent.Bytes(), -1)), bytes.Count(sent.Bytes(), []byte("ALTER TABLE")); short != 1 || all != 1 {
				t.Errorf("%d ALTER TABLE statements, %d with a timeout of 1 s; want 1 and 1", all, short)
			}
			p := Sink{writers: []*writer{w.writer}}
			if s := p.data().(sinksPage); len(s.Problems) != 1 || !strings.Contains(s.Problems[0], "open transaction") || s.Tables[0].Newest.Unix() != f.slot {
				t.Errorf("want the newest slot written and the transaction reported, got %+v", s)
			}
			if err := tx.Rollback(); err != nil {
				t.Fatal(err)
			}
			run(resolution)
			if w.status.Busy {
				t.Error("the table is still reported as busy")
			}
		})
		if n := d.read("SELECT COUNT(*) FROM node_metrics WHERE collected_at <= FROM_UNIXTIME(?)", first); n[0] != "0" {
			t.Errorf("%s expired rows are left", n[0])
		}
		d.judge(f, f.slot-4*60, f.slot)
	})
}
