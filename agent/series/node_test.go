package series

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// start is the time at which simulated clocks begin. It is the start of a block.
const start = 946684800

var quiet = slog.New(slog.DiscardHandler)

// A node is a Store on a disk with injectable faults.
type node struct {
	*Store
	t          testing.TB
	name       string
	disk       *vfs.MemFS
	ring       *ring.Ring
	budget     int64
	sampled    period.Set
	skipsSyncs bool // as an agent does by default
	fault      atomic.Pointer[func(errorfs.Op) error]
	written    atomic.Int64 // bytes
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func simulate(t *testing.T, test func(*testing.T, *node)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { test(t, newNode(t)) })
}

func newNode(t testing.TB) *node {
	n := &node{t: t, name: "a", disk: vfs.NewCrashableMem(), budget: DefaultBudget}
	must(t, n.disk.MkdirAll("data", 0o700)) // An agent's ring creates and syncs it.
	root, err := n.disk.OpenDir("")
	must(t, err)
	must(t, errors.Join(root.Sync(), root.Close()))
	n.ring = ring.Open(ring.Config{Dir: "ring", FS: vfs.NewMem(), Resolution: time.Minute, Retention: 24 * time.Hour}, quiet, prometheus.NewRegistry())
	n.start()
	t.Cleanup(func() {
		n.close()
		must(t, n.ring.Close())
	})
	return n
}

func (n *node) start() {
	cfg := filestore.Config{Dir: "data/series", Node: n.name, Ring: n.ring, Budget: n.budget, Retention: 24 * time.Hour, Kind: filestore.KindSeries}
	cfg.SyncWrites = !n.skipsSyncs
	cfg.Sealers = map[string]filestore.Sealer{filestore.KindSeries: Seal}
	cfg.FS = errorfs.Wrap(countingFS{n.disk, &n.written}, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if f := n.fault.Load(); f != nil {
			return (*f)(op)
		}
		return nil
	}))
	own := filestore.Open(cfg, quiet)
	cfg.Dir, cfg.Budget = "data/copies", 0
	n.Store = New(Config{
		Node: n.name, Retention: cfg.Retention, Sampled: func() period.Set { return n.sampled }, Own: own, Copies: filestore.Open(cfg, quiet),
	}, quiet, prometheus.NewRegistry())
}

func (n *node) close() {
	_ = n.Stop(n.t.Context())
	must(n.t, errors.Join(n.cfg.Own.Close(), n.cfg.Copies.Close()))
}

// restart stops the store, calls meanwhile, and starts another one.
func (n *node) restart(meanwhile func()) {
	n.close()
	meanwhile()
	time.Sleep(time.Second)
	n.start()
	synctest.Wait()
}

// powerLoss restarts the node with the data that was synced.
func (n *node) powerLoss() {
	synced := n.disk.CrashClone(vfs.CrashCloneCfg{})
	n.restart(func() { n.disk = synced })
}

func (n *node) inject(f func(errorfs.Op) error) { n.fault.Store(&f) }

// collect appends the minutes [from, to) after start. The metric m has a series for each pod, and the
// minute as its value.
func (n *node) collect(from, to int64, pods ...string) {
	for minute := from; minute < to; minute++ {
		n.Append(batch(minute, float64(minute), pods...))
		synctest.Wait()
	}
}

func batch(minute int64, v float64, pods ...string) labelled.Batch {
	var samples []labelled.Sample
	for _, pod := range pods {
		samples = append(samples, labelledtest.Sample("m", v, "pod", pod))
	}
	return labelledtest.Batch(labelled.Cadvisor, start+minute*60, time.Minute, samples...)
}

// line describes a series that collect has appended in the minutes [from, to), for each such pair.
func line(pod string, bounds ...int64) string {
	text := fmt.Sprintf("m{pod=%q}", pod)
	for pair := range slices.Chunk(bounds, 2) {
		for minute := pair[0]; minute < pair[1]; minute++ {
			text += fmt.Sprintf(" %d=%d", minute*60, minute)
		}
	}
	return text
}

// expect checks the series in the minutes from through to.
func (n *node) expect(from, to int64, want ...string) {
	n.t.Helper()
	if got := labelledtest.Describe(n.t, n.Reader(n.name), start, from*60, to*60); !slices.Equal(got, want) {
		n.t.Fatalf("got  %q\nwant %q", got, want)
	}
}

// expectCollected checks the beginning of a description of the collections in the minutes [from, to).
func (n *node) expectCollected(from, to int64, want string) {
	n.t.Helper()
	all, err := n.Reader(n.name).Collections(n.t.Context(), period.Period{From: start + from*60, To: start + to*60})
	must(n.t, err)
	minutes := func(set period.Set) (text []string) {
		for _, p := range set {
			text = append(text, fmt.Sprintf("%d-%d", (p.From-start)/60, (p.To-start)/60))
		}
		return text
	}
	got := ""
	for _, c := range all {
		got += fmt.Sprintf("enabled %v stored %v %s", minutes(c.Enabled), minutes(c.Stored), c.Why)
	}
	if !strings.HasPrefix(got, want) || want == "" && got != "" {
		n.t.Fatalf("got  %s\nwant %s", got, want)
	}
}

// files returns the paths of the own node's blocks, oldest first.
func (n *node) files() (paths []string) {
	for _, id := range n.cfg.Own.Blocks(n.name, filestore.KindSeries) {
		paths = append(paths, fmt.Sprintf("data/series/%s/series-%d-%d-%d", n.name, id.From, id.To, id.Seq))
	}
	return paths
}

// edit replaces the contents of a file.
func (n *node) edit(path string, change func([]byte) []byte) {
	f, err := n.disk.Open(path)
	must(n.t, err)
	b, err := io.ReadAll(f)
	must(n.t, errors.Join(err, f.Close()))
	f, err = n.disk.Create(path, vfs.WriteCategoryUnspecified)
	must(n.t, err)
	_, err = f.Write(change(b))
	must(n.t, errors.Join(err, f.Close()))
}

func (n *node) selectErr() (failed error) {
	for _, err := range n.Reader(n.name).Select(n.t.Context(), 0, 1<<50, nil) {
		failed = err
	}
	return failed
}
