package agents

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// emptyAgent returns a client of an agent that has stored no log. It responds to a query with groups.
func emptyAgent(t *testing.T, announces roster.Capabilities, groups ...string) *Client {
	f := newFleet(t)
	f.serve(f.agentTLS(node), func(w http.ResponseWriter, r *http.Request) {
		var body struct {
			state.Update
			Tail state.Update
		}
		switch err := json.NewDecoder(r.Body).Decode(&body); {
		case err != nil || !announces.Has(roster.CanRecord):
			t.Errorf("unexpected request for %s: %v", r.URL, err)
		case body.Partial || body.Tail.Partial:
			http.Error(w, "gap", http.StatusConflict)
		case r.URL.Path == states.UpdatePath:
			w.WriteHeader(http.StatusNoContent)
		default:
			out := begin(w, node)
			for _, g := range groups {
				_ = out.Group([]byte(g))
			}
			_ = out.End(false, nil)
		}
	})
	m := f.known[node]
	m.Capabilities = announces
	f.known[node] = m
	return f.client(Config{})
}

func TestSendChanges(t *testing.T) {
	for name, c := range map[string]struct {
		announces roster.Capabilities
		partial   bool
		want      error
	}{
		"stored":         {roster.CanRecord, false, nil},
		"gap":            {roster.CanRecord, true, state.ErrGap},
		"released agent": {0, false, ErrCannotRecord},
	} {
		t.Run(name, func(t *testing.T) {
			if err := emptyAgent(t, c.announces).SendChanges(t.Context(), node, state.Update{Partial: c.partial}); !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v", err, c.want)
			}
		})
	}
}

func TestStates(t *testing.T) {
	const inMemory, stored = `[{"from":50,"to":60}]`, `[{"from":10,"to":60}]`
	for name, c := range map[string]struct {
		announces roster.Capabilities
		groups    []string
		outcome   coverage.Outcome
		watched   period.Set
		records   string
	}{
		"whole tail after a gap": {roster.CanRecord, []string{stored, "a", "b"}, coverage.OK, period.Set{{From: 10, To: 60}}, "ab"},
		"released agent":         {0, nil, coverage.OK, period.Set{{From: 50, To: 60}}, `{"watched":` + inMemory + `}`},
		"empty response":         {roster.CanRecord, nil, coverage.Truncated, nil, ""},
		"no watched periods":     {roster.CanRecord, []string{"a", "b"}, coverage.Truncated, nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			tail := func(whole bool) state.Update {
				return state.Update{Log: state.Log{Watched: period.Set{{From: 50, To: 70}}}, Partial: !whole}
			}
			var records strings.Builder
			q := &states.Query{Filter: state.Filter{Period: period.Period{To: 60}}, Whole: true}
			reply, err := emptyAgent(t, c.announces, c.groups...).States(t.Context(), node, q, tail, nil, func(b []byte) error {
				records.Write(b)
				return nil
			})
			if Outcome(err) != c.outcome || !slices.Equal(reply.Watched, c.watched) || records.String() != c.records || reply.Outdated != (c.announces == 0) {
				t.Errorf("got %+v with the records %q: %v", reply, &records, err)
			}
		})
	}
}
