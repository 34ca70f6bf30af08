package apiv1

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

// someStates has one state for every pod, and selects some pods of the namespace shop.
type someStates struct {
	pod      *PodState
	err      error
	selected []string
	coverage coverage.Coverage
}

func (s *someStates) Pod(context.Context, PodRequest) (*PodState, error) { return s.pod, s.err }

func (s *someStates) SelectPods(context.Context, PodRequest) (map[workload.PodName]bool, coverage.Coverage, error) {
	pods := map[workload.PodName]bool{}
	for _, name := range s.selected {
		pods[workload.PodName{Namespace: "shop", Name: name}] = true
	}
	return pods, s.coverage, nil
}

// crashing has containers without samples on both sides of the container cart.
func crashing() *PodState {
	return &PodState{
		Node: "node-1", Workload: state.Owner{Kind: state.KindDeployment, Name: "cart"}, Labels: map[string]string{"app": "cart"},
		Phase: "Failed", Created: t0, Ended: t0 + 60, EndReason: "Evicted", Limits: Amounts{CPU: 2000}, Containers: []Container{
			{Name: "boot", Role: state.Init, State: "terminated", Reason: "Completed"},
			{Name: "cart", Image: "cart:2", Requests: Amounts{CPU: 1}, Limits: Amounts{Memory: 1}, State: "running", Ready: true},
			{
				Name: "zip", Role: state.Sidecar, State: "waiting", Reason: "CrashLoopBackOff", Restarts: 1, LastTermination: "OOMKilled", LastTerminationTime: t0,
				Terminations: []Termination{{"OOMKilled", 137, t0 - 1, t0}},
			},
		},
	}
}

func TestStates(t *testing.T) {
	known, cart := &someStates{pod: crashing()}, &someStates{selected: []string{"cart"}}
	unwatched := &someStates{selected: cart.selected, coverage: coverage.Coverage{Unwatched: []coverage.Absence{{Node: "node-1", From: t0, To: t0 + 9, Why: "down"}}}}
	var all strings.Builder
	for _, c := range []struct {
		name, path string
		states     PodSource
		status     int
	}{
		{"containers without samples", "/shop/cart?unsampled=true&", known, 200},
		{"one container without samples", "/shop/cart/zip?unsampled=true&", known, 200},
		{"a container without samples or state", "/shop/cart/nobody?unsampled=true&", known, 404},
		{"a pod without samples", "/shop/nobody?unsampled=true&", known, 200},
		{"the sum of a pod without samples", "/shop/nobody?unsampled=true&sum=true&limit=1&", known, 200},
		{"a pod without samples or state", "/shop/nobody?unsampled=true&", &someStates{}, 404},
		{"only containers with samples, as in the releases", "/shop/cart?", known, 200},
		{"only a pod with samples, as in the releases", "/shop/nobody?", known, 404},
		{"an unreadable state", "/shop/cart/cart?partial=deny&", &someStates{err: errors.New("no watch")}, 200},
		{"by label", "?labelSelector=app%3Dcart&sum=true&sort=cpu&", cart, 200},
		{"no match", "/shop?workload=Job/none&", &someStates{}, 200},
		{"no match of one pod", "/shop/cart?workload=Job/none&", &someStates{pod: crashing()}, 200},
		{"unwatched", "?workload=Deployment/cart&sum=true&", unwatched, 200},
		{"unwatched and denied", "?workload=Deployment/cart&partial=deny&", unwatched, 503},
		{"no kind", "?workload=cart&", cart, 400},
		{"an agent", "?labelSelector=app&", nil, 400},
	} {
		w := httptest.NewRecorder()
		New(Config{Resolution: 15 * time.Second, Timeout: time.Second, Pod: c.states}, complete(fleet(t))).
			ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/api/v1/pod"+c.path+span, nil))
		if w.Code != c.status {
			t.Errorf("%s: status %d, want %d", c.name, w.Code, c.status)
		}
		fmt.Fprintf(&all, "# %s\n%s\n", c.name, w.Body)
	}
	golden.Compare(t, "states.golden", all.String())
}
