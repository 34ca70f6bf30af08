package simulated

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

// evaluated returns the result of a range query with steps of a minute, as "node=values" for each
// series, after the status and the number of warnings. If from is to, the query is an instant one.
func (a *aggregator) evaluated(prefix, text string, from, to int64) string {
	a.fleet.t.Helper()
	from, to = a.fleet.epoch+from, a.fleet.epoch+to
	path := fmt.Sprintf("/api/v1/query_range?start=%d&end=%d&step=60", from, to)
	if from == to {
		path = fmt.Sprintf("/api/v1/query?time=%d", to)
	}
	w := httptest.NewRecorder()
	a.ServeHTTP(w, httptest.NewRequestWithContext(a.fleet.t.Context(), http.MethodGet, prefix+path+"&query="+url.QueryEscape(text), nil))
	var got struct {
		Warnings []string
		Data     struct {
			Result []struct {
				Metric struct{ Node string }
				Value  []any
				Values [][]any
			}
		}
	}
	if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil {
		a.fleet.t.Fatalf("%s: %d %s: %v", text, w.Code, w.Body, err)
	}
	var result strings.Builder
	fmt.Fprintf(&result, "%d, %d warnings:", w.Code, len(got.Warnings))
	for _, s := range got.Data.Result {
		if s.Value != nil {
			s.Values = append(s.Values, s.Value)
		}
		fmt.Fprintf(&result, " %s=", s.Metric.Node)
		for _, v := range s.Values {
			fmt.Fprint(&result, v[1])
		}
	}
	return result.String()
}

// up is 0 while a kubelet or an agent is down, and the alerts of kubernetes-mixin select it.
func TestUp(t *testing.T) {
	t.Parallel()
	const (
		kubelets    = `up{job="kubelet", metrics_path="/metrics"}`
		kubeletDown = `absent(` + kubelets + ` == 1)`
		unreachable = kubelets + ` == 0`
		targetDown  = `100 * (count(up == 0) by (cluster, job, namespace, service) / count(up) by (cluster, job, namespace, service)) > 10`
	)
	inFleet(t, []string{"node-1", "node-2"}, running(func(f *fleet) {
		check := func(prefix, text string, from, to int64, want string) {
			f.t.Helper()
			f.saying(fmt.Sprintf("%s %s from %d to %d", prefix, text, from, to), func(a *aggregator) string { return a.evaluated(prefix, text, from, to) }, want)
		}
		for _, alert := range []string{kubeletDown, unreachable, targetDown} {
			check("/strict", alert, 92, 92, "200, 0 warnings:")
		}
		check("/strict", `up{metrics_path="/metrics/cadvisor"}`, 92, 92, "200, 0 warnings: node-1=1 node-2=1")

		f.node().failing(errDown) // from slot 90 on
		f.until(122)
		check("/strict", kubelets, 122, 122, "200, 0 warnings: node-1=1 node-2=1")
		f.until(402)
		check("/strict", kubelets, 372, 372, "200, 0 warnings: node-1=0 node-2=1")
		check("/strict", unreachable, 402, 402, "200, 0 warnings: node-1=0")
		check("/strict", targetDown, 402, 402, "200, 0 warnings: =50")
		check("", `kubelet_node_name`, 402, 402, "200, 1 warnings: node-2=1")

		f.node().failing(nil)
		f.until(602)
		// There is no value before the history begins, and a range may begin within the outage.
		check("/strict", kubelets, -180, 600, "200, 0 warnings: node-1=11100001111 node-2=11111111111")
		check("/strict", kubelets, -600, -300, "200, 0 warnings:")
		check("/strict", kubelets, 300, 480, "200, 0 warnings: node-1=0011 node-2=1111")
		check("/strict", kubelets, 330, 330, "200, 0 warnings: node-1=0 node-2=1")

		f.nodes["node-2"].kill()
		f.until(702)
		check("/strict", kubelets, 702, 702, "200, 0 warnings: node-1=1 node-2=0")
		f.until(822)
		check("/strict", kubelets, 792, 792, "200, 0 warnings: node-1=1 node-2=0")
		f.saying("the nodes of up", func(a *aggregator) string {
			w := httptest.NewRecorder()
			path := fmt.Sprintf("/api/v1/label/node/values?match[]=up&start=%d", f.epoch+760)
			a.ServeHTTP(w, httptest.NewRequestWithContext(f.t.Context(), http.MethodGet, path, nil))
			return fmt.Sprint(strings.Contains(w.Body.String(), `"data":["node-1","node-2"]`))
		}, "true")
		// The history of an unreachable node is unknown, not 0.
		check("", kubelets, 580, 820, "200, 1 warnings: node-1=11111 node-2=000")
		check("/strict", kubelets, 580, 820, "503, 0 warnings:")

		f.node().kill()
		f.until(922)
		check("/strict", kubeletDown, 922, 922, "200, 0 warnings: =1")
	}))
}

// A computed metric can be read over a range that begins long before its samples.
func TestComputedSinceLongAgo(t *testing.T) {
	t.Parallel()
	inFleet(t, []string{"node-1"}, running(func(f *fleet) {
		for _, window := range []string{"10m", "7d", "100y"} {
			f.saying(window, func(a *aggregator) string {
				return a.evaluated("", "max_over_time(kubelet_running_containers["+window+"])", 92, 92)
			}, "200, 0 warnings: node-1=1")
		}
	}))
}

// The outage began more than a block before the range, so only a search of the earlier samples shows that the node had run.
func TestUpInALongOutage(t *testing.T) {
	t.Parallel()
	const kubelet = `up{job="kubelet", metrics_path="/metrics", node="node-1"}`
	inFleet(t, []string{"node-1", "node-2"}, running(func(f *fleet) {
		f.node().failing(errDown) // from slot 90 on
		f.until(2402)
		f.node().failing(nil)
		f.until(2702)
		f.saying("up", func(a *aggregator) string { return a.evaluated("/strict", kubelet, 2100, 2700) }, "200, 0 warnings: node-1=00000111111")
		f.saying("up in the outage", func(a *aggregator) string { return a.evaluated("/strict", kubelet, 2000, 2000) }, "200, 0 warnings: node-1=0")
	}))
}
