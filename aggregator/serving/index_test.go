package serving

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func deployment(name string) state.Owner { return state.Owner{Kind: state.KindDeployment, Name: name} }

// newPod returns the running pod NAME-1 of a Deployment, given as NAMESPACE/NAME. Its port http is 8080.
func newPod(workload, app string) Pod {
	namespace, name, _ := strings.Cut(workload, "/")
	return Pod{
		Namespace: namespace, Name: name + "-1", Template: &Template{Ports: []Port{{"http", 8080}}},
		Object: &state.Object{Created: 100, Labels: state.Labels{{"app", app}}, Owners: []state.Owner{deployment(name)}, Pod: &state.Pod{Phase: "Running"}},
	}
}

// newService returns a Service, given as NAMESPACE/NAME, whose port http-web is 80 and leads to 8080.
func newService(service, app string) Service {
	namespace, name, _ := strings.Cut(service, "/")
	ports := []ServicePort{{Port{"http-web", 80}, Port{Number: 8080}}}
	return Service{Namespace: namespace, Name: name, Selector: state.Labels{{"app", app}}, Ports: ports}
}

// newRoute returns a route with one rule. It and its Services are given as NAMESPACE/NAME.
func newRoute(resource Resource, route string, services ...string) Route {
	rule := Rule{Match: "Host(`a`)"}
	for _, s := range services {
		namespace, name, _ := strings.Cut(s, "/")
		rule.Destinations = append(rule.Destinations, Destination{Namespace: namespace, Service: name, Port: "80"})
	}
	namespace, name, _ := strings.Cut(route, "/")
	return Route{Resource: resource, Namespace: namespace, Name: name, Gateways: []string{"edge/public"}, Rules: []Rule{rule}}
}

// deploy adds Deployments, each with a Service of its name.
func deploy(x *Index, workloads ...string) {
	for _, w := range workloads {
		x.SetPod(newPod(w, w))
		x.SetService(newService(w, w))
	}
}

// The results of verdict other than a reason.
const attributed, unrelated = "attributed", "unrelated"

// verdict returns how a Deployment relates to a value, and checks that [Index.OwnersOfBackend] agrees.
func verdict(t *testing.T, x *Index, workload string, naming Naming, value string) string {
	t.Helper()
	namespace, name, _ := strings.Cut(workload, "/")
	got := unrelated
	for _, b := range x.Workload(namespace, deployment(name)).Backends {
		if b.Naming != naming || !regexp.MustCompile("^(?:"+b.Pattern+")$").MatchString(value) {
			continue
		}
		got = b.Unattributed
		if got == "" {
			got = attributed
		}
	}
	ref := state.Ref{Kind: state.KindDeployment, Namespace: namespace, Name: name}
	if naming != ByService {
		namespace = ""
	}
	if owners := x.OwnersOfBackend(naming, namespace, value); slices.Contains(owners, ref) != (got == attributed) {
		t.Errorf("%s has the owners %v, but for %s it is: %s", value, owners, workload, got)
	}
	return got
}

func TestNilIndex(t *testing.T) {
	var x *Index
	deploy(x, "shop/web")
	x.ReplacePods(nil)
	x.ReplaceServices([]Service{newService("shop/web", "web")})
	x.ReplaceRoutes(Ingresses, []Route{newRoute(Ingresses, "shop/web", "shop/web")})
	x.ReplaceThresholds(state.KindDeployment, nil)
	owner, ok := x.OwnerOfPod("shop", "web-1")
	results := []any{
		x.Workload("shop", deployment("web")), owner, ok, x.OwnersOfBackend(ByService, "shop", "web"), x.LowestThreshold(), x.Unknown(), x.Unwatched(ByTraefik),
	}
	for i, result := range results {
		if !reflect.ValueOf(result).IsZero() {
			t.Errorf("result %d is %v", i, result)
		}
	}
}

func TestUnknownUntilListed(t *testing.T) {
	x := NewIndex(nil)
	got := []string{x.Unknown()}
	x.ReplacePods(nil)
	got = append(got, x.Unknown())
	x.ReplaceServices(nil)
	got = append(got, x.Unknown())
	if want := []string{"Rollcall has not listed the Pods yet", "Rollcall has not listed the Services yet", ""}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOldestPod(t *testing.T) {
	x := NewIndex(nil)
	for i, change := range []func(*state.Object){
		func(o *state.Object) { o.Pod.Phase = "Failed" },
		func(o *state.Object) { o.Deleting = 9 },
		func(o *state.Object) { o.Pod.Phase = "Pending" },
		func(*state.Object) {},
	} {
		p := newPod("shop/web", "web")
		p.Name = fmt.Sprint(i)
		p.Object.Created = int64(i + 1)
		change(p.Object)
		x.SetPod(p)
	}
	if got := x.Workload("shop", deployment("web")).OldestPod; got != 3 {
		t.Errorf("got %d, want 3", got)
	}
	for pod, want := range map[string]bool{"0": false, "1": false, "2": true, "3": true, "gone": false} {
		if got := x.IsActive("shop", pod); got != want {
			t.Errorf("pod %s is active: %t, want %t", pod, got, want)
		}
	}
}

func TestProbes(t *testing.T) {
	x := NewIndex(func(_, pod string) []*targets.Target {
		if pod != "web-1" {
			return nil
		}
		return []*targets.Target{
			{URL: "http://10.0.0.1:80/stats?format=text", Interval: 20 * time.Second},
			{URL: "http://10.0.0.1:15020/stats/prometheus", Interval: 20 * time.Second},
		}
	})
	old := newPod("shop/web", "web")
	old.Template = &Template{Probes: []Probe{{"/ping", 0.25}, {"/ping", 0.25}}, MergedPath: "/stats"}
	next := newPod("shop/web", "web")
	next.Name = "web-2"
	next.Template = &Template{Probes: []Probe{{"/ping", 0.25}, {"/ready", 1}}}
	x.ReplacePods([]Pod{old, next})
	if got, want := x.Workload("shop", deployment("web")).Probes, []Probe{{"/ping", 0.5}, {"/ready", 1}, {"/stats", 0.1}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// After any changes, an index equals one that has listed the same objects. Without objects, it retains nothing.
func TestChangesEqualLists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		random := rand.New(rand.NewPCG(1, 2))
		names := []string{"shop/web", "shop/admin-api", "shop-admin/api", "shop-admin/web"}
		pick := func() string { return names[random.IntN(len(names))] }
		x := NewIndex(nil)
		pods, services, routes := map[string]Pod{}, map[string]Service{}, map[string]Route{}
		expire := func() {
			time.Sleep(keepIdle)
			x.sweep()
		}
		for step := range 2000 {
			key := pick()
			p, s, r := newPod(key, pick()), newService(key, pick()), newRoute(HTTPRoutes, key, pick(), pick())
			p.Name += fmt.Sprint(random.IntN(2))
			p.Object.Pod.Phase = []string{"Running", "Running", "Failed"}[random.IntN(3)]
			p.Template.Threshold.Share = float64(random.IntN(3)) / 4
			switch random.IntN(6) {
			case 0:
				pods[p.Namespace+p.Name] = p
				x.SetPod(p)
			case 1:
				delete(pods, p.Namespace+p.Name)
				x.DeletePod(p.Namespace, p.Name)
			case 2:
				services[key] = s
				x.SetService(s)
			case 3:
				delete(services, key)
				x.DeleteService(s)
			case 4:
				routes[key] = r
				x.SetRoute(r)
			case 5:
				delete(routes, key)
				x.DeleteRoute(r)
			}
			if step%10 != 0 {
				continue
			}
			expire()
			listed := NewIndex(nil)
			listed.ReplacePods(slices.Collect(maps.Values(pods)))
			listed.ReplaceServices(slices.Collect(maps.Values(services)))
			listed.ReplaceRoutes(HTTPRoutes, slices.Collect(maps.Values(routes)))
			for _, w := range names {
				namespace, name, _ := strings.Cut(w, "/")
				if got, want := x.Workload(namespace, deployment(name)), listed.Workload(namespace, deployment(name)); !reflect.DeepEqual(got, want) {
					t.Fatalf("step %d: %s is\n%+v, want\n%+v", step, w, got, want)
				}
			}
		}
		x.ReplacePods(nil)
		x.ReplaceServices(nil)
		x.ReplaceRoutes(HTTPRoutes, nil)
		expire()
		if len(x.namespaces)+len(x.claims)+len(x.thresholds) > 0 {
			t.Errorf("the index retains %v, %v and %v", x.namespaces, x.claims, x.thresholds)
		}
	})
}

// The cluster has 150,000 pods, and 10,000 Services and HTTPRoutes, in 10 namespaces.
func BenchmarkLargeCluster(b *testing.B) {
	var pods []Pod
	var services []Service
	var routes []Route
	for i := range 10_000 {
		w := fmt.Sprintf("shop-%d/web-%d", i%10, i)
		p := newPod(w, w)
		for j := range 15 {
			p.Name = fmt.Sprintf("web-%d-%d", i, j)
			pods = append(pods, p)
		}
		services = append(services, newService(w, w))
		routes = append(routes, newRoute(HTTPRoutes, w, w))
	}
	heap := func() float64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return float64(stats.HeapAlloc) / (1 << 20)
	}
	before := heap()
	x := NewIndex(nil)
	load := func() {
		x.ReplacePods(pods)
		x.ReplaceServices(services)
		x.ReplaceRoutes(HTTPRoutes, routes)
	}
	load()
	size := heap() - before
	for name, f := range map[string]func(){
		"lists":           load,
		"Workload":        func() { x.Workload("shop-7", deployment("web-7")) },
		"OwnersOfBackend": func() { x.OwnersOfBackend(ByTraefik, "", "shop-7-web-7-http-80@kubernetesgateway") },
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				f()
			}
			b.ReportMetric(size, "MiB")
		})
	}
}
