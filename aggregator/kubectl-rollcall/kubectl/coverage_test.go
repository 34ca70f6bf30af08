package kubectl

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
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
		if strings.HasSuffix(r.URL.Path, "-1") || r.FormValue("node") == "node-1" {
			numbers = numbers[:len(numbers)-1]
		}
		value := 100
		switch {
		case r.FormValue("latest") != "":
			value = 7
		case r.FormValue("agg") == "max":
			value = 200
		}
		metrics := fmt.Sprintf(`"metrics":[{"timestamp":%d,"cpu":%d}]`, now.Unix(), value)
		list, item := "nodes", `{"name":"node-%d",%s}`
		if strings.HasPrefix(r.URL.Path, "/api/v1/pod") {
			list, item = "pods", `{"namespace":"default","name":"pod-%d","containers":[{"name":"app",%s}]}`
		}
		var items []string
		for _, n := range numbers {
			items = append(items, fmt.Sprintf(item, n, metrics))
		}
		fmt.Fprintf(w, `{%q:[%s],"coverage":{"expected":2,%s}}`, list, strings.Join(items, ","), covered)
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
		"history":           {command: "top nodes -o csv", when: "window=", want: []string{",node-1,7,,,,", ",node-2,7,100,100,100,", history}, not: []string{current}},
		"history in JSON":   {command: "top nodes -o json", when: "window=", want: []string{`"complete": false`, `"node": "node-1"`}},
		"maxima":            {command: "top nodes --since 4h -o csv", when: "agg=max", want: []string{",node-1,7,100,100,,", ",node-2,7,100,100,200,", history}},
		"means":             {command: "top pods --since 4h -o csv", when: "agg=mean", want: []string{"default,pod-1,7,,,,", history}},
		"current values":    {command: "pod pod-1 -o csv", when: "latest=", want: []string{",app,,100,100,100,", current}, not: []string{history}},
		"pods of a node":    {command: "node node-1", when: "/pod", want: []string{current, history}},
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
