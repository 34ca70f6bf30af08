package pod

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog/podlogtest"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	t0   = podlogtest.T0
	hour = 3600
)

func sourceOf(f *podlogtest.Fleet) *Source { return &Source{Reader: f.Reader()} }

func TestPod(t *testing.T) {
	f := new(podlogtest.Fleet)
	f.Start(t0, "db-0", "StatefulSet/db", podlogtest.On("")).Change(t0 + 5)
	f.Start(t0+5, "db-0", "StatefulSet/db", podlogtest.Composite, podlogtest.Limit("memory", 64), podlogtest.Label("app", "db")).
		Crashes(t0+100).Change(t0+150, podlogtest.Limit("memory", 128)).Crashes(t0+200).
		Change(t0+300, podlogtest.Terminates(t0+299, "Error", "Failed"), func(o *state.Object) { o.Pod.Reason = "Evicted" }).Change(t0 + 400)
	f.Start(t0+500, "db-0", "StatefulSet/db", podlogtest.On("node-2")).Change(t0 + 600)
	for _, c := range []struct {
		from, to int64
		want     string
	}{
		{0, 4, " Running 0 : running, 0 restarts, limit 0, ends []"},
		{0, 105, "node-1 Running 0 : terminated, 0 restarts, limit 64, ends [100]"},
		{150, 250, "node-1 Running 0 : running, 2 restarts, limit 128, ends [200]"},
		{0, 450, "node-1 Failed 299 Evicted: terminated, 2 restarts, limit 128, ends [100 200 299]"},
		{250, 700, "node-2 Running 600 Deleted: running, 0 restarts, limit 0, ends [299]"},
		{601, 700, ""},
	} {
		p, err := sourceOf(f).Pod(t.Context(), apiv1.PodRequest{Namespace: "shop", Pod: "db-0", Sampled: []string{"node-1"}, From: t0 + c.from, To: t0 + c.to, Timeout: time.Hour})
		got := ""
		if p != nil {
			app, ends := p.Containers[0], []int64{}
			for _, end := range app.Terminations {
				ends = append(ends, end.Finished-t0)
			}
			got = fmt.Sprintf("%s %s %d %s: %s, %d restarts, limit %d, ends %v", p.Node, p.Phase, max(0, p.Ended-t0), p.EndReason, app.State, app.Restarts, app.Limits.Memory, ends)
		}
		if err != nil || got != c.want {
			t.Errorf("%d to %d: got %q, %v; want %q", c.from, c.to, got, err, c.want)
		}
	}

	f.Missing = "node-2"
	p, err := sourceOf(f).Pod(t.Context(), apiv1.PodRequest{Namespace: "shop", Pod: "db-0", From: t0 + 10, To: t0 + 20})
	if err == nil || p.Requests.CPU != 2000 || p.Labels["app"] != "db" || p.Workload.Name != "db" {
		t.Fatalf("with a missing node: got %+v, %v", p, err)
	}
	want := `{"name":"proxy","role":"sidecar","requests":{"cpu":570},"state":"running","restarts":7,"lastTermination":"OOMKilled","lastTerminationTime":1500000291}`
	if got, _ := json.Marshal(p.Containers[2]); string(got) != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestUnwatchedStatesAreDescribed(t *testing.T) {
	err := lacking(&coverage.Coverage{Unwatched: []coverage.Absence{{Node: "a", To: 60, Why: "down"}}})
	if want := "no states of node a from 1970-01-01T00:00:00Z to 1970-01-01T00:01:00Z: down"; err.Error() != want {
		t.Errorf("got %q, want %q", err, want)
	}
}

func TestSelectPods(t *testing.T) {
	f := &podlogtest.Fleet{Since: t0}
	f.Start(t0-hour, "cart", "ReplicaSet/cart-1 Deployment/cart", podlogtest.Label("app", "cart"))
	f.Start(t0, "ended", "ReplicaSet/cart-0 Deployment/cart", podlogtest.Label("app", "cart")).Change(t0 + 200)
	f.Start(t0, "earlier", "", podlogtest.Label("app", "cart")).Change(t0 + 50)
	f.Start(t0, "relabeled", "", podlogtest.Label("app", "old")).Change(t0+50, podlogtest.Label("app", "cart")).Change(t0+200, podlogtest.Label("app", "debug"))
	f.Start(t0, "shard", "", podlogtest.Label("shard", "7"))
	for _, c := range []struct {
		labels, workload string
		from             int64
		want             string
	}{
		{"app=cart", "", 100, "cart ended relabeled"},
		{"app==old", "", 100, ""},
		{"app!=cart", "", 100, "relabeled shard"},
		{"app in (debug, none)", "", 100, "relabeled"},
		{"app,app notin (cart)", "", 100, "relabeled"},
		{"!app", "", 100, "shard"},
		{"shard>6,shard<8", "", 100, "shard"},
		{"shard>7", "", 100, ""},
		{"", "cart", 100, "cart ended"},
		{"app=debug", "cart", 100, ""},
		{"app=cart", "", -hour, "cart"}, // before the watch
	} {
		q := apiv1.PodRequest{PodSelector: apiv1.PodSelector{Labels: c.labels}, From: t0 + c.from, To: t0 + c.from + 600, Timeout: time.Minute}
		if c.workload != "" {
			q.Workload = state.Owner{Kind: "deployment", Name: c.workload}
		}
		pods, _, err := sourceOf(f).SelectPods(t.Context(), q)
		var names []string
		for pod := range pods {
			names = append(names, pod.Name)
		}
		if slices.Sort(names); err != nil || strings.Join(names, " ") != c.want {
			t.Errorf("%+v: got %q, %v", c, names, err)
		}
	}
	_, _, err := sourceOf(f).SelectPods(t.Context(), apiv1.PodRequest{PodSelector: apiv1.PodSelector{Labels: "app in cart"}})
	if e, ok := errors.AsType[*query.Error](err); !ok || e.Code != query.Invalid || !strings.Contains(e.Message, "labelSelector") {
		t.Errorf("an invalid selector: %v", err)
	}
}
