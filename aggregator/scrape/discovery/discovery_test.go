package discovery

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// A fixture is a running discovery with the Secrets that it may read.
type fixture struct {
	*Discovery
	t       *testing.T
	secrets sync.Map // a value or an error, by name
}

func start(t *testing.T) *fixture {
	cfg := Config{Config: monitor.Config{Interval: time.Minute, Trusted: []string{"monitoring"}}, Annotations: true, ControlPlane: true}
	f := &fixture{Discovery: New(cfg, slog.New(slog.DiscardHandler)), t: t}
	var running sync.WaitGroup
	running.Go(func() { f.Run(t.Context(), f.read) })
	t.Cleanup(running.Wait)
	return f
}

// withDiscovery runs a test with a discovery that has listed nothing.
func withDiscovery(t *testing.T, test func(f *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := start(t)
		f.list(nil, nil, nil)
		test(f)
	})
}

func (f *fixture) read(_ context.Context, ref monitor.KeyRef) (string, error) {
	found, _ := f.secrets.Load(ref.Name)
	switch found := found.(type) {
	case string:
		return found, nil
	case error:
		return "", found
	}
	return "", errors.New("no such Secret")
}

func (f *fixture) list(pods []*monitor.Pod, services []*monitor.Service, monitors []*monitor.Object) {
	f.ReplaceMonitors(PodMonitors, nil)
	f.ReplaceMonitors(ServiceMonitors, monitors)
	f.ReplacePods(pods)
	f.ReplaceServices(services)
	time.Sleep(time.Second)
}

func newPod(namespace, name, app, node string) *monitor.Pod {
	return &monitor.Pod{
		Namespace: namespace, Name: name, UID: name, Node: node, IP: netip.MustParseAddr("10.0.0.1"), Labels: monitor.MapOf(map[string]string{"app": app}),
		Containers: []monitor.Container{{Name: "app", Ports: []monitor.Port{{Name: "http", Number: 80}}}},
	}
}

func newService(namespace, name, app string) *monitor.Service {
	return &monitor.Service{
		Namespace: namespace, Name: name, Labels: monitor.MapOf(map[string]string{"name": name}), Selector: map[string]string{"app": app},
		Ports: []monitor.ServicePort{{Port: monitor.Port{Name: "http", Number: 80}, Target: monitor.Port{Number: 80}}},
	}
}

// newMonitor returns a monitor of the Services with a name, in any namespace that it may select. The texts are further fields.
func newMonitor(namespace, name, service, ofSpec, ofEndpoint string) *monitor.Object {
	const spec = `{"namespaceSelector": {"any": true}, "selector": {"matchLabels": {"name": %q}}, %s "endpoints": [{%s "port": "http"}]}`
	return &monitor.Object{Kind: monitor.ServiceMonitor, Namespace: namespace, Name: name, Created: time.Now(), Spec: fmt.Sprintf(spec, service, ofSpec, ofEndpoint)}
}

// want checks the pods that a node scrapes.
func (f *fixture) want(node string, pods ...string) {
	f.t.Helper()
	time.Sleep(time.Second)
	var got []string
	for _, t := range f.Update(node).List.Targets {
		got = append(got, t.Pod.Name)
	}
	if !slices.Equal(got, pods) {
		f.t.Errorf("%s scrapes %v, want %v", node, got, pods)
	}
}

func everything(string) bool { return true }

// wantReason checks a part of the reasons of a pool.
func (f *fixture) wantReason(pool, want string) {
	f.t.Helper()
	time.Sleep(time.Second)
	pools := f.Report(everything).Pools
	i := slices.IndexFunc(pools, func(p *Pool) bool { return p.Name == pool })
	if i < 0 {
		f.t.Fatalf("no pool %s", pool)
	}
	if got := strings.Join(pools[i].Reasons, "; "); !strings.Contains(got, want) || want == "" && got != "" {
		f.t.Errorf("%s: got %q, want %q", pool, got, want)
	}
}

func TestMonitorIsExplainedAtEachStep(t *testing.T) {
	withDiscovery(t, func(f *fixture) {
		const pool = "serviceMonitor/shop/m/0"
		f.SetMonitor(newMonitor("shop", "m", "web", "", ""))
		f.wantReason(pool, `no Service in shop matches the selector "name=web"`)
		service := newService("shop", "web", "web")
		f.SetService(service)
		f.wantReason(pool, "the Service web selects no pod with an address")
		f.SetPod(newPod("shop", "a", "web", "node-1"))
		f.wantReason(pool, "")
		f.want("node-1", "a")

		renamed := newService("shop", "web", "web")
		renamed.Ports[0].Name = "web"
		f.SetService(renamed)
		f.wantReason(pool, `pod shop/a: the Service web has no port named "http"`)
		f.want("node-1")
		f.wantReason("builtin/kube-scheduler", "a managed control plane has no pods")
	})
}

// After any changes, a discovery has the same lists as one that has only listed the objects.
func TestChangesEqualAList(t *testing.T) {
	for seed := range uint64(20) {
		withDiscovery(t, func(f *fixture) {
			random := rand.New(rand.NewPCG(seed, 0))
			pick := func(all ...string) string { return all[random.IntN(len(all))] }
			pods, services, monitors := map[string]*monitor.Pod{}, map[string]*monitor.Service{}, map[string]*monitor.Object{}
			delivered := map[string]Revision{}
			lists := map[string]string{}
			for range 200 {
				namespace, name := pick("shop", "bank", "monitoring"), pick("a", "b", "c")
				key, deletes := namespace+"/"+name, random.IntN(4) == 0
				switch random.IntN(3) {
				case 0:
					pods[key] = newPod(namespace, name, pick("x", "y"), pick("node-1", "node-2"))
					f.SetPod(pods[key])
					if deletes {
						f.DeletePod(namespace, name)
						delete(pods, key)
					}
				case 1:
					services[key] = newService(namespace, name, pick("x", "y"))
					f.SetService(services[key])
					if deletes {
						f.DeleteService(services[key])
						delete(services, key)
					}
				default:
					monitors[key] = newMonitor(namespace, name, pick("a", "b", "c"), pick("", `"targetLimit": 1,`), pick("", `"honorLabels": true,`))
					monitors[key].Created = time.Time{}
					f.SetMonitor(monitors[key])
					if deletes {
						f.DeleteMonitor(monitors[key])
						delete(monitors, key)
					}
				}
				time.Sleep(time.Duration(random.IntN(3)) * 150 * time.Millisecond)
				synctest.Wait()
				for _, node := range []string{"node-1", "node-2"} {
					list := encode(f.t, f.Update(node).List)
					if list != lists[node] && lists[node] != "" && f.Revision(node) == delivered[node] {
						f.t.Fatalf("seed %d: the list of %s has changed, and its revision has not", seed, node)
					}
					lists[node], delivered[node] = list, f.Revision(node)
				}
			}
			fresh := start(f.t)
			fresh.list(values(pods), values(services), values(monitors))
			for _, node := range []string{"node-1", "node-2"} {
				if got, want := encode(f.t, f.Update(node).List), encode(f.t, fresh.Update(node).List); got != want {
					f.t.Errorf("seed %d, %s:\ngot  %s\nwant %s", seed, node, got, want)
				}
			}
			f.list(nil, nil, nil)
			f.mu.Lock()
			defer f.mu.Unlock()
			if len(f.namespaces)+len(f.nodes)+len(f.counts) > 0 {
				f.t.Errorf("seed %d: %d namespaces, %d nodes and %d pools remain", seed, len(f.namespaces), len(f.nodes), len(f.counts))
			}
		})
	}
}

func values[T monitor.Pod | monitor.Service | monitor.Object](all map[string]*T) []*T {
	return slices.Collect(maps.Values(all))
}

func encode(t *testing.T, l *targets.List) string {
	text, err := json.Marshal(l)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestNoListsBeforeAllAreKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := start(t)
		wantErr := func(want string) {
			t.Helper()
			time.Sleep(time.Second)
			if got := fmt.Sprint(f.Err()); !strings.Contains(got, want) {
				t.Errorf("got %s, want %s", got, want)
			}
		}
		f.ReplacePods(nil)
		f.SetWatchError(Services, errors.New("forbidden"))
		wantErr("the watch of services fails: forbidden")
		f.ReplaceServices(nil)
		wantErr("the watch of services fails")
		f.SetWatchError(Services, nil)
		wantErr("has not listed the servicemonitors")
		f.list(nil, nil, nil)
		wantErr("<nil>")
		f.SetWatchError(Pods, errors.New("timeout"))
		wantErr("the watch of pods fails")
	})
}

func TestAnnotationYieldsToAMonitorThatWorks(t *testing.T) {
	withDiscovery(t, func(f *fixture) {
		p := newPod("shop", "a", "web", "node-1")
		p.Annotations = monitor.MapOf(map[string]string{"prometheus.io/scrape": "true"})
		f.SetPod(p)
		f.SetService(newService("shop", "web", "web"))
		f.SetMonitor(newMonitor("shop", "m", "web", "", `"bearerTokenSecret": {"name": "absent", "key": "k"},`))
		f.wantReason("annotation/kubernetes-pods", "")
		f.SetMonitor(newMonitor("shop", "m", "web", "", ""))
		f.wantReason("annotation/kubernetes-pods", "skipped, because serviceMonitor/shop/m/0 scrapes the same address")
		f.want("node-1", "a")
	})
}

func TestAnnotationDoesNotTakeOverAPodThatIsBeingDeleted(t *testing.T) {
	withDiscovery(t, func(f *fixture) {
		pod := newPod("shop", "a", "web", "node-1")
		pod.Annotations = monitor.MapOf(map[string]string{"prometheus.io/scrape": "true"})
		pod.Leaving = true
		f.SetPod(pod)
		f.SetService(newService("shop", "web", "web"))
		f.want("node-1", "a")
		f.SetMonitor(newMonitor("shop", "m", "web", "", ""))
		f.want("node-1")
	})
}

func TestSecrets(t *testing.T) {
	withDiscovery(t, func(f *fixture) {
		const pool = "serviceMonitor/shop/m/0"
		wantHeader := func(want string) {
			t.Helper()
			time.Sleep(2 * rereadEvery)
			if got := f.Update("node-1").Credentials[pool].Authorization; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		f.SetPod(newPod("shop", "a", "web", "node-1"))
		f.SetService(newService("shop", "web", "web"))
		f.SetMonitor(newMonitor("shop", "m", "web", "", `"bearerTokenSecret": {"name": "token", "key": "k"},`))
		f.wantReason(pool, "no such Secret")
		f.want("node-1")

		f.secrets.Store("token", "first\n")
		wantHeader("Bearer first")
		f.want("node-1", "a")
		if got := f.Update("node-2").Credentials; len(got) > 0 {
			t.Errorf("another node gets %v", got)
		}
		f.secrets.Store("token", ErrTemporary)
		wantHeader("Bearer first")
		f.secrets.Store("token", "second")
		wantHeader("Bearer second")
		f.secrets.Store("token", "")
		wantHeader("")
		f.wantReason(pool, "the key k of token is empty")
		f.secrets.Store("token", errors.New("forbidden"))
		wantHeader("")
		f.wantReason(pool, "forbidden")
	})
}

func TestLimitsOfATenant(t *testing.T) {
	withDiscovery(t, func(f *fixture) {
		for _, namespace := range []string{"bank", "shop"} {
			f.SetService(newService(namespace, "web", "web"))
			f.SetMonitor(newMonitor(namespace, "first", "web", "", ""))
		}
		f.SetPod(newPod("shop", "other", "web", "node-1"))
		for i := range targets.MaxConfinedTargets + 2 {
			f.SetPod(newPod("bank", fmt.Sprintf("p%03d", i), "web", "node-1"))
		}
		f.wantReason("serviceMonitor/bank/first/0", "pod bank/p128 and 1 other: the namespace has more than 128 targets on the scraping node")
		f.wantReason("serviceMonitor/shop/first/0", "")

		for i := range maxMonitors {
			f.SetMonitor(newMonitor("shop", fmt.Sprintf("later%02d", i), "web", "", ""))
		}
		f.wantReason("serviceMonitor/shop/later99", "may have 100 monitors")
		f.wantReason("serviceMonitor/shop/later31/0", "select more than 32 ports of the pod")
		f.wantReason("serviceMonitor/shop/first/0", "")
	})
}

func TestLackingTargets(t *testing.T) {
	withDiscovery(t, func(f *fixture) {
		want := func(when string, lacking bool) {
			t.Helper()
			time.Sleep(time.Second)
			for _, p := range f.Report(everything).Pools {
				if p.Lacking != (lacking && p.Namespace == "shop") {
					t.Errorf("%s: got %+v", when, p)
				}
			}
		}
		const dropsB = `"relabelings": [{"action": "drop", "sourceLabels": ["pod"], "regex": "b"}],`
		f.SetMonitor(newMonitor("shop", "m", "web", "", dropsB))
		want("no Service", true)
		f.SetService(newService("shop", "web", "web"))
		exporter := newPod("shop", "exporter", "web", "node-1")
		exporter.Containers[0].Image = "node-exporter:1"
		f.SetPod(exporter)
		want("only a skipped pod", false)
		f.SetPod(newPod("shop", "b", "web", "node-1"))
		want("all others dropped", true)
		f.SetPod(newPod("shop", "a", "web", "node-1"))
		want("some dropped", false)
		onHost := newPod("shop", "c", "web", "node-1")
		onHost.HostNetwork = true
		f.SetPod(onHost)
		want("one refused", true)
	})
}

func TestSlowPatternsCountTowardsTheLimit(t *testing.T) {
	withDiscovery(t, func(f *fixture) {
		rules := strings.Repeat(`{"action": "drop", "regex": "[^/]"},`, 16)
		for i := range 20 {
			f.SetMonitor(newMonitor("shop", fmt.Sprintf("m%02d", i), "web", "", `"metricRelabelings": [`+strings.TrimSuffix(rules, ",")+`],`))
		}
		f.wantReason("serviceMonitor/shop/m00/0", "no Service")
		f.wantReason("serviceMonitor/shop/m19", "with their compiled patterns")
	})
}

func TestReportOfATenant(t *testing.T) {
	withDiscovery(t, func(f *fixture) {
		for _, namespace := range []string{"bank", "shop"} {
			f.SetPod(newPod(namespace, namespace, "web", "node-1"))
			f.SetService(newService(namespace, "web", "web"))
			f.SetMonitor(newMonitor(namespace, "own", "web", "", ""))
		}
		f.SetMonitor(newMonitor("monitoring", "all", "web", "", ""))
		f.SetMonitor(newMonitor("monitoring", "unrelated", "db", "", ""))
		time.Sleep(time.Second)
		report := f.Report(func(namespace string) bool { return namespace == "shop" })
		got := map[string]int{}
		for _, p := range report.Pools {
			got[p.Name] = p.Targets
		}
		want := map[string]int{
			"annotation/kubernetes-pods": 0, "annotation/kubernetes-service-endpoints": 0, "serviceMonitor/monitoring/all/0": 1, "serviceMonitor/shop/own/0": 1,
		}
		if !reflect.DeepEqual(got, want) || len(report.Targets["node-1"]) != 2 {
			t.Errorf("got %v and %d targets", got, len(report.Targets["node-1"]))
		}
	})
}
