package serving

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestServiceSelectsWorkload(t *testing.T) {
	const shared = "Service web also selects the pods of Deployment other"
	addOther := func(x *Index, change func(*Pod)) {
		p := newPod("shop/other", "shop/web")
		change(&p)
		x.SetPod(p)
	}
	unchanged := func(*Pod) {}
	asJob := func(p *Pod) { p.Object.Owners[0].Kind = state.KindJob }
	withoutPorts := func(p *Pod) { p.Template.Ports = nil }
	for name, c := range map[string]struct {
		change func(*Index)
		want   string
	}{
		"alone":                {func(*Index) {}, attributed},
		"another selector":     {func(x *Index) { x.SetService(newService("shop/web", "other")) }, unrelated},
		"another namespace":    {func(x *Index) { x.SetPod(newPod("bank/other", "shop/web")) }, attributed},
		"a canary":             {func(x *Index) { addOther(x, unchanged) }, shared},
		"an undeclared port":   {func(x *Index) { addOther(x, withoutPorts) }, shared},
		"a finished pod":       {func(x *Index) { addOther(x, func(p *Pod) { p.Object.Pod.Phase = "Succeeded" }) }, attributed},
		"a running Job":        {func(x *Index) { addOther(x, func(p *Pod) { asJob(p); withoutPorts(p) }) }, attributed},
		"a Job with that port": {func(x *Index) { addOther(x, asJob) }, "Service web also selects the pods of Job other"},
		"no pods":              {func(x *Index) { x.DeletePod("shop", "web-1") }, attributed},
		"a worker without the named port": {func(x *Index) {
			s := newService("shop/web", "shop/web")
			s.Ports[0].Target = Port{Name: "http"}
			x.SetService(s)
			addOther(x, withoutPorts)
		}, attributed},
		"a selector that matches in part": {func(x *Index) {
			s := newService("shop/web", "shop/web")
			s.Selector = append(s.Selector, [2]string{"tier", "front"})
			x.SetService(s)
		}, unrelated},
		"a canary at zero replicas": {func(x *Index) {
			addOther(x, unchanged)
			x.DeletePod("shop", "other-1")
		}, attributed},
		"a successor": {func(x *Index) {
			x.DeletePod("shop", "web-1")
			addOther(x, unchanged)
		}, unrelated},
		"no pods, and a new list of Services": {func(x *Index) {
			x.ReplacePods(nil)
			x.ReplaceServices([]Service{newService("shop/web", "shop/web")})
		}, attributed},
		"no pods for too long": {func(x *Index) {
			x.DeletePod("shop", "web-1")
			time.Sleep(keepIdle)
			deploy(x, "bank/web")
		}, unrelated},
		"new labels after a Recreate rollout": {func(x *Index) {
			x.DeletePod("shop", "web-1")
			x.SetPod(newPod("shop/web", "other"))
		}, unrelated},
		"a corrected owner": {func(x *Index) {
			x.CorrectPod("shop", "web-1", newPod("shop/other", "shop/web").Object)
			x.DeletePod("shop", "web-1")
		}, unrelated},
		"many workloads": {func(x *Index) {
			for i := range maxMembers {
				x.SetPod(newPod(fmt.Sprint("shop/w", i), "shop/web"))
			}
		}, "Service web also selects the pods of more than 31 workloads"},
		"a workload with too many Services": {func(x *Index) {
			p := newPod("shop/other", "shop/web")
			p.Object.Labels = nil
			for i := range maxMemberships {
				s := newService(fmt.Sprint("shop/s", i), "")
				s.Selector = state.Labels{{fmt.Sprintf("a%03d", i), ""}}
				x.SetService(s)
				p.Object.Labels = append(p.Object.Labels, s.Selector[0])
			}
			p.Object.Labels = append(p.Object.Labels, [2]string{"app", "shop/web"})
			x.SetPod(p)
		}, "Service web also selects the pods of a workload with more than 128 Services"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				x := NewIndex(nil)
				deploy(x, "shop/web")
				c.change(x)
				if got := verdict(t, x, "shop/web", ByService, "web"); got != c.want {
					t.Errorf("got %q, want %q", got, c.want)
				}
			})
		})
	}
}

func TestPortsHaveTheirOwnWorkloads(t *testing.T) {
	x := NewIndex(nil)
	s := newService("shop/web", "web")
	s.Ports = []ServicePort{{Port{"http", 80}, Port{Name: "http"}}, {Port{"admin", 81}, Port{Name: "admin"}}}
	admin := newPod("shop/admin", "web")
	admin.Template.Ports = []Port{{"admin", 9000}}
	x.SetService(s)
	x.ReplacePods([]Pod{newPod("shop/web", "web"), admin})
	for value, want := range map[string]string{"shop.web.80": attributed, "shop.web.81": unrelated} {
		if got := verdict(t, x, "shop/web", ByKong, value); got != want {
			t.Errorf("%s: got %q, want %q", value, got, want)
		}
	}
}
