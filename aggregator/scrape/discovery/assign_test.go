package discovery

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/assignment"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
)

func (f *fixture) setNodes(nodes ...assignment.Node) {
	f.SetFleet(Fleet{Fleet: assignment.NewFleet(nodes)})
}

// wantTargets checks the pools and the URLs in the list of a node.
func (f *fixture) wantTargets(node string, want ...string) {
	f.t.Helper()
	time.Sleep(time.Second)
	var got []string
	for _, t := range f.Update(node).List.Targets {
		got = append(got, t.Pool+" "+t.URL)
	}
	if !slices.Equal(got, want) {
		f.t.Errorf("%s scrapes %q, want %q", node, got, want)
	}
}

func TestAPIServerIsScrapedOnceThroughItsService(t *testing.T) {
	withDiscovery(t, func(f *fixture) {
		slice := func(name, address string) *monitor.Slice {
			return &monitor.Slice{
				Namespace: "default", Name: name, Service: "kubernetes",
				Ports: []monitor.ServicePort{{Port: monitor.Port{Name: "http", Number: 443}}}, Endpoints: []monitor.Endpoint{{Address: address}},
			}
		}
		service := newService("default", "kubernetes", "")
		service.Selector = nil
		f.SetService(service)
		f.ReplaceSlices([]*monitor.Slice{slice("kubernetes", "192.0.2.1"), slice("of-a-tenant", "192.0.2.2")})
		f.wantReason("builtin/apiserver", "192.0.2.1: no agent can scrape it")
		f.setNodes(assignment.Node{Name: "node-1", Scrapes: true})
		f.wantTargets("node-1", "builtin/apiserver https://192.0.2.1:443/metrics")

		f.SetSlice(slice("kubernetes", "192.0.2.3"))
		f.SetMonitor(newMonitor("default", "tenant", "kubernetes", "", ""))
		f.SetMonitor(newMonitor("monitoring", "m", "kubernetes", "", `"scheme": "https",`))
		f.wantTargets("node-1", "serviceMonitor/monitoring/m/0 https://192.0.2.3:443/metrics")

		server := newPod("kube-system", "server", "", "node-2")
		server.Labels = monitor.MapOf(map[string]string{"component": "kube-apiserver"})
		f.SetPod(server)
		f.wantTargets("node-1")
		f.DeletePod("kube-system", "server")
		f.wantTargets("node-1", "serviceMonitor/monitoring/m/0 https://192.0.2.3:443/metrics")
		f.DeleteSlice(slice("kubernetes", ""))
		f.wantTargets("node-1")
	})
}

func TestPodWithoutAnAgentIsAssigned(t *testing.T) {
	withDiscovery(t, func(f *fixture) {
		const zone = `"relabelings": [{"sourceLabels": ["__meta_kubernetes_endpointslice_endpoint_zone"], "targetLabel": "zone"}],`
		f.SetMonitor(newMonitor("shop", "m", "web", "", zone))
		f.SetService(newService("shop", "web", "web"))
		f.SetPod(newPod("shop", "a", "web", "windows"))
		f.want("windows", "a")

		windows := assignment.Node{Name: "windows", Zone: "north", Agentless: true}
		f.setNodes(windows, assignment.Node{Name: "node-1", Scrapes: true})
		f.want("windows")
		f.want("node-1", "a")
		if got := f.Update("node-1").List.Targets[0]; !got.Remote || !got.Confined || got.Labels.Get("zone") != "north" {
			t.Errorf("got %+v", got)
		}

		f.SetWatchError(Pods, errors.New("down"))
		f.setNodes(windows, assignment.Node{Name: "node-2", Scrapes: true})
		f.want("node-1", "a")
		f.SetWatchError(Pods, nil)
		f.want("node-2", "a")

		f.setNodes(assignment.Node{Name: "windows", Scrapes: true})
		f.want("node-2")
		f.want("windows", "a")
	})
}

// The history would otherwise record that no agent could scrape the target, although one does.
func TestNotSettledUntilTheAgentsAreFound(t *testing.T) {
	withDiscovery(t, func(f *fixture) {
		windows := assignment.Node{Name: "windows", Agentless: true}
		f.SetFleet(Fleet{Fleet: assignment.NewFleet([]assignment.Node{windows}), Searching: true})
		f.SetMonitor(newMonitor("shop", "m", "web", "", ""))
		f.SetService(newService("shop", "web", "web"))
		f.SetPod(newPod("shop", "a", "web", "windows"))
		time.Sleep(time.Second)
		if f.Settled() {
			t.Error("settled during the search")
		}
		f.setNodes(windows, assignment.Node{Name: "node-1", Scrapes: true})
		f.want("node-1", "a")
		if !f.Settled() {
			t.Error("not settled after the search")
		}
	})
}

func TestResourceThatIsNotGrantedBlocksNoOther(t *testing.T) {
	withDiscovery(t, func(f *fixture) {
		f.SetWatchError(Probes, ErrNotGranted)
		r := f.Report(everything)
		if f.Err() != nil || len(r.Problems) > 0 || !strings.Contains(fmt.Sprint(r.Notes), "may not list probes") {
			t.Errorf("got %v, %q and %q", f.Err(), r.Problems, r.Notes)
		}
	})
}

func TestServiceOfTheControlPlaneReplacesItsBuiltinTarget(t *testing.T) {
	withDiscovery(t, func(f *fixture) {
		f.setNodes(assignment.Node{Name: "node-1", Scrapes: true})
		etcd := newPod("kube-system", "etcd", "", "node-2")
		etcd.Labels = monitor.MapOf(map[string]string{"component": "etcd"})
		f.SetPod(etcd)
		f.want("node-2", "etcd")
		before := f.Revision("node-2")

		service := newService("kube-system", "etcd", "")
		service.Selector = nil
		f.SetService(service)
		f.SetSlice(&monitor.Slice{
			Namespace: "kube-system", Name: "etcd", Service: "etcd",
			Ports: []monitor.ServicePort{{Port: monitor.Port{Name: "http", Number: 2381}}}, Endpoints: []monitor.Endpoint{{Address: "10.0.0.1"}},
		})
		f.SetMonitor(newMonitor("monitoring", "m", "etcd", "", ""))
		f.wantTargets("node-1", "serviceMonitor/monitoring/m/0 http://10.0.0.1:2381/metrics")
		f.want("node-2")
		if f.Revision("node-2") == before {
			t.Error("the list has changed, but not its revision")
		}
	})
}
