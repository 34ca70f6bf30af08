package discovery

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
)

// guessed describes the guessed targets.
func (f *fixture) guessed() string {
	time.Sleep(time.Second)
	var all []string
	for _, w := range f.Wanted(NoNode) {
		if w.Guessed {
			all = append(all, w.Labels.MatchLabels(true, "job", "namespace", "pod").String())
		}
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func TestTargetsOfRefusedMonitorsAreGuessed(t *testing.T) {
	const (
		class = `"scrapeClass": "default",`
		both  = `{job="web", namespace="shop", pod="a"} {job="web", namespace="shop", pod="b"}`
	)
	external := func(kind monitor.Kind, spec string) func(*monitor.Object, []*monitor.Pod) {
		return func(o *monitor.Object, _ []*monitor.Pod) {
			*o = monitor.Object{Kind: kind, Namespace: "monitoring", Name: "m", Spec: spec}
		}
	}
	for name, tt := range map[string]struct {
		ofSpec, ofEndpoint string
		change             func(*monitor.Object, []*monitor.Pod)
		want               string
	}{
		"a valid monitor":              {},
		"an unsupported specification": {ofSpec: class, want: both},
		"an unsupported endpoint":      {ofEndpoint: `"oauth2": {"tokenUrl": "x"},`, want: both},
		"too many targets":             {ofSpec: `"targetLimit": 1,`, want: both},
		"invalid relabelings":          {ofEndpoint: `"relabelings": [{"action": "none"}],`, want: both},
		"invalid metricRelabelings":    {ofEndpoint: `"metricRelabelings": [{"regex": "(", "targetLabel": "x"}],`, want: both},
		"an invalid scheme":            {ofEndpoint: `"scheme": "ftp",`, want: both},
		"an invalid rule for the job": {
			ofEndpoint: `"relabelings": [{"regex": "(", "targetLabel": "job"}],`, want: `{namespace="shop", pod="a"} {namespace="shop", pod="b"}`,
		},
		"a valid rule beside an invalid one": {ofEndpoint: `"relabelings": [{"action": "none"}, {"action": "drop"}],`},
		"relabelings that are no list":       {ofEndpoint: `"relabelings": 1,`, want: `{namespace="shop"}`},
		"its relabelings drop all":           {ofSpec: class, ofEndpoint: `"relabelings": [{"action": "drop"}],`},
		"a replaced monitor":                 {ofSpec: class, change: func(o *monitor.Object, _ []*monitor.Pod) { o.Replaced = true }},
		"one pod is refused":                 {change: func(_ *monitor.Object, pods []*monitor.Pod) { pods[0].HostNetwork = true }},
		"all pods are refused": {want: `{namespace="shop", pod="a"} {namespace="shop", pod="b"}`, change: func(_ *monitor.Object, pods []*monitor.Pod) {
			pods[0].HostNetwork = true
			pods[1].HostNetwork = true
		}},
		"Rollcall has the metrics of its pods": {ofSpec: class, change: func(_ *monitor.Object, pods []*monitor.Pod) {
			pods[0].Containers[0].Image = "kube-state-metrics"
			pods[1].Containers[0].Image = "node-exporter"
		}},
		"a Probe": {
			change: external(monitor.Probe, `{`+class+`"jobName": "ping", "prober": {"url": "x:1"}, "targets": {"staticConfig": {"static": ["y"]}}}`),
			want:   `{job="ping", namespace="monitoring"}`,
		},
		"an unsupported discovery": {change: external(monitor.ScrapeConfig, `{"dnsSDConfigs": [{"names": ["x"]}]}`), want: "{}"},
	} {
		t.Run(name, func(t *testing.T) {
			withDiscovery(t, func(f *fixture) {
				o := newMonitor("shop", "web", "web", tt.ofSpec, tt.ofEndpoint)
				pods := []*monitor.Pod{newPod("shop", "a", "web", "node-1"), newPod("shop", "b", "web", "node-2"), newPod("shop", "c", "cart", "node-2")}
				if tt.change != nil {
					tt.change(o, pods)
				}
				f.list(pods, []*monitor.Service{newService("shop", "web", "web")}, []*monitor.Object{o})
				if got := f.guessed(); got != tt.want {
					f.t.Errorf("got %s, want %s", got, tt.want)
				}
				before := f.Revision(NoNode)
				f.DeleteMonitor(o)
				if got := f.guessed(); got != "" || (tt.want != "" && f.Revision(NoNode) == before) {
					f.t.Errorf("without the monitor: got %q, or the same revision", got)
				}
			})
		})
	}
}

func TestBrokenListStopsNoOtherKind(t *testing.T) {
	for name, failure := range map[string]error{"it fails": errors.New("conversion failed"), "it hangs": nil} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := start(t)
				want := func(when, state string) {
					t.Helper()
					guessed := f.guessed()
					u := f.Update("node-1")
					if got := fmt.Sprint(f.Err() == nil, f.IsCurrent(), u.Serial, u.List.Unlisted, []string{guessed}); got != state {
						t.Errorf("%s: got %s, want %s", when, got, state)
					}
				}
				f.Await(Probes)
				f.SetWatchError(Probes, failure)
				f.Observe(7)
				f.list([]*monitor.Pod{newPod("shop", "a", "web", "node-1")}, []*monitor.Service{newService("shop", "web", "web")}, nil)
				f.SetMonitor(newMonitor("shop", "web", "web", "", ""))
				want("at first", "false false 0 [] []")
				time.Sleep(patience)
				want("later", "true false 0 [{probe/ false}] [{}]")
				f.want("node-1", "a")
				f.ReplaceMonitors(Probes, nil)
				f.SetWatchError(Probes, nil)
				want("after the list", "true true 7 [] []")

				f.SetWatchError(Probes, errors.New("connection refused"))
				f.SetWatchError(Pods, errors.New("connection refused"))
				time.Sleep(time.Hour)
				f.SetWatchError(Pods, nil)
				want("after an outage", "false false 0 [] []")
				time.Sleep(patience)
				want("if its watch goes on failing", "true false 0 [] []")
			})
		})
	}
}
