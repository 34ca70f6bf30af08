package agents

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/copies"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

func TestOrderAndReport(t *testing.T) {
	f := newFleet(t)
	s := f.serve(f.agentTLS(node), func(w http.ResponseWriter, r *http.Request) {
		var o copies.Orders
		if r.URL.Path != copies.Path || r.Method == http.MethodPost && json.NewDecoder(r.Body).Decode(&o) != nil {
			t.Errorf("invalid request: %s %s", r.Method, r.URL)
		}
		_ = json.NewEncoder(w).Encode(copies.Report{Budget: int64(len(o.Drop))})
	})
	f.put(node, s.Listener.Addr(), roster.Alive)
	c := f.client(Config{})
	if r, err := c.Order(t.Context(), node, copies.Orders{Drop: make([]string, 10_000)}); err != nil || r.Budget != 10_000 {
		t.Errorf("Order returned %+v, %v", r, err)
	}
	if r, err := c.Report(t.Context(), node); err != nil || r.Budget != 0 || f.dials.Load() != 1 {
		t.Errorf("Report returned %+v, %v, after %d connections", r, err, f.dials.Load())
	}
}

func TestInvalidReport(t *testing.T) {
	for want, h := range map[coverage.Outcome]http.HandlerFunc{
		coverage.VersionSkew: http.NotFound,
		coverage.Truncated:   func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(`{"ring":`)) },
		coverage.OverBudget:  func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(strings.Repeat(" ", maxReport+1))) },
	} {
		f := newFleet(t)
		f.put(node, f.serve(f.agentTLS(node), h).Listener.Addr(), roster.Alive)
		if _, err := f.client(Config{}).Report(t.Context(), node); Outcome(err) != want {
			t.Errorf("got %v, want the outcome %v", err, want)
		}
	}
}

// Each element of a list becomes a struct, so a short report can need much memory.
func TestReportWithTooManyCopies(t *testing.T) {
	for _, n := range []int{copies.MaxCopies, copies.MaxCopies + 1, maxReport / 4} {
		f := newFleet(t)
		f.put(node, f.serve(f.agentTLS(node), func(w http.ResponseWriter, _ *http.Request) {
			_, _ = w.Write([]byte(`{"budget":1,"copies":[{"node":"a"}` + strings.Repeat(",{}", n-1) + "]}"))
		}).Listener.Addr(), roster.Alive)
		r, err := f.client(Config{}).Report(t.Context(), node)
		if n > copies.MaxCopies && Outcome(err) != coverage.OverBudget || n == copies.MaxCopies && (len(r.Copies) != n || r.Copies[0].Node != "a" || r.Budget != 1) {
			t.Errorf("a report with %d copies yields %d, and the error %v", n, len(r.Copies), err)
		}
	}
}
