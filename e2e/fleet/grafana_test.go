package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestGrafana sends the queries of our Grafana dashboards as Grafana does, and each has an
// answer with data.
func TestGrafana(t *testing.T) {
	t.Parallel()
	r := startFleet(t, 51, Config{Nodes: 3, Pods: 10, Backfill: 10 * time.Minute, Resolution: defaultSlots})
	// ask returns the series of an answer.
	ask := func(route string, parameters url.Values) (series []struct{ Metric map[string]string }) {
		resp, err := http.PostForm(r.url()+"/api/v1/"+route, parameters)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		var answer struct {
			Error string
			Data  struct {
				Result []struct{ Metric map[string]string }
			}
		}
		if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil || answer.Error != "" {
			t.Errorf("%v: %s %v", parameters, answer.Error, err)
		}
		return answer.Data.Result
	}
	r.order("/nodes/node-3/agent?action=stop") // for the panels about silent nodes
	r.eventually("a node is silent", func() bool {
		return len(ask("query", url.Values{"query": {"kube_node_info unless on (node) (up == 1)"}})) == 1
	})
	var of map[string]string // the labels of a pod that has its own network and enough history for rates
	r.eventually("there is a pod with a network", func() bool {
		pods := ask("query", url.Values{"query": {`kube_pod_info{node!="node-3"} and on (namespace, pod) container_network_receive_bytes_total offset 5m and on (namespace, pod) container_memory_working_set_bytes`}})
		if len(pods) > 0 {
			of = pods[0].Metric
		}
		return len(pods) > 0
	})
	variables := strings.NewReplacer("$namespace", of["namespace"], "$pod", of["pod"], "$node", of["node"], "$__rate_interval", "2m", "$__range", "4m")
	files, err := filepath.Glob("../../manifests/chart/files/grafana/*.json")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var dashboard struct {
			Title  string
			Panels []struct {
				Title string
				// NoValue is set in a panel that needs a source, which this fleet lacks. The simulated fleet checks those.
				FieldConfig struct{ Defaults struct{ NoValue string } }
				Targets     []struct {
					Expr    string
					Instant bool
				}
			}
		}
		if err := json.Unmarshal(text, &dashboard); err != nil {
			t.Fatal(err)
		}
		for _, p := range dashboard.Panels {
			for _, target := range p.Targets {
				now := time.Now().Unix()
				route, parameters := "query", url.Values{"query": {variables.Replace(target.Expr)}, "time": {fmt.Sprint(now)}}
				if !target.Instant {
					route, parameters = "query_range", url.Values{"query": parameters["query"], "start": {fmt.Sprint(now - 240)}, "end": {fmt.Sprint(now)}, "step": {"15"}}
				}
				if len(ask(route, parameters)) == 0 && !strings.HasPrefix(p.FieldConfig.Defaults.NoValue, "Needs the source") {
					t.Errorf("%s, %s: no data for %s", dashboard.Title, p.Title, parameters.Get("query"))
				}
			}
		}
	}
}

// For "All", Grafana lists the values of a variable, which may be more than fit into a request to
// an agent. Names that nothing has make no difference.
func TestLongLists(t *testing.T) {
	t.Parallel()
	p := rollcall(startFleet(t, 54, Config{Nodes: 2, Pods: 10, Backfill: 5 * time.Minute, Resolution: defaultSlots}))
	var unknown strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&unknown, "|checkout-7d9fc6b94d-%05d", i)
	}
	end := time.Now().Unix() - 60
	span := url.Values{"start": {fmt.Sprint(end - 20)}, "end": {fmt.Sprint(end)}, "step": {"10"}}
	for _, query := range []string{
		`sum(container_memory_rss{container!="",pod=~"([a-m].*MORE)"})`,
		`avg by (container) (container_memory_rss{container!="",namespace=~"(shop|batchMORE)",pod!~"c.*MORE"})`,
		`count by (namespace) (container_memory_rss{pod!="",container!~"(MORE)",node=~"node-1MORE"})`,
		`topk(1, sum by (node) (container_memory_rss{container!="",pod=~"[a-m].*MORE"}))`,
		`bottomk(2, sum by (node, pod) (container_memory_rss{container!="",pod=~"[a-m].*MORE"}))`,
	} {
		want := p.between(strings.ReplaceAll(query, "MORE", ""), span)
		if got := p.between(strings.ReplaceAll(query, "MORE", unknown.String()), span); len(want) == 0 || !maps.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", query, got, want)
		}
	}
}
