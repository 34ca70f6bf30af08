package simulated

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
)

// A copyingWriter also writes a response to a buffer.
type copyingWriter struct {
	http.ResponseWriter
	mu   *sync.Mutex
	body *bytes.Buffer
}

func (w copyingWriter) Write(b []byte) (int, error) {
	w.mu.Lock()
	w.body.Write(b)
	w.mu.Unlock()
	return w.ResponseWriter.Write(b)
}

func (w copyingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// evaluateRatio evaluates a compared quotient as a rule would, and checks it against a form that nodes do not filter. It returns
// the result, and the responses of a node. namespace is empty for a trusted rule.
func (c *churn) evaluateRatio(n *node, namespace, quotient, comparison string) (result, responses string) {
	c.t.Helper()
	at := time.Now()
	evaluate := func(text string) string {
		r := c.all[0].app.Evaluator().Batch(c.t.Context(), []promql.Query{{Text: text, Time: at, Namespace: namespace}})[0]
		return describeResult(r.Result, r.Err)
	}
	var mu sync.Mutex
	var body bytes.Buffer
	handler := n.handler
	n.answering(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == eval.Path {
			w = copyingWriter{w, &mu, &body}
		}
		handler.ServeHTTP(w, r)
	})
	result = evaluate(quotient + comparison)
	n.answering(nil)
	if want := evaluate("(" + quotient + ") * 1" + comparison); result != want {
		c.t.Errorf("%s%s:\n\t%s\nwithout the filter:\n\t%s", quotient, comparison, result, want)
	}
	mu.Lock()
	defer mu.Unlock()
	return result, body.String()
}

func TestNodesCompareRatios(t *testing.T) {
	t.Parallel()
	const (
		by          = `max by (namespace, pod, container, node) `
		memoryShare = by + `(container_memory_working_set_bytes{container!=""} > 1) / ` + by + `(kube_pod_container_resource_limits{resource="memory"})`
		throttled   = by + `(rate(container_cpu_cfs_throttled_periods_total[3m])) / ` + by + `(rate(container_cpu_cfs_periods_total[3m]))`
	)
	withSources(t, "node-3", func(c *churn) {
		n := c.nodes["node-1"]
		// check compares the pods in the result, and the pods that the node has sent.
		check := func(what, quotient, comparison string, want map[string][2]bool) {
			c.t.Helper()
			result, responses := c.evaluateRatio(n, "", quotient, comparison)
			for pod, wanted := range want {
				got := [2]bool{strings.Contains(result, pod), strings.Contains(responses, pod)}
				if got != wanted {
					c.t.Errorf("%s: %s is in the result and the response: %v, want %v", what, pod, got, wanted)
				}
			}
		}
		passes, omitted, onlySent := [2]bool{true, true}, [2]bool{}, [2]bool{false, true}
		tight := fmt.Sprint(usual.memory)
		c.launch("node-1", ownedBy("tight", "ReplicaSet", "web-1"), tight)
		c.launch("node-1", ownedBy("roomy", "ReplicaSet", "web-1"), "64Gi")
		c.advance(600)
		check("limits", memoryShare, " > 0.95", map[string][2]bool{"tight": passes, "roomy": omitted, "web-node-1": omitted})
		check("throttled", throttled, " > 0.5", map[string][2]bool{"web-node-1": passes})
		check("not throttled", throttled, " > 0.9", map[string][2]bool{"web-node-1": omitted})

		c.advance(880)
		check("a quiet log", memoryShare, " > 0.95", map[string][2]bool{"tight": passes, "roomy": omitted})

		c.edit("shop/roomy", func(p *core.Pod) {
			p.Spec.Containers[0].Resources.Limits[core.ResourceMemory] = resource.MustParse(tight)
		})
		c.wait(time.Millisecond)
		check("a limit that the agent lacks", memoryShare, " > 0.95", map[string][2]bool{"roomy": passes, "web-node-1": onlySent})
		c.wait(time.Minute)
		check("a limit that the agent has", memoryShare, " > 0.95", map[string][2]bool{"roomy": passes, "web-node-1": omitted})

		foreign := ownedBy("foreign", "ReplicaSet", "secret-1")
		foreign.Namespace = "vault"
		c.launch("node-1", foreign, "1")
		c.wait(time.Minute)
		const ofNode = `max by (node) (container_memory_working_set_bytes{container!=""} > 1) / min by (node) (kube_pod_container_resource_limits{resource="memory"})`
		if result, _ := c.evaluateRatio(n, "shop", ofNode, " < 1000"); !strings.Contains(result, "node-1") {
			t.Errorf("the limit of another namespace decides a team's ratio: %s", result)
		}
	})
}
