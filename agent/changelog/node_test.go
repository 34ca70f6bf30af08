package changelog

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/agent/filestore"
	"github.com/rollcall-metrics/rollcall/agent/ring"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	hour = 3600
	// start is two days before the time at which simulated clocks begin.
	start = 946684800 - 48*hour
)

// A node is a Store on a disk with injectable faults.
type node struct {
	*Store
	t          testing.TB
	ring       *ring.Ring
	disk       *vfs.MemFS
	budget     int64
	skipsSyncs bool // as an agent does by default
	fault      atomic.Pointer[func(errorfs.Op) error]
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newNode(t testing.TB, budget int64) *node {
	n := &node{t: t, disk: vfs.NewCrashableMem(), budget: budget}
	n.ring = ring.Open(ring.Config{Dir: "ring", FS: vfs.NewMem(), Resolution: time.Minute, Retention: 24 * time.Hour}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	n.start()
	t.Cleanup(func() {
		n.close()
		must(t, n.ring.Close())
	})
	return n
}

func (n *node) start() {
	log := slog.New(slog.DiscardHandler)
	cfg := filestore.Config{Dir: "changes", Node: "a", Ring: n.ring, Budget: n.budget, Retention: 24 * time.Hour, Kind: Kind}
	cfg.SyncWrites = !n.skipsSyncs
	cfg.Sealers = map[string]filestore.Sealer{Kind: Seal}
	cfg.FS = errorfs.Wrap(n.disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if f := n.fault.Load(); f != nil {
			return (*f)(op)
		}
		return nil
	}))
	own := filestore.Open(cfg, log)
	cfg.Dir, cfg.Budget = "copies", 0
	n.Store = New(Config{Node: "a", Retention: cfg.Retention, Sampled: n.ring.Periods, Own: own, Copies: filestore.Open(cfg, log)}, log, prometheus.NewRegistry())
}

func (n *node) close() { must(n.t, errors.Join(n.cfg.Own.Close(), n.cfg.Copies.Close())) }

// powerLoss restarts the node with the data that was synced.
func (n *node) powerLoss() {
	synced := n.disk.CrashClone(vfs.CrashCloneCfg{})
	n.close()
	n.disk = synced
	n.start()
}

func (n *node) inject(f func(errorfs.Op) error) { n.fault.Store(&f) }

func (n *node) apply(u state.Update) {
	n.t.Helper()
	must(n.t, n.Apply(n.t.Context(), u))
}

// read returns the log of a period, whose times are counted from start.
func (n *node) read(from, to int64, tail state.Update) state.Log {
	n.t.Helper()
	l, err := n.Read(n.t.Context(), "a", &state.Filter{Period: span(from, to), Kinds: kinds()}, tail, func() {})
	must(n.t, err)
	return l
}

func (n *node) ids() []filestore.ID { return n.cfg.Own.Blocks("a", Kind) }

func span(from, to int64) period.Period { return period.Period{From: start + from, To: start + to} }

// version returns a history with one version of a pod. An empty phase is a deletion.
func version(pod string, at int64, phase string) state.History {
	v := state.Version{Serial: uint64(at + hour), At: start + at}
	if phase != "" {
		v.Object = &state.Object{Pod: &state.Pod{Node: "a", Spec: &state.PodSpec{}, Phase: phase}}
	}
	return state.History{Ref: state.Ref{Kind: state.KindPod, Namespace: "shop", Name: pod}, Versions: []state.Version{v}}
}

func whole(from, to int64, versions ...state.History) state.Update {
	l := state.Merge(state.Log{Histories: versions})
	l.Watched = period.Of(span(from, to))
	return state.Update{Log: l}
}

func partial(from, to int64, versions ...state.History) state.Update {
	return state.Update{Log: whole(from, to, versions...).Log, Partial: true}
}

// describe lists the watched periods of a log, the states of its pods within them, and its events.
func describe(l state.Log) (lines []string) {
	for _, p := range l.Watched {
		lines = append(lines, fmt.Sprintf("watched %d-%d", p.From-start, p.To-start))
	}
	for _, h := range l.Histories {
		for during, o := range h.States() {
			for _, p := range l.Watched.Within(during) {
				lines = append(lines, fmt.Sprintf("%s %s %d-%d", h.Name, o.Pod.Phase, p.From-start, p.To-start))
			}
		}
	}
	for _, e := range l.Events {
		lines = append(lines, fmt.Sprintf("%s %d", e.Reason, e.Last-start))
	}
	return lines
}

func expect(t testing.TB, l state.Log, want ...string) {
	t.Helper()
	if got := describe(l); !slices.Equal(got, want) {
		t.Fatalf("got  %q\nwant %q", got, want)
	}
}
