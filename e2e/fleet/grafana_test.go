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
	r := startFleet(t, 51, Config{Nodes: 3, Pods: 10, Backfill: 5 * time.Minute, Resolution: second})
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
	var of map[string]string // the labels of a pod that has a network of its own
	r.eventually("there is a pod with a network", func() bool {
		pods := ask("query", url.Values{"query": {`kube_pod_info and on (namespace, pod) container_network_receive_bytes_total and on (namespace, pod) container_memory_working_set_bytes`}})
		if len(pods) > 0 {
			of = pods[0].Metric
		}
		return len(pods) > 0
	})
	variables := strings.NewReplacer("$namespace", of["namespace"], "$pod", of["pod"], "$node", of["node"], "$__rate_interval", "1m", "$__range", "4m")
	files, err := filepath.Glob("../../manifests/components/grafana/*.json")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	for _, n := range r.nodes { // so that one is silent
		if n.name != of["node"] {
			r.order("/nodes/" + n.name + "/agent?action=stop")
			break
		}
	}
	r.eventually("a node is silent", func() bool {
		return len(ask("query", url.Values{"query": {"kube_node_info unless on (node) up"}})) == 1
	})
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var dashboard struct {
			Title  string
			Panels []struct {
				Title   string
				Targets []struct {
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
					route, parameters = "query_range", url.Values{"query": parameters["query"], "start": {fmt.Sprint(now - 240)}, "end": {fmt.Sprint(now)}, "step": {"5"}}
				}
				if len(ask(route, parameters)) == 0 {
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
	p := rollcall(startFleet(t, 54, Config{Nodes: 2, Pods: 10, Backfill: time.Minute, Resolution: second}))
	var unknown strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&unknown, "|checkout-7d9fc6b94d-%05d", i)
	}
	end := time.Now().Unix() - 20
	span := url.Values{"start": {fmt.Sprint(end - 20)}, "end": {fmt.Sprint(end)}, "step": {"10"}}
	for _, query := range []string{
		`sum(container_memory_rss{container!="",pod=~"([a-m].*MORE)"})`,
		`avg by (container) (container_memory_rss{container!="",namespace=~"(shop|batchMORE)",pod!~"c.*MORE"})`,
		`count by (namespace) (container_memory_rss{pod!="",container!~"(MORE)",node=~"node-1MORE"})`,
		`topk(1, sum by (node) (container_memory_rss{container!="",pod=~"[a-m].*MORE"}))`,
		`bottomk(2, sum by (node, pod) (container_memory_rss{container!="",pod=~"[a-m].*MORE"}))`,
	} {
		p.r.eventually("the same answer to "+query, func() bool { // on a busy machine, a node may be late
			want := p.between(strings.ReplaceAll(query, "MORE", ""), span)
			return len(want) > 0 && maps.Equal(p.between(strings.ReplaceAll(query, "MORE", unknown.String()), span), want)
		})
	}
}
