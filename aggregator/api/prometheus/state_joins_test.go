package prometheus

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
)

// stateJoin returns nested joins of filtered series about pods. Each operand has at most one series per pod.
func (g queryGenerator) stateJoin(depth int) string {
	if depth == 0 {
		selector := g.oneOf(
			`kube_pod_status_phase{phase="Running"}`, `kube_pod_status_phase{phase="Succeeded"}`, `kube_pod_info{node="node-1"}`,
			`kube_pod_owner{namespace="batch"}`, `max by (namespace, pod) (kube_pod_container_resource_requests)`,
		)
		return selector + g.oneOf(" == 1", " == 0", " > 0", " >= 0")
	}
	operator := g.oneOf("and on (namespace)", "and on (node)", "and on (pod)", "unless on (pod)", "unless", "or on (pod)", "+ on (namespace, pod)", ">= on (pod)")
	return fmt.Sprintf("(%s) %s (%s)", g.stateJoin(depth-1), operator, g.stateJoin(g.IntN(depth)))
}

func TestNarrowingStatesKeepsResults(t *testing.T) { still(t, testNarrowingStatesKeepsResults) }

func testNarrowingStatesKeepsResults(t *testing.T) {
	f := rolledOut(t)
	narrowing, plain := handlerOf(f), handlerOf(f, func(c *promql.Config) { c.NoPushdown = true })
	const seeds = 500
	withValues := 0
	for seed := range uint64(seeds) {
		g := queryGenerator{rand.New(rand.NewPCG(seed, 2))}
		text, at := g.stateJoin(1+g.IntN(3)), fmt.Sprint(time.Now().Unix()-g.Int64N(1400))
		samples := func(h http.Handler) (all []string) {
			for _, s := range dataOf[struct{ Result []any }](t, get(h, "/api/v1/query", "query", text, "time", at)).Result {
				all = append(all, fmt.Sprint(s))
			}
			slices.Sort(all)
			return all
		}
		got, want := samples(narrowing), samples(plain)
		if !slices.Equal(got, want) {
			t.Errorf("seed %d: %s: got %v, want %v", seed, text, got, want)
		}
		withValues += min(1, len(want))
	}
	if withValues < seeds/4 {
		t.Errorf("only %d queries had values", withValues)
	}
}
