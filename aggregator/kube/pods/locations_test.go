package pods

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

func TestRuleOut(t *testing.T) {
	inCluster(t, nil, func(f *fixture) {
		want := func(step string, from time.Time, want string) {
			t.Helper()
			f.wait(0)
			nodes := map[string]int64{}
			for _, node := range []string{"deleted", "empty", "finished", "other", "pending", "replaced", "running"} {
				nodes[node] = from.Unix()
			}
			f.RuleOut(nodes, func(namespace string) bool { return namespace == "shop" })
			if got := strings.Join(slices.Sorted(maps.Keys(nodes)), " "); got != want {
				f.Errorf("%s: ruled out %q, want %q", step, got, want)
			}
		}
		f.api.Set(pod("shop/a=1@running"), pod("shop/b=2@deleted"), pod("shop/c=3@finished"), pod("shop/d=4@replaced"),
			inPhase(pod("shop/e=5@pending"), corev1.PodPending), pod("batch/a=6@other"))
		began := time.Now()
		want("before the list", began, "")
		f.start()
		want("since the list", began, "empty other")
		want("from before the list", began.Add(-time.Second), "")

		f.wait(time.Minute)
		f.api.Remove(pod("shop/b"))
		f.api.Remove(pod("batch/a"))
		f.api.Set(inPhase(pod("shop/c=3@finished"), corev1.PodSucceeded), pod("shop/d=7@running"))
		f.wait(time.Minute)
		want("while the pods ran", began, "empty other")
		want("after they left", time.Now(), "deleted empty other replaced")
		f.api.Remove(pod("shop/c"))
		f.api.Remove(pod("shop/e"))
		deleted := time.Now()
		f.wait(time.Minute)
		want("until the finished and the pending pod were deleted", deleted, "deleted empty other replaced")
		want("afterwards", time.Now(), "deleted empty finished other pending replaced")

		f.api.SetDown(true)
		f.api.Cut()
		f.wait(longEnough)
		want("while the API server is down", time.Now(), "")
	})
}

func TestDeparturesAreBounded(t *testing.T) {
	inCluster(t, nil, func(f *fixture) {
		watchStore{f.Store}.Replace(nil)
		began := time.Now().Unix()
		for i := range maxDepartures + 1 {
			f.locations.depart(&Pod{Namespace: fmt.Sprint(i), Node: "n1"})
			if i%1000 == 0 {
				f.wait(time.Minute)
			}
		}
		nodes := map[string]int64{"n1": began, "empty": time.Now().Unix()}
		f.RuleOut(nodes, func(namespace string) bool { return namespace == "0" })
		if _, ok := nodes["empty"]; len(nodes) != 1 || !ok || len(f.locations.departed) > maxDepartures/2 {
			t.Errorf("%d departures rule out %v", len(f.locations.departed), nodes)
		}
	})
}

func TestDeparturesOfTwoWeeks(t *testing.T) {
	inCluster(t, nil, func(f *fixture) {
		watchStore{f.Store}.Replace(nil)
		began := time.Now().Unix()
		f.locations.depart(&Pod{Namespace: "shop", Node: "n1"})
		for range 14 * 24 {
			f.wait(time.Hour)
			f.locations.depart(&Pod{Namespace: "batch", Node: "n2"})
		}
		nodes := map[string]int64{"n1": began, "n2": began}
		f.RuleOut(nodes, func(namespace string) bool { return namespace == "shop" })
		if _, ok := nodes["n2"]; len(nodes) != 1 || !ok {
			t.Errorf("ruled out %v, want n2", nodes)
		}
	})
}
