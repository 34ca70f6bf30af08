package apiv1

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

// someWorkloads are two, of which one has no samples, of two nodes, of which one is missing.
type someWorkloads struct{ asked WorkloadRequest }

func (s *someWorkloads) Select(_ context.Context, q WorkloadRequest) (*WorkloadResult, error) {
	s.asked = q
	a := &WorkloadResult{Workloads: []Workload{}, Coverage: coverage.Coverage{Expected: 2, Asked: 2, Answered: 1, Missing: []coverage.Missing{{Node: "node-2", Outcome: coverage.Timeout, Err: "late"}}}}
	if q.Namespace == "" || q.Namespace == "shop" {
		a.Guessed, a.Unassigned, a.Rule = 1, 2, "The rule."
		cart := WorkloadPods{Pods: 3, Ended: 4, Guessed: 1, Limits: Amounts{CPU: 2000}, Containers: []WorkloadContainer{
			{
				Name: "app", Image: "cart:2", Requests: Amounts{CPU: 100, Memory: 1 << 20}, Limits: Amounts{Memory: 2 << 20},
				Mean: Used{new(uint64(1)), new(uint64(400))}, P95: Used{new(uint64(0)), new(uint64(500))}, Max: Used{new(uint64(20)), new(uint64(900))},
				Covered: 0.5, Restarts: 8, OOMKills: 7, Recommended: Recommendation{Amounts{10, 2 << 20}, Amounts{Memory: 3 << 20}, 240, 3600, 2 << 20, 0.8, 1},
			},
			{Name: "proxy", Role: state.Sidecar},
		}}
		a.Workloads = []Workload{
			{Namespace: "shop", Kind: "Deployment", Name: "cart", Missing: 1, WorkloadPods: cart},
			{Namespace: "shop", Kind: "DaemonSet", Name: "log", WorkloadPods: WorkloadPods{Pods: 1, Containers: []WorkloadContainer{{Name: "log", P95: Used{CPU: new(uint64(7))}, Covered: 1}}}},
		}
		if q.Workload.Name == "cart" {
			a.Workloads = a.Workloads[:1]
			a.Workloads[0].Revisions = []Revision{{Name: "5d7bc94f68", Current: true, First: t0, Last: t0 + 60, WorkloadPods: cart}}
		}
	}
	if q.Namespace == "nothing" {
		a.Coverage = coverage.Coverage{Expected: 2, Asked: 2, Answered: 2}
	}
	return a, nil
}

func getWorkloads(s *someWorkloads, path, accept string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodGet, path, nil)
	r.Header.Set("Accept", accept)
	w := httptest.NewRecorder()
	New(Config{Resolution: 15 * time.Second, Timeout: 5 * time.Second, Workload: s}, &fake{}).ServeHTTP(w, r)
	return w
}

func TestWorkloads(t *testing.T) {
	var all strings.Builder
	for _, c := range []struct{ path, accept string }{
		{"/api/v1/workload", ""},
		{"/api/v1/workload?format=csv", ""},
		{"/api/v1/workload/shop?q=shop/l", "text/csv"},
		{"/api/v1/workload?sort=cpu&limit=1&format=json&start=1795230000&end=1795230060", "text/csv"},
		{"/api/v1/workload/shop/Deployment/cart", ""},
		{"/api/v1/workload/nothing", ""},
		{"/api/v1/workload/nothing/Job/once", ""},
		{"/api/v1/workload/on-the-missing-node", ""},
		{"/api/v1/workload?partial=deny", "text/csv"},
		{"/api/v1/workload?step=1m", ""},
		{"/api/v1/workload?format=xml", ""},
		{"/api/v1/workload?window=nothing", ""},
	} {
		w := getWorkloads(&someWorkloads{}, c.path, c.accept)
		fmt.Fprintf(&all, "GET %s\nAccept: %s\n%d %s %s\n%s\n", c.path, c.accept, w.Code, w.Header().Get("Content-Type"), w.Header().Get("Cache-Control"), w.Body)
	}
	golden.Compare(t, "workloads.golden", all.String())
}

// Without a time it is a day, and there is time to read it.
func TestWorkloadTime(t *testing.T) {
	for query, want := range map[string]WorkloadRequest{
		"":                                 {From: -86400, Timeout: 30 * time.Second},
		"?window=1h&timeout=2s":            {From: -3600, Timeout: 2 * time.Second},
		"?window=14d":                      {From: -14 * 86400, Timeout: 2 * time.Minute},
		"?window=14d&timeout=2s":           {From: -14 * 86400, Timeout: 2 * time.Second},
		"?end=1795230000":                  {From: 1795230000 - 86400, To: 1795230000, Timeout: 30 * time.Second},
		"?start=1795230000&end=1795230060": {From: 1795230000, To: 1795230060, Timeout: 30 * time.Second},
	} {
		s := &someWorkloads{}
		before := time.Now().Unix()
		getWorkloads(s, "/api/v1/workload"+query, "")
		after := time.Now().Unix() + 1 // a start is rounded up
		if want.To == 0 {
			if s.asked.To < before || s.asked.To > after || s.asked.From < before+want.From || s.asked.From > after+want.From {
				t.Errorf("%q: %+v", query, s.asked)
			}
			want.From, want.To = s.asked.From, s.asked.To
		}
		if s.asked != want {
			t.Errorf("%q: %+v, want %+v", query, s.asked, want)
		}
	}
}

// formulaOwner is a workload whose kind and name a spreadsheet would evaluate.
type formulaOwner struct{}

func (formulaOwner) Select(context.Context, WorkloadRequest) (*WorkloadResult, error) {
	return &WorkloadResult{Workloads: []Workload{{Namespace: "shop", Kind: "@A1", Name: "=1+1", WorkloadPods: WorkloadPods{Containers: []WorkloadContainer{{Name: "app"}}}}}}, nil
}

func TestWorkloadNamesStayText(t *testing.T) {
	w := httptest.NewRecorder()
	New(Config{Resolution: 15 * time.Second, Workload: formulaOwner{}}, &fake{}).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/api/v1/workload?format=csv", nil))
	if want := "\nshop,'@A1,'=1+1,0,"; !strings.Contains(w.Body.String(), want) {
		t.Errorf("got %q, want %q in it", w.Body, want)
	}
}
