package delivery

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// The runtime's own goroutine for cleanups is visible while it frees the interned names of metrics.
func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("runtime.runCleanups"))
}

// A fixture is a running sender with its agents. The namespaces shop and monitoring have a monitor for all their pods. The
// second is trusted, and uses the token.
type fixture struct {
	*Sender
	t *testing.T

	mu    sync.Mutex
	nodes map[string]*fakeAgent

	apiServerDown atomic.Bool
}

type fakeAgent struct {
	update targets.Update
	// updates counts the requests, and lists those with a list.
	updates, lists     int
	err                error
	tooOld, canAbridge bool
	start              time.Time
	addr               netip.Addr
	// confirmation is the last update without a list.
	confirmation targets.Update
}

func withSender(t *testing.T, test func(f *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		log := slog.New(slog.DiscardHandler)
		d := discovery.New(discovery.Config{Config: monitor.Config{Interval: time.Minute, Trusted: []string{"monitoring"}}}, log)
		const withToken = `"scheme": "https", "bearerTokenFile": "/var/run/secrets/kubernetes.io/serviceaccount/token", `
		d.ReplaceMonitors(discovery.PodMonitors, []*monitor.Object{
			{Kind: monitor.PodMonitor, Namespace: "shop", Name: "m", Spec: `{"podMetricsEndpoints": [{"port": "http"}]}`},
			{Kind: monitor.PodMonitor, Namespace: "monitoring", Name: "m", Spec: `{"podMetricsEndpoints": [{` + withToken + `"port": "http"}]}`},
		})
		d.ReplaceMonitors(discovery.ServiceMonitors, nil)
		d.ReplaceServices(nil)
		d.ReplacePods(nil)

		f := &fixture{t: t, nodes: map[string]*fakeAgent{"node-1": {}, "node-2": {}, "old": {tooOld: true}}}
		token := func(context.Context) (targets.Token, error) {
			return targets.Token{Value: "token", Lifetime: time.Hour}, nil
		}
		isDown := func(node string) bool { return node == "dead" }
		f.Sender = New(Config{Discovery: d, Agents: f, Members: f.members, IsDown: isDown, Token: token, APIServerDown: f.apiServerDown.Load, Resolution: 15 * time.Second}, log)
		noKeys := func(context.Context, monitor.KeyRef) (string, error) { return "", errors.New("no such Secret") }
		var running sync.WaitGroup
		running.Go(func() { d.Run(t.Context(), noKeys) })
		running.Go(func() { f.Run(t.Context()) })
		t.Cleanup(running.Wait)
		test(f)
	})
}

func (f *fixture) members() (all []roster.Member, _ <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for name, a := range f.nodes {
		m := roster.Member{Name: name, Start: a.start, Addr: a.addr}
		if !a.tooOld {
			m.Capabilities = roster.CanServeScraped
		}
		if a.canAbridge {
			m.Capabilities |= roster.CanAbridge
		}
		all = append(all, m)
	}
	return all, nil
}

func (f *fixture) UpdateTargets(_ context.Context, node string, u *targets.Update) (targets.Reply, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	a := f.nodes[node]
	a.updates++
	if a.err != nil {
		return targets.Reply{}, a.err
	}
	if u.List == nil {
		a.confirmation = *u
		return targets.Reply{NeedsList: u.Hash != a.update.Hash}, nil
	}
	a.update = *u
	a.lists++
	return targets.Reply{}, nil
}

func (f *fixture) TargetStatuses(_ context.Context, node string) (all []targets.Status, _ error) {
	a := f.agent(node)
	for _, t := range a.update.List.Targets {
		all = append(all, targets.Status{ID: t.ID(), Health: targets.HealthUp})
	}
	return all, a.err
}

func (*fixture) TargetCatalog(context.Context, string, string) ([]targets.Metric, error) {
	return nil, nil
}

func (f *fixture) agent(node string) fakeAgent {
	f.mu.Lock()
	defer f.mu.Unlock()
	return *f.nodes[node]
}

func (f *fixture) change(node string, change func(*fakeAgent)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change(f.nodes[node])
}

// deploy adds a pod, and waits for the time that its delivery takes.
func (f *fixture) deploy(node, namespace, name string) {
	f.cfg.Discovery.SetPod(&monitor.Pod{
		Namespace: namespace, Name: name, UID: name, KubeletUID: name, Node: node, IP: netip.MustParseAddr("10.0.0.1"),
		Containers: []monitor.Container{{Name: "app", Ports: []monitor.Port{{Name: "http", Number: 80}}}},
	})
	time.Sleep(2 * checkEvery)
	synctest.Wait()
}

// want checks the pods in an agent's list.
func (f *fixture) want(node string, pods ...string) {
	f.t.Helper()
	var got []string
	if list := f.agent(node).update.List; list != nil {
		for _, t := range list.Targets {
			got = append(got, t.Pod.Name)
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, pods) {
		f.t.Errorf("%s has %v, want %v", node, got, pods)
	}
}

func TestListIsSentOnlyWhenItChanges(t *testing.T) {
	withSender(t, func(f *fixture) {
		f.deploy("node-1", "shop", "a")
		f.want("node-1", "a")
		time.Sleep(10 * time.Minute)
		before := f.agent("node-1")
		f.deploy("node-2", "shop", "b")
		time.Sleep(10 * targets.ConfirmEvery)
		after := f.agent("node-1")
		if confirmed := after.updates - before.updates; after.lists != before.lists || confirmed < 9 || confirmed > 11 {
			f.t.Errorf("got %d lists and %d updates, want only a confirmation each minute", after.lists-before.lists, confirmed)
		}
		if n := f.agent("old").updates; n > 0 {
			f.t.Errorf("an agent that cannot scrape got %d updates", n)
		}
	})
}

func TestAgentCatchesUp(t *testing.T) {
	withSender(t, func(f *fixture) {
		f.change("node-1", func(a *fakeAgent) { a.err = errors.New("refused") })
		f.deploy("node-1", "shop", "a")
		f.deploy("node-2", "shop", "b")
		f.want("node-2", "b")
		f.change("node-1", func(a *fakeAgent) { a.err = nil })
		time.Sleep(retryAfter + checkEvery)
		f.want("node-1", "a")

		f.change("node-1", func(a *fakeAgent) { a.update = targets.Update{} })
		time.Sleep(targets.ConfirmEvery + checkEvery)
		f.want("node-1", "a")
	})
}

func TestNothingIsSentWhileAWatchFails(t *testing.T) {
	withSender(t, func(f *fixture) {
		f.deploy("node-1", "shop", "a")
		f.cfg.Discovery.SetWatchError(discovery.Pods, errors.New("timeout"))
		before := f.agent("node-1").updates
		f.deploy("node-1", "shop", "b")
		time.Sleep(5 * targets.ConfirmEvery)
		if n := f.agent("node-1").updates - before; n > 0 {
			f.t.Errorf("got %d updates", n)
		}
		f.cfg.Discovery.SetWatchError(discovery.Pods, nil)
		time.Sleep(2 * checkEvery)
		f.want("node-1", "a", "b")
	})
}

func TestTokenGoesOnlyToNodesThatNeedIt(t *testing.T) {
	withSender(t, func(f *fixture) {
		f.deploy("node-1", "shop", "a")
		f.deploy("node-2", "monitoring", "b")
		if first, second := f.agent("node-1").update.Token.Value, f.agent("node-2").update.Token.Value; first != "" || second != "token" {
			f.t.Errorf("got the tokens %q and %q", first, second)
		}
	})
}

func TestReportExplainsUnknownTargets(t *testing.T) {
	withSender(t, func(f *fixture) {
		for _, node := range []string{"dead", "node-1", "node-2", "old", "windows"} {
			f.deploy(node, "shop", "on-"+node)
		}
		f.deploy("node-1", "monitoring", "hidden")
		f.change("node-2", func(a *fakeAgent) { a.err = errors.New("dial node-2: refused") })
		r, err := f.Report(f.t.Context(), Selection{Visible: func(namespace string) bool { return namespace == "shop" }})
		var got []string
		for _, t := range r.Targets {
			got = append(got, t.Pod.Name+" "+t.Status.Health+": "+t.Status.Error)
		}
		want := []string{
			"on-dead down: the pod's node is down: Kubernetes reports it as not ready",
			"on-node-1 up: ",
			"on-node-2 unknown: the agent of the pod's node did not respond",
			"on-old unknown: the agent of the pod's node is too old to scrape; update it",
			"on-windows unknown: the pod's node has no running agent",
		}
		if err != nil || !slices.Equal(got, want) || len(r.Pools) != 1 {
			f.t.Errorf("got %v, %d pools, and\n%s", err, len(r.Pools), strings.Join(got, "\n"))
		}
	})
}

func TestReportNamesTheWatchThatKeepsTargetsBack(t *testing.T) {
	withSender(t, func(f *fixture) {
		f.deploy("node-1", "shop", "a")
		f.cfg.Discovery.SetWatchError(discovery.Pods, errors.New("timeout"))
		f.change("node-1", func(a *fakeAgent) { a.start = time.Now() })
		f.deploy("node-1", "shop", "b")
		r, err := f.Report(f.t.Context(), Selection{Visible: func(string) bool { return true }})
		if err != nil || len(r.Targets) != 2 || !strings.Contains(r.Targets[1].Status.Error, "the watch of pods fails") {
			f.t.Errorf("got %+v and %v", r.Targets, err)
		}
	})
}
