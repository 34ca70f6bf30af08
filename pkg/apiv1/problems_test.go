package apiv1

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// someProblems reports a missing node, and records the last request.
type someProblems struct{ got ProblemRequest }

func (s *someProblems) Select(_ context.Context, q ProblemRequest) (problems.List, coverage.Coverage, error) {
	s.got = q
	missing := []coverage.Missing{{Node: "node-2", Outcome: coverage.Dead}}
	list := problems.Find(&problems.Facts{Missing: missing}, q.Limit)
	list.Unchecked = []problems.Unchecked{{Types: []problems.Type{problems.NodeHot}, Why: "no API server"}}
	return list, coverage.Coverage{Expected: 2, Answered: 1, Missing: missing}, nil
}

func TestProblems(t *testing.T) {
	tests := []struct {
		path, body string
		status     int
		want       ProblemRequest
	}{
		{"problem", `"counts":{"node_missing":1}`, http.StatusOK, ProblemRequest{Limit: defaultLimit, Timeout: time.Second}},
		{"problem/shop/?limit=3&timeout=2s", `"total":1`, http.StatusOK, ProblemRequest{Namespace: "shop", Limit: 3, Timeout: 2 * time.Second}},
		{"problem/shop?pod=cart&limit=3", `"total":1`, http.StatusOK, ProblemRequest{"shop", 3, time.Second, problems.Selection{Pod: "cart"}}},
		{"problem?pod=cart", "needs a namespace", http.StatusBadRequest, ProblemRequest{}},
		{"problem/?partial=deny", `"node-2"`, http.StatusServiceUnavailable, ProblemRequest{Limit: defaultLimit, Timeout: time.Second}},
		{"problem?window=1h", `"reason":"unknown_parameter","parameter":"window"`, http.StatusBadRequest, ProblemRequest{}},
	}
	for _, tt := range tests {
		source, w := new(someProblems), httptest.NewRecorder()
		New(Config{Timeout: time.Second, Problem: source}, nil).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/api/v1/"+tt.path, nil))
		if w.Code != tt.status || !strings.Contains(w.Body.String(), tt.body) || source.got != tt.want {
			t.Errorf("%s: got %d, %s for %+v", tt.path, w.Code, w.Body, source.got)
		}
	}
}
