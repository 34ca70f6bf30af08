package memory

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/pflag"
	"golang.org/x/sync/errgroup"

	"github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// podLifetime is the time between two rollouts of a workload, in seconds.
	podLifetime = 3 * day
	// spareHours is how much shorter than the retention a history is, so that nothing expires during a test.
	spareHours = 2
	// aggregatorMemory is the GOMEMLIMIT under the manifests' limit of 1Gi, in bytes.
	aggregatorMemory = 1 << 30 / 10 * 9
)

// A fleet is three full nodes with real agents, and an aggregator in this process. It implements [app.Cluster].
type fleet struct {
	*installation
	period.Period
	days       int    // The period is that long, less spareHours.
	host       string // the aggregator's
	agentFlags []string
	histories  []*history
	agents     map[string]*agent // of the current nodes
	register   sharedstate.Memory
	// stop stops the aggregator. It is nil until the first one has started.
	stop func()
}

// twoWeeksFlags returns the agents' flags in the manifests' component for two weeks.
func twoWeeksFlags(t *testing.T) []string {
	text, err := os.ReadFile(filepath.Join(root, "manifests/components/two-weeks/kustomization.yaml"))
	must(t, err)
	return regexp.MustCompile(`--(metric-duration|max-[a-z-]*disk)=\w+`).FindAllString(string(text), -1)
}

// startFleet starts a fleet whose nodes are numbered from first, and waits until each holds copies of the others.
func (in *installation) startFleet(t *testing.T, first, days int, agentFlags ...string) *fleet {
	f := &fleet{installation: in, days: days, Period: lastHours(days*24 - spareHours), host: fmt.Sprint("127.85.1.", first), agents: map[string]*agent{}}
	f.agentFlags = append(agentFlags, "--join="+f.host+":7946")
	var writers errgroup.Group
	for n := first; n < first+3; n++ {
		h := newHistory(n, f.Period, podLifetime)
		f.histories = append(f.histories, h)
		writers.Go(func() error { return h.write(t.Context(), in.dataDir(h.node)) })
	}
	must(t, writers.Wait())
	for _, h := range f.histories {
		f.agents[h.node] = in.startAgent(t, h, f.agentFlags...)
	}
	for _, a := range f.agents {
		a.awaitHistory(t)
	}
	must(t, register.Seed(t.Context(), &f.register, f.From, nil))
	f.startAggregator(t)
	f.awaitCopies(t, 3)
	return f
}

// startAggregator replaces the aggregator by one that expects the current nodes. It has the default settings.
func (f *fleet) startAggregator(t *testing.T) {
	if f.stop != nil {
		f.stop()
	}
	previous := debug.SetMemoryLimit(aggregatorMemory)
	t.Cleanup(func() { debug.SetMemoryLimit(previous) })
	nodes := slices.Sorted(maps.Keys(f.agents))
	expected := filepath.Join(t.TempDir(), "nodes")
	must(t, os.WriteFile(expected, []byte(strings.Join(nodes, "\n")), 0o600))
	args := f.memberFlags(t, identity.Peer{Role: identity.Aggregator, Name: "aggregator-1"}, f.host)
	args = append(args, "--name=aggregator-1", "--copies=2", "--expected-nodes-file="+expected,
		"--listen="+f.host+":8000", "--debug-listen="+f.host+":9811", "--prometheus-compat-listen=")
	for _, node := range nodes {
		args = append(args, "--join="+hostOf(node)+":7946")
	}
	cfg := app.Config{Cluster: f}
	flags := pflag.NewFlagSet("aggregator", pflag.ContinueOnError)
	cfg.AddFlags(flags)
	must(t, flags.Parse(args))
	log := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	aggregator, err := app.New(t.Context(), cfg, "test", log)
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	var running errgroup.Group
	running.Go(func() error { return aggregator.Run(ctx) })
	f.stop = sync.OnceFunc(func() {
		cancel()
		must(t, running.Wait())
	})
	t.Cleanup(f.stop)
	f.agents[nodes[0]].eventually(t, "the aggregator", func(ctx context.Context) error {
		_, err := get(ctx, f.url()+"/readyz")
		return err
	})
}

func (f *fleet) url() string { return "http://" + f.host + ":8000" }

// awaitCopies waits until so many agents have all kinds of each history. Those include its own agent, if that runs.
func (f *fleet) awaitCopies(t *testing.T, want int) {
	for _, h := range f.histories {
		f.agents[f.histories[0].node].eventually(t, "the copies of "+h.node, func(ctx context.Context) error {
			whole := 0
			for node := range f.agents {
				report, err := f.client.Report(ctx, node)
				if err != nil {
					return err
				}
				hasCopy := slices.ContainsFunc(report.Copies, func(c copies.Copy) bool { return c.Node == h.node && f.isWhole(c.History) })
				switch {
				case hasCopy, node == h.node && f.isWhole(report.Ring):
					whole++
				case node == h.node:
					return fmt.Errorf("its own agent has %v", report.Ring)
				}
			}
			if whole < want {
				return fmt.Errorf("%d agents have it, want %d", whole, want)
			}
			return nil
		})
	}
}

func (f *fleet) isWhole(h copies.History) bool {
	all := period.Of(f.Period)
	return h.Periods.Contains(all) && h.Kinds[copies.States].Periods.Contains(all) && h.Kinds[copies.Series].Periods.Contains(all)
}

// kill ends an agent without warning, and deletes its disk.
func (f *fleet) kill(t *testing.T, node string) {
	must(t, f.agents[node].Err())
	must(t, f.agents[node].Kill())
	must(t, os.RemoveAll(f.dataDir(node)))
	delete(f.agents, node)
}

// AddFlags implements [app.Cluster].
func (*fleet) AddFlags(*pflag.FlagSet) {}

// Validate implements [app.Cluster].
func (*fleet) Validate(*app.Config) error { return nil }

// Connect implements [app.Cluster]. The first aggregator has watched the whole history. A later one only lists
// the current objects.
func (f *fleet) Connect(env app.Env) (app.Connection, error) {
	listedAt := f.From
	if f.stop != nil {
		listedAt = time.Now().Unix()
	}
	objects := f.histories[0].deployments()
	for _, a := range f.agents {
		objects = append(objects, a.history.objects()...)
	}
	listed := map[state.Kind][]changelog.Change{}
	var later []changelog.Change
	for _, h := range objects {
		var current state.Version
		for _, v := range h.Versions {
			if v.At <= listedAt {
				current = state.Version{Serial: v.Serial, Object: v.Object}
			} else {
				later = append(later, changelog.Change{Ref: h.Ref, Version: v})
			}
		}
		if current.Object != nil {
			listed[h.Kind] = append(listed[h.Kind], changelog.Change{Ref: h.Ref, Version: current})
		}
	}
	for _, kind := range []state.Kind{state.KindNode, state.KindPod, state.KindEvent, state.KindDeployment, state.KindStatefulSet, state.KindDaemonSet} {
		env.Recorder.ReplaceAt(kind, listedAt, listed[kind])
	}
	for _, change := range later {
		env.Recorder.Record(change)
	}
	return app.Connection{Register: &f.register}, nil
}
