package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/e2e/fleet/story"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/testing/memnet"
)

// applicationPort is the port http of a story's applications.
const applicationPort = 8080

// serviceMonitor returns a monitor of the Services with a value of the label app.
func serviceMonitor(namespace, name, selected string) *monitor.Object {
	const spec = `{"selector": {"matchLabels": {"app": %q}}, "endpoints": [{"port": "http", "interval": "%v"}]}`
	return &monitor.Object{Kind: monitor.ServiceMonitor, Namespace: namespace, Name: name, Spec: fmt.Sprintf(spec, selected, story.Resolution)}
}

// monitorOf returns the monitor of an application's workload.
func monitorOf(a *story.Application) *monitor.Object {
	return serviceMonitor(a.Namespace, a.Workload, a.Workload)
}

// serviceOf returns the Service of an application's workload.
func serviceOf(a *story.Application) *monitor.Service {
	selector := map[string]string{"app": a.Workload}
	return &monitor.Service{
		Namespace: a.Namespace, Name: a.Workload, Labels: monitor.MapOf(selector), Selector: selector,
		Ports: []monitor.ServicePort{{Port: monitor.Port{Name: "http", Number: 80}, Target: monitor.Port{Name: "http"}}},
	}
}

func podOf(a *story.Application, node string) *monitor.Pod {
	return &monitor.Pod{
		Namespace: a.Namespace, Name: a.Name, UID: a.UID, KubeletUID: a.UID, Node: node, IP: netip.MustParseAddr(a.IP),
		Phase: "Running", Labels: monitor.MapOf(map[string]string{"app": a.Workload}),
		Containers: []monitor.Container{{Name: a.Container, Ports: []monitor.Port{{Name: "http", Number: applicationPort}}}},
	}
}

// discover returns the discovery of an aggregator with the story's monitors, and the work that stands in for its watches.
func (f *Fleet) discover(env app.Env) (*discovery.Discovery, *serving.Index, func(context.Context)) {
	var services []*monitor.Service
	// The exporter was never installed, so this monitor selects nothing.
	monitors := []*monitor.Object{serviceMonitor("data", "postgres", "postgres-exporter")}
	for _, n := range f.story.Nodes {
		for _, a := range n.Applications() { // The discovery ignores the repetitions.
			services = append(services, serviceOf(a))
			monitors = append(monitors, monitorOf(a))
		}
	}
	d := discovery.New(env.Config.Discovery(""), env.Log)
	d.ReplaceServices(services)
	d.ReplaceMonitors(discovery.ServiceMonitors, monitors)
	d.ReplaceMonitors(discovery.PodMonitors, nil)
	index := serving.NewIndex(d.TargetsOf)
	index.ReplaceServices(nil) // The story has no proxy.
	replacePods := func() {
		pods := f.endpoints()
		d.ReplacePods(pods)
		index.ReplacePods(servingPods(pods, env.Recorder))
	}
	replacePods()
	return d, index, func(ctx context.Context) {
		var running sync.WaitGroup
		defer running.Wait()
		noKeys := func(context.Context, monitor.KeyRef) (string, error) {
			return "", errors.New("the demo has no Secrets")
		}
		running.Go(func() { d.Run(ctx, noKeys) })
		for sleep.UntilTick(ctx, story.Resolution) {
			replacePods()
		}
	}
}

// servingPods returns the recorded states of some pods.
func servingPods(pods []*monitor.Pod, recorder *changelog.Recorder) (all []serving.Pod) {
	for _, p := range pods {
		if _, o, ok := recorder.Current(state.KindPod, p.Namespace, p.Name); ok {
			all = append(all, serving.Pod{Namespace: p.Namespace, Name: p.Name, Object: o, Template: new(serving.Template)})
		}
	}
	return all
}

// endpoints returns the current pods of the story's Services.
func (f *Fleet) endpoints() (all []*monitor.Pod) {
	now := time.Now().Unix()
	for _, n := range f.present() {
		for _, a := range n.role.Applications() {
			if a.From <= now && now < a.To {
				all = append(all, podOf(a, n.name))
			}
		}
	}
	return all
}

// applications serves the metrics of a node's pods in memory. Their addresses are made up, so no connection may
// reach the machine's network.
type applications struct {
	listener  *memnet.Listener
	byAddress map[string]*story.Application
}

func newApplications(n *node) *applications {
	s := &applications{listener: memnet.Listen(netip.AddrPortFrom(n.addr, applicationPort)), byAddress: map[string]*story.Application{}}
	for _, a := range n.role.Applications() {
		s.byAddress[at(netip.MustParseAddr(a.IP), applicationPort)] = a
	}
	return s
}

// dial connects the scraper to a pod.
func (s *applications) dial(ctx context.Context, network, address string) (net.Conn, error) {
	a := s.byAddress[address]
	if a == nil || !a.Listens(time.Now().Unix()) {
		return nil, fmt.Errorf("dial %s %s: %w", network, address, os.NewSyscallError("connect", syscall.ECONNREFUSED))
	}
	return s.listener.Dial(ctx, network, address)
}

// ServeHTTP writes the metrics of the pod whose address is the request's host.
func (s *applications) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	const durationMetadata = `# HELP %[1]s Time from a request until its response.
# TYPE %[1]s histogram
`
	const requestsMetadata = `# HELP %[1]s Requests that were served, by their status.
# TYPE %[1]s counter
`
	a, now := s.byAddress[r.Host], time.Now().Unix()
	if a == nil || !a.Listens(now) {
		panic(http.ErrAbortHandler) // The process has ended since the connection was opened.
	}
	w.Header().Set("Content-Type", "text/plain; version=0.0.4")
	fmt.Fprintf(w, durationMetadata, story.DurationMetric)
	previous := ""
	a.Metrics(now, func(metric string, value float64, pairs ...string) {
		if metric == story.RequestsMetric && previous != metric {
			fmt.Fprintf(w, requestsMetadata, metric)
		}
		previous = metric
		fmt.Fprintf(w, "%s%v %v\n", metric, labels.FromStrings(pairs...), value)
	})
}
