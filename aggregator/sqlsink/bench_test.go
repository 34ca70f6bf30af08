package sqlsink

import (
	"bytes"
	"fmt"
	"io"
	"syscall"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// BenchmarkSlot writes a slot of 5000 nodes, and one of the pods of 1000 nodes: 60,000 rows.
// Beside it are the nodes' rows with LOAD DATA, which is the fastest that there is. cpu-ms
// is this process's, without the database's.
func BenchmarkSlot(b *testing.B) {
	insert := func(b *testing.B, s *session, points *query.Reader, slot int64) error {
		have, err := s.have(b.Context(), slot, slot, nil)
		if err != nil {
			return err
		}
		_, err = s.insert(b.Context(), points, func(p place) bool { return !have[p] })
		return err
	}
	for _, on := range servers {
		b.Run(on.name, func(b *testing.B) {
			b.Run("nodes", func(b *testing.B) { benchmark(b, on, nodeMetrics, 5000, insert) })
			b.Run("nodes with LOAD DATA", func(b *testing.B) { benchmark(b, on, nodeMetrics, 5000, load) })
			b.Run("pods", func(b *testing.B) { benchmark(b, on, podMetrics, 1000, insert) })
		})
	}
}

func load(b *testing.B, s *session, points *query.Reader, slot int64) error {
	var text bytes.Buffer
	for of := range points.Series() {
		for _, x := range s.append(nil, of, &of.Points()[0])[1:] {
			fmt.Fprint(&text, x, "\t")
		}
		fmt.Fprintln(&text, time.Unix(slot, 0).UTC().Format(time.DateTime))
	}
	mysql.RegisterReaderHandler("rows", func() io.Reader { return &text })
	defer mysql.DeregisterReaderHandler("rows")
	_, err := s.conn.ExecContext(b.Context(), "LOAD DATA LOCAL INFILE 'Reader::rows' INTO TABLE node_metrics (node_name, cpu_millicores, memory_mb, collected_at)")
	return err
}

// benchmark measures how a slot of so many nodes is written.
func benchmark(b *testing.B, on *server, t *table, nodes int, write func(*testing.B, *session, *query.Reader, int64) error) {
	f := newFleet()
	for i := range nodes {
		f.nodes = append(f.nodes, fmt.Sprintf("node-%d.example.com", i))
	}
	for i := range 30 {
		f.pods = append(f.pods, model.PodRef{Namespace: "shop", Name: fmt.Sprintf("cart-5bd55c8986-2gvr%d", i)})
	}
	d := newDatabase(b, on)
	w := newWriter(d, f, t)
	conn, err := d.Conn(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	defer conn.Close()
	s, err := begin(b.Context(), conn, t, w.expiry)
	if err != nil {
		b.Fatal(err)
	}
	var cpu time.Duration
	b.ResetTimer() // the server may have been started
	for range b.N {
		b.StopTimer()
		f.tick()
		q := w.question(s)
		q.Newest(resolution)
		a, err := f.Ask(b.Context(), q)
		if err != nil {
			b.Fatal(err)
		}
		before := cpuTime(b)
		b.StartTimer()
		if err := write(b, s, query.NewReader(q, a, s.metrics), a.Slot); err != nil {
			b.Fatal(err)
		}
		cpu += cpuTime(b) - before
	}
	b.ReportMetric(float64(cpu.Microseconds())/1e3/float64(b.N), "cpu-ms/op")
}

func cpuTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
