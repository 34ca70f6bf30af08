package holder

import (
	"bytes"
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// started returns an update in which a pod has just started on a node. Its watch began age seconds ago.
func started(node, pod string, age int64, partial bool) state.Update {
	now := time.Now().Unix()
	return state.Update{Partial: partial, Log: state.Log{
		Watched: period.Set{{From: now - age, To: now + 1}},
		Histories: []state.History{{
			Ref:      state.Ref{Kind: state.KindPod, Namespace: "shop", Name: pod},
			Versions: []state.Version{{Serial: 1, At: now, Object: &state.Object{Pod: &state.Pod{Node: node, Spec: &state.PodSpec{}}}}},
		}},
	}}
}

func (a *agent) update(u state.Update, want int) {
	a.f.t.Helper()
	body, err := json.Marshal(u)
	a.f.must(err)
	if status, content := a.request(a.f.aggregator, http.MethodPost, states.UpdatePath, "", body); status != want {
		a.f.t.Fatalf("update: status %d, want %d: %s", status, want, content)
	}
}

// queryLog requests the pods in the log of a node.
func (a *agent) queryLog(node string, tail state.Update) (int, []byte) {
	f := state.Filter{Period: period.Period{To: time.Now().Unix() + 1}, Kinds: []state.Kind{state.KindPod}}
	body, err := json.Marshal(states.Request{Query: states.Query{Filter: f, Whole: true}, Tail: tail})
	a.f.must(err)
	return a.request(a.f.aggregator, http.MethodPost, states.QueryPath+"?node="+node, "", body)
}

func (a *agent) expectPods(node string, tail state.Update, pods ...string) {
	a.f.t.Helper()
	status, content := a.queryLog(node, tail)
	ok := status == http.StatusOK && bytes.Count(content, []byte(`"kind":"Pod"`)) == len(pods)
	for _, pod := range pods {
		ok = ok && bytes.Contains(content, []byte(`"name":"`+pod+`"`))
	}
	if !ok {
		a.f.t.Fatalf("log of %s on %s: status %d, %q; want the pods %v", node, a.name, status, content, pods)
	}
}

func TestRoutesOfChanges(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		a := f.start("a")
		a.update(started("a", "cart", 0, true), http.StatusConflict)
		a.update(started("a", "cart", 0, false), http.StatusNoContent)
		time.Sleep(time.Minute)
		a.expectPods("a", started("a", "job", 60, true), "cart", "job")
		if status, _ := a.queryLog("a", started("a", "job", 59, true)); status != http.StatusConflict {
			t.Errorf("a tail after a gap: status %d", status)
		}
		if _, content := a.queryLog("b", started("b", "job", 0, true)); !bytes.Contains(content, []byte("no copy")) {
			t.Errorf("a node without a copy: %q", content)
		}

		const watched = `"watched":[{"from":1,"to":2}],`
		for body, cause := range map[string]string{
			"x":                               "invalid character",
			`{"watched":[{"from":2,"to":1}]}`: "not sorted",
			`{` + watched + `"events":[{"node":"b"}]}`:                                  "does not belong",
			`{` + watched + `"histories":[{"kind":"Pod"}]}`:                             "empty",
			`{` + watched + `"histories":[{"kind":"Node","name":"b","versions":[{}]}]}`: "does not belong",
			`{` + watched + `"histories":[{"kind":"Job","name":"a","versions":[{}]}]}`:  "does not belong",
		} {
			for path, body := range map[string]string{states.UpdatePath: body, states.QueryPath: `{"tail":` + body + `}`} {
				if status, content := a.request(f.aggregator, http.MethodPost, path, "", []byte(body)); status != 400 || !strings.Contains(string(content), cause) {
					t.Errorf("%s %s: status %d, %s", path, body, status, content)
				}
			}
		}
		a.update(started("b", "other", 0, false), http.StatusBadRequest)
		a.update(state.Update{}, http.StatusBadRequest)
		for _, path := range []string{states.UpdatePath, states.QueryPath} {
			if status, _ := a.request(f.identity(identity.Agent, "a"), http.MethodPost, path, "", []byte("{}")); status != http.StatusForbidden {
				t.Errorf("%s by an agent: status %d", path, status)
			}
		}
		a.expectPods("a", state.Update{}, "cart")
	})
}

func TestChangesAreCopied(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		a, b, c := f.start("a").fill(time.Minute, 0), f.start("b"), f.start("c")
		a.update(started("a", "first", 600, false), http.StatusNoContent)
		b.mustHold("a", "a")
		b.expectPods("a", state.Update{}, "first")

		a.update(started("a", "second", 0, true), http.StatusNoContent) // in the same second
		a.live(slot)
		b.expectPods("a", started("a", "tail", 15, true), "first", "second", "tail")
		b.expect("a", a.periods(), true)

		a.update(started("a", "last", 15, true), http.StatusNoContent)
		a.Finish(t.Context())
		a.update(started("a", "late", 0, true), http.StatusServiceUnavailable)
		a.stop()
		synctest.Wait()
		c.mustHold("a", "b")
		c.expectPods("a", state.Update{}, "first", "second", "last")

		time.Sleep(time.Minute)
		empty := f.start("a")
		empty.update(started("a", "new", 0, false), http.StatusNoContent)
		empty.mustHold("a", "c")
		empty.expectPods("a", state.Update{}, "first", "second", "last", "new")
	})
}

func TestChangesAreHandedOver(t *testing.T) {
	simulate(t, func(t *testing.T, f *fleet) {
		old := f.start("a").fill(time.Minute, 0)
		old.update(started("a", "cart", 600, false), http.StatusNoContent)
		next := f.start("a")
		f.must(next.Inherit(t.Context(), old.address))
		old.stop()
		next.update(started("a", "job", 0, true), http.StatusNoContent)
		next.expectPods("a", state.Update{}, "cart", "job")
		if r := next.Report(); len(r.Copies) > 0 || len(r.Ring.Periods) > 0 || len(next.own.Blocks("a", "samples")) > 0 {
			t.Errorf("the log has changed the report or has samples: %+v", r)
		}
	})
}
