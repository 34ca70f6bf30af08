package discovery

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
)

func TestRefusals(t *testing.T) {
	const credentials = `"authorization": {"credentials": {"name": "token", "key": "value"}},`
	const unsupported = `"oauth2": {"tokenUrl": "x"},`
	for name, tt := range map[string]struct {
		ofSpec, ofEndpoint string
		// change may modify the monitor and its two pods.
		change func(*monitor.Object, []*monitor.Pod)
		secret error
		// want is a part of the reason, "undecided", or empty without a refusal.
		want string
	}{
		"a valid monitor":              {},
		"an unsupported specification": {ofSpec: `"attachMetadata": {"node": true},`, want: "attachMetadata.node"},
		"an unsupported endpoint":      {ofEndpoint: unsupported, want: "oauth2"},
		"a Secret is missing":          {ofEndpoint: credentials, want: "no such Secret"},
		"a Secret cannot be read yet":  {ofEndpoint: credentials, secret: ErrTemporary, want: "undecided"},
		"too many targets":             {ofSpec: `"targetLimit": 1,`, want: "targetLimit of 1"},
		"all targets are dropped":      {ofEndpoint: `"relabelings": [{"action": "drop"}],`},
		"a replaced monitor":           {ofEndpoint: unsupported, change: func(o *monitor.Object, _ []*monitor.Pod) { o.Replaced = true }},
		"one pod is refused":           {change: func(_ *monitor.Object, pods []*monitor.Pod) { pods[0].HostNetwork = true }},
		"all pods are refused": {want: "host's network", change: func(_ *monitor.Object, pods []*monitor.Pod) {
			for _, p := range pods {
				p.HostNetwork = true
			}
		}},
		"all pods are skipped": {change: func(_ *monitor.Object, pods []*monitor.Pod) {
			for _, p := range pods {
				p.Containers[0].Image = "kube-state-metrics"
			}
		}},
		"no pod is selected": {change: func(_ *monitor.Object, pods []*monitor.Pod) {
			for _, p := range pods {
				p.Labels = monitor.MapOf(nil)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withDiscovery(t, func(f *fixture) {
				o := newMonitor("shop", "web", "web", tt.ofSpec, tt.ofEndpoint)
				pods := []*monitor.Pod{newPod("shop", "a", "web", "node-1"), newPod("shop", "b", "web", "node-2")}
				if tt.change != nil {
					tt.change(o, pods)
				}
				f.secrets.Store("token", tt.secret)
				f.list(pods, []*monitor.Service{newService("shop", "web", "web")}, []*monitor.Object{o})
				all, ok := f.Refusals()
				var got string
				for _, r := range all {
					got += r.Reason
					if r.Undecided {
						got += "undecided"
					}
				}
				isWanted := strings.Contains(got, tt.want) && (got == "") == (tt.want == "")
				if !ok || !isWanted {
					f.t.Errorf("got %+v and %t, want %q", all, ok, tt.want)
				}
			})
		})
	}
}

func TestRefusalsNeedCurrentObjects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := start(t)
		want := func(when, result string) {
			t.Helper()
			time.Sleep(time.Second)
			all, ok := f.Refusals()
			if got := fmt.Sprint(len(all), ok); got != result {
				t.Errorf("%s: got %s, want %s", when, got, result)
			}
		}
		want("before the lists", "0 false")
		o := newMonitor("shop", "web", "web", `"attachMetadata": {"node": true},`, "")
		f.list(nil, nil, []*monitor.Object{o})
		want("after the lists", "1 true")

		relabelled := *o
		relabelled.Replaced = true
		f.SetMonitor(&relabelled)
		want("after a change of labels", "0 true")

		f.SetWatchError(Services, errors.New("connection refused"))
		want("while a watch fails", "0 false")
	})
}
