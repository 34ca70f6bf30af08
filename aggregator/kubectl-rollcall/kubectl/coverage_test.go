package kubectl

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	covered "github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// failing returns the URL of an aggregator with two nodes and a pod on each. node-1 times
// out in requests whose URL contains when. If unnamed is set, coverages have no node names.
func failing(t *testing.T, when string, unnamed bool) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		numbers, covered := []int{1, 2}, `"answered":2,"complete":true,"missing":[]`
		if strings.Contains(r.URL.String(), when) {
			numbers, covered = []int{2}, `"answered":1,"complete":false,"missing":[{"node":"node-1","outcome":"timeout"}]`
			if unnamed {
				covered = `"answered":1,"complete":false,"missing":[],"notListed":{"timeout":1}`
			}
		}
		var items, nodes []string
		for _, n := range numbers {
			node := fmt.Sprint("node-", n)
			item := fmt.Sprintf(`"name":%q`, node)
			if r.URL.Path != "/api/v1/top/nodes" {
				item = fmt.Sprintf(`"namespace":"default","name":"pod-%d"`, n)
			}
			if has(r, "node", node) {
				items, nodes = append(items, `{`+item+`,"cpu":{"last":7,"mean":100,"p95":100,"peak":200}}`), append(nodes, fmt.Sprintf(`{"name":%q}`, node))
			}
		}
		fmt.Fprintf(w, `{"items":[%s],"nodes":[%s],"coverage":{"expected":2,%s}}`, strings.Join(items, ","), strings.Join(nodes, ","), covered)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestCoverageOfAllRequests(t *testing.T) {
	const (
		always  = "/"
		history = "The history of 1 of 2 nodes is missing or incomplete: node-1 (timeout)."
		current = "1 of 2 nodes did not answer, or have nothing new: node-1 (timeout)."
	)
	for name, c := range map[string]struct {
		command, when string
		unnamed       bool
		want, not     []string
	}{
		"history":           {command: "top nodes -o csv", when: always, want: []string{",node-2,7,100,100,200,", history}, not: []string{",node-1,"}},
		"history in JSON":   {command: "top nodes -o json", when: always, want: []string{`"complete": false`, `"node": "node-1"`}},
		"pods of a node":    {command: "node node-1", when: "/pods", want: []string{history}},
		"events of a node":  {command: "node node-1 -o json", when: "/event", want: []string{`"complete": false`, history}},
		"state of a pod":    {command: "pod pod-1", when: "/pod/", want: []string{history}},
		"events":            {command: "events", when: always, want: []string{"No events are known", history}},
		"problems":          {command: "problems", when: always, want: []string{"The check is incomplete", current}},
		"silent node":       {command: "node node-1", when: always, want: []string{"The usage of the node node-1 between", "is unknown."}, not: []string{"Nothing found"}},
		"silent node named": {command: "top nodes node-1", when: always, want: []string{"The usage of the node node-1 between", "1 of 1 nodes", "(0)"}, not: []string{"there is no"}},
		"other node named":  {command: "top nodes node-2 -o json", when: always, want: []string{`"complete": true`}, not: []string{"node-1"}},
		"pod named":         {command: "top pods pod-1 pod-2", when: always, want: []string{"The usage of the pod pod-1 between", "\npod-2 "}, not: []string{"there is no"}},
		"no such pod":       {command: "top pods pod-9", when: "never", want: []string{"there is no pod pod-9", "(1)"}},
		"completion":        {command: "__complete why n", when: always, want: []string{"node-1\nnode-2\n"}},
		"unnamed history": {command: "top pods -o json", when: "window=", unnamed: true,
			want: []string{`"complete": false`, "The history of 1 of 2 nodes is missing or incomplete.\n"}},
		"unnamed missing": {command: "missing", when: always, unnamed: true, want: []string{"not listed: timeout"}, not: []string{"No node is missing"}},
	} {
		t.Run(name, func(t *testing.T) {
			args := strings.Fields(c.command)
			got := call(t.Context(), false, append([]string{args[0], "--server", failing(t, c.when, c.unnamed)}, args[1:]...)...)
			for _, text := range c.want {
				if !strings.Contains(got, text) {
					t.Errorf("the output lacks %q:\n%s", text, got)
				}
			}
			for _, text := range c.not {
				if strings.Contains(got, text) {
					t.Errorf("the output has %q:\n%s", text, got)
				}
			}
		})
	}
}

func TestRemarksOnLackingSamples(t *testing.T) {
	c := coverage{history: merge(
		client.Coverage{Expected: 3, Behind: []client.Missing{{Node: "node-1", Outcome: "stale"}}},
		client.Coverage{Expected: 3, Gaps: []client.Missing{{Node: "node-2", Outcome: "no_samples"}}},
	)}
	want := []string{
		"The kubelets of 1 of 3 nodes returned no samples at the end of the period: node-1 (stale).",
		"The history of 1 of 3 nodes has gaps: node-2 (no_samples).",
	}
	if got := c.remarks(now.Location()); !slices.Equal(got, want) {
		t.Errorf("remarks() = %q, want %q", got, want)
	}
	if err := c.checkAbsent("pod", "cart"); err != nil {
		t.Errorf("the pod may have run during the gap, but: %v", err)
	}
}

func TestCoverageOfNodesKeepsWhatConcernsAll(t *testing.T) {
	for node, wantComplete := range map[string]bool{"node-1": true, "node-2": false, "": false} {
		c := coverage{history: client.Coverage{Unwatched: []covered.Absence{{Node: node, From: 1, To: 2}}}}
		if got := c.ofNodes([]string{"node-2"}).verdict().Complete; got != wantComplete {
			t.Errorf("with unwatched time of %q, complete is %v for node-2", node, got)
		}
	}
}
