package sqlsink

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/sink/sqlsink/sqltest"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// TestServerDefaults checks that global settings neither keep expired rows nor cause duplicates.
func TestServerDefaults(t *testing.T) {
	for _, c := range []struct{ variable, value, restore string }{
		{"autocommit", "0", "1"},
		{"completion_type", "'CHAIN'", "DEFAULT"},
		{"sql_select_limit", "2", "DEFAULT"},
	} {
		t.Run(c.variable, func(t *testing.T) {
			onEach(t, func(t *testing.T, d *database) {
				d.SetMaxOpenConns(1) // this connection keeps the previous settings
				d.exec("CREATE TABLE node_metrics (node_name VARCHAR(253), cpu_millicores DOUBLE, memory_mb DOUBLE, collected_at DATETIME)")
				d.exec("SET GLOBAL " + c.variable + " = " + c.value)
				defer d.exec("SET GLOBAL " + c.variable + " = " + c.restore)
				f := newFleet("a", "b", "c")
				newWriter(d, f, nodeMetrics).must(t)
				d.expires(newWriter(d, f, nodeMetrics))
				d.judge(f, f.slot-60, f.slot)
			})
		})
	}
}

// expires checks that the work of one slot deletes an expired row.
func (d *database) expires(w logged) {
	d.t.Helper()
	d.exec("INSERT INTO node_metrics (node_name, collected_at) VALUES ('old', NOW() - INTERVAL 1 HOUR)")
	if err := w.write(d.t.Context()); err != nil {
		d.t.Fatal(err)
	}
	if n := d.read("SELECT COUNT(*) FROM node_metrics WHERE node_name = 'old'"); n[0] != "0" {
		d.t.Error("the expired row is left")
	}
}

// TestGalera_Slow checks that a table in a real Galera cluster expires rows without ALTER TABLE.
func TestGalera_Slow(t *testing.T) {
	testenv.Slow(t, "starts another database")
	const provider = "/usr/lib/galera/libgalera_smm.so"
	if _, err := os.Stat(provider); err != nil {
		testenv.Missing(t, fmt.Errorf("apt-get install galera-4: %w", err))
	}
	on := &server{new: func(...string) (*sqltest.Server, error) {
		return sqltest.MariaDB("--wsrep-on", "--wsrep-provider="+provider, "--wsrep-cluster-address=gcomm://", "--binlog-format=ROW", "--wsrep-node-address="+sqltest.Host,
			fmt.Sprintf("--wsrep-provider-options=gmcast.listen_addr=tcp://%s:%d;gcache.size=4M", sqltest.Host, sqltest.FreePort()))
	}}
	t.Cleanup(func() {
		if on.Server != nil {
			_ = on.Close()
		}
	})
	d, f := newDatabase(t, on), newFleet("a", "b")
	w := newWriter(d, f, nodeMetrics)
	w.must(t)
	if got := d.read("SELECT partition_name FROM information_schema.partitions WHERE table_schema = DATABASE()"); !slices.Equal(got, []string{"NULL"}) {
		t.Errorf("partitions: %v, want none", got)
	}
	d.expires(w)
	d.judge(f, f.slot-60, f.slot)
}
