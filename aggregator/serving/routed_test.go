package serving

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestRoutedSince(t *testing.T) {
	startFromZero := func(x *Index, conditions ...state.Condition) {
		x.DeletePod("shop", "web-1")
		time.Sleep(time.Hour)
		p := newPod("shop/web", "shop/web")
		p.Object.Created = time.Now().Unix()
		p.Object.Pod.Conditions = conditions
		x.SetPod(p)
		time.Sleep(100 * time.Second)
	}
	for name, test := range map[string]struct {
		change func(*Index)
		// want is in seconds from now. It is nil if the time must lie long ago.
		want *int64
	}{
		"a rolling update": {func(x *Index) {
			p := newPod("shop/web", "shop/web")
			p.Name = "web-2"
			p.Object.Created = time.Now().Unix()
			x.SetPod(p)
			x.DeletePod("shop", "web-1")
		}, nil},
		"the same route again": {func(x *Index) {
			x.SetRoute(newRoute(IngressRoutes, "shop/site", "shop/web"))
			x.SetRoute(newRoute(IngressRoutes, "shop/site", "shop/web"))
		}, nil},
		"a canary has ended": {func(x *Index) {
			x.SetPod(newPod("shop/canary", "shop/web"))
			x.DeletePod("shop", "canary-1")
		}, new(int64(0))},
		"a Service is switched": {func(x *Index) { x.SetService(newService("shop/green", "shop/web")) }, new(int64(0))},
		"a route is switched": {func(x *Index) {
			x.SetRoute(newRoute(IngressRoutes, "shop/site", "shop/green"))
			x.SetRoute(newRoute(IngressRoutes, "shop/site", "shop/web"))
		}, new(int64(0))},
		"a start from zero": {func(x *Index) { startFromZero(x) }, new(int64(startPatience - 100))},
		"a start that has ended": {func(x *Index) {
			startFromZero(x, state.Condition{Type: "Ready", Status: "True", Since: time.Now().Add(time.Hour).Unix() + 90})
		}, new(int64(-10))},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				x := NewIndex(nil)
				deploy(x, "shop/web", "shop/green")
				test.change(x)
				got := x.RoutedSince("shop", deployment("web")) - time.Now().Unix()
				if test.want == nil && got > -3600 {
					t.Errorf("got %d s from now, want long ago", got)
				}
				if test.want != nil && got != *test.want {
					t.Errorf("got %d s from now, want %d", got, *test.want)
				}
			})
		})
	}
}
