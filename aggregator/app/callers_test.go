package app_test

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/prompb"
	"github.com/spf13/pflag"

	"github.com/rollcall-metrics/rollcall/aggregator/app"
	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fanout"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/fleettest"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/snapshot"
	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/discovery"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity/identitytest"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/sum"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

const resolution = 15 * time.Second

// A cluster stands in for agents and the API server. The namespaces are shop and vault. How
// much there is in vault, and how busy nodes are, is what some must not find out.
type cluster struct {
	vault, busy int
	sale        bool // shop has one more pod
	shares      bool // it has the series of [cluster.scraped], and the aggregator has [shareFlags]
	begin       int64
	whole       atomic.Bool // node-lost answers
}

const lost = "node-lost"

// twins are things that some must not see, and as many letters for things that there are not.
var twins = map[string]string{lost: "node-none", "vault": "voids"}

// A pod is one that runs on a node.
type pod struct {
	namespace, name, node string
	cpu                   uint64
}

func (c *cluster) pods() []pod {
	all := []pod{{"shop", "cart", "node-1", 100}, {"shop", "teller", "node-2", 200}}
	if c.sale {
		all = append(all, pod{"shop", "cart-2", "node-2", 700})
	}
	for i := range c.vault {
		all = append(all, pod{"vault", fmt.Sprintf("safe-%d", i), "node-2", uint64(300 * c.vault)})
	}
	return all
}

func (*cluster) Nodes() []string { return []string{"node-1", "node-2", lost} }

func (*cluster) Unsupported() []coverage.Unsupported {
	return []coverage.Unsupported{{Node: "node-windows", Reason: "it runs Windows"}}
}

// chunks are what a node has between two slots.
func (c *cluster) chunks(node string, from, to int64, want func(model.PodRef) bool) [][]byte {
	var all [][]byte
	add := func(ref model.PodRef, cpu uint64, names ...string) {
		for block := model.BlockOf(max(from, c.begin)); block <= to && want(ref); block += model.BlockSeconds {
			b := chunk.NewBuilder(chunk.Header{Pod: ref, Block: block, Resolution: resolution})
			for slot := max(block, from-from%15); slot < block+model.BlockSeconds && slot <= to; slot += 15 {
				samples := make([]model.Sample, len(names))
				for i, name := range names {
					s := &samples[i]
					s.Name, s.Start = name, c.begin
					s.Set(model.Measured, uint64(slot))
					s.Set(model.CPU, cpu*1e6)
					s.Set(model.CPUTotal, uint64(slot-c.begin+1)*cpu*1e6)
					s.Set(model.WorkingSet, cpu<<20)
				}
				if b.Append(slot, samples) != nil {
					panic("slots in order")
				}
			}
			all = append(all, b.AppendChunk(nil))
		}
	}
	add(model.PodRef{}, uint64(1000*c.busy), "")
	for _, p := range c.pods() {
		if p.node == node {
			add(model.PodRef{Namespace: p.namespace, Name: p.name, UID: p.name}, p.cpu, "", "app")
		}
	}
	return all
}

// Select implements [fleet.Agents].
func (c *cluster) Select(ctx context.Context, node string, q model.Query, _ func(int) bool) (query.Reply, error) {
	if err := c.Probe(ctx, node); err != nil {
		return query.Reply{}, err
	}
	return query.Reply{Node: node, Chunks: c.chunks(node, q.From, q.To, func(p model.PodRef) bool {
		// It sends more than is asked for: another namespace's pods, but for one's own.
		return q.Pods == (p != model.PodRef{}) && (q.Namespace == "" || q.Namespace == p.Namespace) && (q.Pod == "" || q.Pod == p.Name)
	})}, nil
}

// States implements [fleet.Agents], for agents that have stored nothing.
func (c *cluster) States(ctx context.Context, node string, q *states.Query, tail agents.Tail, reserve func(int) bool, each func([]byte) error) (agents.StatesReply, error) {
	if err := c.Probe(ctx, node); err != nil {
		return agents.StatesReply{}, err
	}
	log := tail(true).Log
	source := state.Source{Node: node, Log: log.Select(&q.Filter), Resolution: resolution}
	source.Chunks = func(q model.Query) iter.Seq2[[]byte, error] {
		return func(yield func([]byte, error) bool) {
			reply, _ := c.Select(ctx, node, q, reserve)
			for _, b := range reply.Chunks {
				if !yield(b, nil) {
					return
				}
			}
		}
	}
	return agents.StatesReply{Watched: source.Log.Watched}, q.Run(&source, each)
}

// Series implements [fleet.Agents], for agents whose only source may be scraping.
func (c *cluster) Series(ctx context.Context, node string, r *eval.Request, tail agents.Tail, reserve func(int) bool, each agents.RecordsFunc) (agents.SeriesReply, error) {
	if err := c.Probe(ctx, node); err != nil && r.ReadsSummary() {
		return agents.SeriesReply{}, err
	}
	n := eval.Node{Name: node, Resolution: resolution, Summary: labelledtest.Summary(node, func(q model.Query) [][]byte {
		reply, _ := c.Select(ctx, node, q, reserve)
		return reply.Chunks
	})}
	if c.shares {
		n.Sources = c.scraped(node)
	}
	if filter := r.LogFilter(); filter != nil {
		log := tail(true).Log
		n.Log = log.Select(filter)
	}
	records, report, err := labelledtest.Evaluate(ctx, &n, r)
	for i := range records {
		err = cmp.Or(err, each(i, records[i]))
	}
	return agents.SeriesReply{Report: report}, err
}

func (c *cluster) Sum(ctx context.Context, node string, q model.Query, reserve func(int) bool, each func([]byte) error) (query.SampleGaps, error) {
	reply, err := c.Select(ctx, node, q, reserve)
	if err != nil {
		return query.SampleGaps{}, err
	}
	q.Where = nil // the aggregator must filter too
	_, err = sum.Node(q, func(yield func([]byte, error) bool) {
		for _, b := range reply.Chunks {
			yield(b, nil)
		}
	}, func(b []byte) { _ = each(b) })
	return query.SampleGaps{}, err
}

// Latest implements [snapshot.Agents].
func (c *cluster) Latest(ctx context.Context, node string, q wire.Latest, _ func(int) bool) (agents.Latest, error) {
	if err := c.Probe(ctx, node); err != nil {
		return agents.Latest{}, err
	}
	return agents.Latest{
		Resolution: resolution, Retention: time.Hour,
		Chunks: c.chunks(node, q.To, q.To, func(model.PodRef) bool { return true }),
	}, nil
}

// Probe implements [fanout.Agents], as Incarnation does.
func (c *cluster) Probe(_ context.Context, node string) error {
	if node == lost && !c.whole.Load() {
		return &agents.Error{Node: node, Outcome: coverage.Timeout, Err: errors.New("no answer of " + node)}
	}
	return nil
}

func (*cluster) Incarnation(string) agents.Incarnation { return agents.Incarnation{} }

// objects are what the API server knows of a cluster. They implement [app.Cluster].
type objects struct{ of *cluster }

func (objects) AddFlags(*pflag.FlagSet)    {}
func (objects) Validate(*app.Config) error { return nil }

func (o objects) Connect(env app.Env) (app.Connection, error) {
	kube := app.Connection{Objects: o}
	if o.of.shares {
		kube.Discovery = discovery.New(env.Config.Discovery(""), env.Log)
	}
	return kube, nil
}

func (o objects) Nodes() iter.Seq[*hardware.Node] {
	return func(yield func(*hardware.Node) bool) {
		for _, name := range o.of.Nodes() {
			if !yield(&hardware.Node{Name: name, Capacity: []hardware.Amount{{Resource: "cpu", Value: float64(o.of.busy)}}}) {
				return
			}
		}
	}
}

// recorder returns a recorder that has watched the cluster's nodes and pods from now on.
func (c *cluster) recorder() *changelog.Recorder {
	var nodes, pods []changelog.Change
	for _, name := range c.Nodes() {
		nodes = append(nodes, changelog.Change{Ref: state.Ref{Kind: state.KindNode, Name: name, UID: name}, Version: state.Version{Serial: 1, Object: &state.Object{
			Node: &state.Node{Capacity: state.Amounts{{Resource: "cpu", Value: float64(c.busy)}}},
		}}})
	}
	for _, p := range c.pods() {
		app := state.Container{Name: "app", Resources: state.Resources{Requests: state.Amounts{{Resource: "cpu", Value: float64(p.cpu)}}}}
		pods = append(pods, changelog.Change{Ref: state.Ref{Kind: state.KindPod, Namespace: p.namespace, Name: p.name, UID: p.name}, Version: state.Version{Serial: 1, Object: &state.Object{
			Pod: &state.Pod{Node: p.node, Phase: "Running", Spec: &state.PodSpec{Containers: []state.Container{app}}},
		}}})
	}
	r := changelog.New(changelog.Config{})
	r.Replace(state.KindNode, nodes)
	r.Replace(state.KindPod, pods)
	return r
}

// A user is what somebody may see.
type user struct {
	nodes, all bool
	namespaces []string
	scope      *query.Restriction
}

func (u user) Nodes(context.Context) (bool, error) { return u.nodes, nil }

func (u user) Pods(_ context.Context, namespace string) (query.Namespaces, error) {
	n := query.Namespaces{All: u.all}
	for _, name := range u.namespaces {
		if namespace == "" || namespace == name {
			n.Names = append(n.Names, name)
		}
	}
	for _, name := range []string{"shop", "vault"} {
		if namespace == "" && !n.Has(name) {
			n.Hidden++
		}
	}
	return n, nil
}

func (u user) Events(context.Context, []string) (query.Namespaces, error) {
	return query.Namespaces{All: u.all}, nil
}

// many are more namespaces than nodes are told in a question.
func many() (names []string) {
	for i := range 500 {
		names = append(names, fmt.Sprintf("department-%03d", i))
	}
	return append(names, "shop")
}

var users = map[string]user{
	"tenant": {namespaces: []string{"shop"}}, "operator": {nodes: true}, "nobody": {}, "administrator": {nodes: true, all: true},
	"manager": {namespaces: many()}, "banker": {namespaces: []string{"vault"}},
	// Administrators whose requests came at a list of metrics.k8s.io.
	"list of shop": {nodes: true, all: true, scope: &query.Restriction{Namespace: "shop"}}, "list of nodes": {nodes: true, all: true, scope: &query.Restriction{Nodes: true}},
}

// newestPods is a request that every run of the test sends.
const newestPods = "/api/v1/pod?latest=true"

// A selection returns some of the requests. routeOf returns the route of a request.
type selection func(all []string, routeOf func(request string) string) []string

func everyRequest(all []string, _ func(string) string) []string { return all }

// firstOfEachRoute selects the first request of each route, and the first that name a lost node or a kube_* metric.
func firstOfEachRoute(all []string, routeOf func(request string) string) []string {
	seen := map[string]bool{}
	return slices.DeleteFunc(all, func(request string) bool {
		needed := request == newestPods
		for _, way := range []string{"node/" + lost, "node=" + lost, "query=kube_pod_info", "query=kube_node_info"} {
			if strings.Contains(request, way) && !seen[way] {
				seen[way], needed = true, true
			}
		}
		if route := routeOf(request); !seen[route] {
			seen[route], needed = true, true
		}
		return !needed
	})
}

// withTwins adds the requests that name a twin instead.
func withTwins(all []string) []string {
	for _, path := range all {
		for there, not := range twins {
			if strings.Contains(path, there) {
				all = append(all, strings.ReplaceAll(path, there, not))
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// allRequests returns requests for all routes. The first of a route asks for the most hidden data.
func allRequests(begin int64) []string {
	at := fmt.Sprint(begin + 40*60)
	span := fmt.Sprintf("start=%d&end=%d", begin+10*60, begin+40*60)
	all := []string{
		"/api/v1/node?" + span, "/api/v1/node?latest=true", "/api/v1/node/node-2?" + span, "/api/v1/node/node-lost?" + span,
		"/api/v1/namespace?" + span, "/api/v1/namespace?latest=true", "/api/v1/namespace?step=5m&" + span, "/api/v1/pod?sum=true&step=5m&" + span,
		"/api/v1/namespace/vault?" + span, "/api/v1/namespace/shop?" + span,
		"/api/v1/pod?" + span, newestPods, "/api/v1/pod/vault?latest=true", "/api/v1/pod/shop?" + span,
		"/api/v1/pod/vault/safe-0?" + span, "/api/v1/pod/vault/safe-1", "/api/v1/pod/vault/safe-0/app", "/api/v1/pod/shop/cart/app?" + span,
		"/api/v1/pod?latest=true&sort=cpu&limit=1", "/api/v1/pod?latest=true&q=safe", "/api/v1/namespace?latest=true&q=vau", "/api/v1/pod?step=5m&agg=max&" + span,
		"/api/v1/pod?latest=true&node=node-2", "/api/v1/pod?latest=true&node=node-lost", "/api/v1/pod?partial=deny&" + span, "/api/v1/pod?latest=true&partial=min:0.9",
		"/api/v1/dashboard/nodes/node-2/metrics/cpu/usage_rate", "/api/v1/nothing",
		"/api/v1/health", "/api/v1/health/vault", "/api/v1/health/shop", "/api/v1/health/vault?workload=StatefulSet/safe",
		"/api/v1/problem", "/api/v1/problem/vault", "/api/v1/problem/shop", "/api/v1/retention",
		"/api/v1/problem?node=node-2", "/api/v1/problem?node=node-lost", "/api/v1/problem/vault?pod=safe-0", "/api/v1/event?name=safe-0&" + span,
		"/api/v1/capacity?nodeLabel=zone&namespaceLabel=team&" + span, "/api/v1/capacity?namespace=vault&" + span, "/api/v1/capacity?node=node-2&" + span, "/api/v1/capacity?node=node-lost&" + span,
		"/api/v1/growth?pods=vault/safe-0,shop/cart", "/api/v1/volume", "/api/v1/volume/vault", "/api/v1/volume?node=node-lost", "/api/v1/volume?pods=vault/safe-0",
		"/api/v1/event?" + span, "/api/v1/event/vault?" + span, "/api/v1/event/shop?node=node-2&" + span, "/api/v1/event?node=node-lost&" + span,
		"/api/v1/top/nodes?step=5m&" + span, "/api/v1/top/nodes?node=node-lost&" + span, "/api/v1/top/namespaces?step=5m&" + span, "/api/v1/top/workloads?" + span,
		"/api/v1/top/pods?limit=1&step=5m&" + span, "/api/v1/top/pods?q=safe&" + span, "/api/v1/top/pods?node=node-2&" + span, "/api/v1/top/containers?namespace=vault&" + span,
		"/api/v1/workload?" + span, "/api/v1/workload?format=csv&" + span, "/api/v1/workload/vault?" + span, "/api/v1/workload/shop?" + span,
		"/api/v1/workload/vault/Pod/safe-0?" + span, "/api/v1/workload/shop/Pod/cart?" + span, "/api/v1/pod?labelSelector=!tier&" + span,
		"/api/v1/pod?latest=true&workload=Pod/safe-0", "/api/v1/pod/vault?labelSelector=!tier", "/api/v1/pod?labelSelector=!tier&node=node-lost&" + span,
	}
	for _, prefix := range []string{"", "/prometheus", "/strict", "/prometheus/strict"} {
		for _, text := range []string{
			`container_memory_working_set_bytes`, `container_memory_working_set_bytes{namespace="vault"}`, `container_memory_working_set_bytes{node="node-2"}`,
			`container_memory_working_set_bytes{node="node-lost"}`, `sum(container_memory_working_set_bytes)`, `count by (namespace) (container_memory_working_set_bytes)`,
			`count(container_memory_working_set_bytes{namespace=~"v.*"})`, `sum by (node) (rate(container_cpu_usage_seconds_total{pod!=""}[5m]))`,
			`count(container_memory_working_set_bytes{node="` + lost + `",pod!=""})`, `topk(3, container_memory_working_set_bytes)`,
			`max_over_time(container_memory_working_set_bytes{pod=~"safe.*"}[10m])`, `quantile(0.9, container_memory_working_set_bytes)`,
			`kube_pod_info`, `count(kube_pod_info)`, `kube_pod_info{namespace="vault"}`, `sum(kube_pod_container_resource_requests)`, `kube_node_info`, `kubelet_running_pods`,
			`node_memory_working_set_bytes`, `node_cpu_seconds_total`, `count(up)`, `absent(container_memory_working_set_bytes{pod="safe-1"})`,
			`label_replace(container_memory_working_set_bytes, "x", "$1", "pod", "(.*)")`, `namespace_cpu:kube_pod_container_resource_requests:sum`,
			`count_over_time(container_memory_working_set_bytes{namespace="vault"}[5m:1m])`,
		} {
			all = append(all, prefix+"/api/v1/query?time="+at+"&query="+url.QueryEscape(text), prefix+"/api/v1/query_range?step=60&"+span+"&query="+url.QueryEscape(text))
		}
		selectors := []string{`container_memory_working_set_bytes`, `kube_pod_info`, `up`}
		if prefix == "" { // These are slow, because they read many metrics.
			selectors = append(selectors, `{__name__=~"container_memory_.*"}`, `{namespace="vault"}`, `kubelet_running_pods`, `{node="node-2"}`)
		}
		for _, selector := range selectors {
			m := "?match[]=" + url.QueryEscape(selector)
			all = append(all, prefix+"/api/v1/series"+m, prefix+"/api/v1/labels"+m, prefix+"/federate"+m)
			for _, label := range []string{"namespace", "pod", "node", "instance", "container", "__name__"} {
				all = append(all, prefix+"/api/v1/label/"+label+"/values"+m)
			}
		}
		all = append(all, prefix+"/api/v1/labels", prefix+"/api/v1/label/namespace/values", prefix+"/api/v1/label/node/values", prefix+"/federate",
			prefix+"/api/v1/metadata", prefix+"/api/v1/rules", prefix+"/api/v1/alerts", prefix+"/api/v1/silences", prefix+"/api/v1/query_exemplars", prefix+"/api/v1/format_query?query=up",
			prefix+"/api/v1/status/buildinfo", prefix+"/-/healthy")
		for _, path := range []string{
			"parse_query?query=up", "targets", "scrape_pools", "alertmanagers", "alerts/history?" + span, "features", "status/config", "status/flags", "status/runtimeinfo", "status/tsdb?limit=1000",
			"labels?" + span, "label/__name__/values?" + span, "query?stats=all&time=" + at + "&query=sum(container_memory_working_set_bytes)",
		} {
			all = append(all, prefix+"/api/v1/"+path)
		}
		replay := prefix + "/api/v1/rules/replay?" + span + "&rules=" + url.QueryEscape(`{groups: [{name: g, rules: [
			{alert: Pods, expr: container_memory_working_set_bytes, annotations: {value: "{{ $value }}", query: '{{ query "kube_pod_info" }}'}},
			{alert: Nodes, expr: up}, {alert: Fails, expr: kube_pod_info + on() kube_pod_info}]}]}`)
		all = append(all, replay)
		if prefix == "" {
			all = append(all, post+replay, replay+"&namespace=shop", replay+"&namespace=vault", "/api/v1/rules?namespace=vault", "/api/v1/alerts?namespace=vault")
		}
		for _, path := range []string{
			"query?time=" + at + "&query=container_memory_working_set_bytes", "query_range?step=60&" + span + "&query=sum(container_memory_working_set_bytes)",
			"series?match[]=kube_pod_info", "labels", "query_exemplars", "format_query?query=up",
			"read?match=container_memory_working_set_bytes", "read?match=node_memory_working_set_bytes", "read?match=kube_pod_info",
		} {
			all = append(all, post+prefix+"/api/v1/"+path)
		}
	}
	return all
}

const (
	noCaller = "no caller" // a user whose requests have no query.Caller
	post     = "POST "     // prefix of the requests that are not GET
)

// newRequest returns a user's request. For remote read, the parameter match names the metric.
func newRequest(t *testing.T, name, path string, begin int64) *http.Request {
	t.Helper()
	ctx := t.Context()
	if name != noCaller {
		ctx = query.WithCaller(ctx, query.NewCallerWithin(users[name], users[name].scope))
	}
	path, isPost := strings.CutPrefix(path, post)
	if !isPost {
		return httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil)
	}
	path, form, _ := strings.Cut(path, "?")
	metric, isRead := strings.CutPrefix(form, "match=")
	if !isRead {
		r := httptest.NewRequestWithContext(ctx, http.MethodPost, path, strings.NewReader(form))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		return r
	}
	body, err := (&prompb.ReadRequest{Queries: []*prompb.Query{{
		StartTimestampMs: (begin + 38*60) * 1000, EndTimestampMs: (begin + 40*60) * 1000,
		Matchers: []*prompb.LabelMatcher{{Name: "__name__", Value: metric}},
	}}}).Marshal()
	if err != nil {
		t.Fatal(err)
	}
	return httptest.NewRequestWithContext(ctx, http.MethodPost, path, bytes.NewReader(s2.EncodeSnappy(nil, body)))
}

// bodyOf returns the uncompressed body of a response.
func bodyOf(t *testing.T, w *httptest.ResponseRecorder) string {
	t.Helper()
	if w.Header().Get("Content-Encoding") != "snappy" {
		return w.Body.String()
	}
	body, err := s2.Decode(nil, w.Body.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	return string(body)
}

// apiv1Routes returns the patterns of the routes behind /api/v1/, and a mux that matches them.
func apiv1Routes() (patterns []string, mux *http.ServeMux) {
	mux = http.NewServeMux()
	for _, path := range apiv1.Routes() {
		pattern := regexp.MustCompile(`:(\w+)`).ReplaceAllString(path, "{$1}")
		patterns = append(patterns, pattern)
		mux.Handle(pattern, http.NotFoundHandler())
	}
	return patterns, mux
}

// newAggregator returns an aggregator that is not run.
func newAggregator(t *testing.T, c *cluster) *app.Aggregator {
	t.Helper()
	authority, err := identitytest.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	cfg := app.Config{Cluster: objects{c}}
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	cfg.AddFlags(set)
	flags := []string{
		"--name=aggregator-1", "--gossip-advertise=127.98.4.1", "--listen=", "--debug-listen=127.0.0.1:0", "--metrics-listen=127.98.4.1:0", "--prometheus-compat-listen=", "--alerts",
	}
	if c.shares {
		flags = append(flags, shareFlags...)
	}
	if err := set.Parse(flags); err != nil {
		t.Fatal(err)
	}
	if cfg.Identity, err = authority.Issue(identity.Peer{Role: identity.Aggregator, Name: "aggregator-1"}); err != nil {
		t.Fatal(err)
	}
	a, err := app.New(t.Context(), cfg, "test", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = a.Close() })
	a.SkipRestore()
	return a
}

// varying matches the texts that differ between runs: the backoff of a failed node, which is
// random, and the start of the aggregator.
var varying = regexp.MustCompile(`not queried, [^"]*|"(start|lastConfig)Time":"[^"]*"`)

// answers are those to all requests, by user and request: while all nodes answer, of which
// much is kept, and then without one.
func answers(t *testing.T, selected selection, c *cluster) map[string]map[string]string {
	t.Helper()
	a := newAggregator(t, c)
	all := map[string]map[string]string{}
	synctest.Test(t, func(t *testing.T) {
		c.begin = time.Now().Unix()
		a.Fleet().Recorder = c.recorder()
		time.Sleep(45 * time.Minute)
		reg := prometheus.NewRegistry()
		asking := fanout.New(fanout.Config{}, c, reg)
		defer asking.Close()
		newest := snapshot.New(resolution, c, asking, c, reg)
		defer newest.Close()
		a.Fleet().Expected, a.Fleet().Joined = c, func() bool { return true }
		a.Fleet().Fanout, a.Fleet().Snapshot = asking, newest
		a.Fleet().Inventory = fleettest.NewInventory() // The real one is not run, so queries would wait for it.
		// The history of targets is not run either.
		a.Fleet().Targets = nil
		a.Fleet().Router = nil
		a.Fleet().Cache = nil // It follows the snapshot that was replaced.
		a.Fleet().Via = func(agents.ReadPlan) fleet.Agents { return c }
		tried := map[string]bool{}
		all[noCaller] = map[string]string{}
		for name := range users {
			all[name] = map[string]string{}
		}
		apiPatterns, api := apiv1Routes()
		routeOf := func(path string) string {
			r := newRequest(t, noCaller, path, c.begin)
			_, outer := a.CallerRoutes().Handler(r)
			_, inner := api.Handler(r)
			return r.Method + " " + outer + " " + inner
		}
		paths := withTwins(selected(allRequests(c.begin), routeOf))
		for _, whole := range []bool{true, false} {
			c.whole.Store(whole)
			time.Sleep(time.Minute)
			for _, name := range []string{"administrator", "tenant", "operator", "nobody", "manager", "banker", "list of shop", "list of nodes", noCaller} {
				for _, path := range paths {
					r := newRequest(t, name, path, c.begin)
					_, pattern := a.CallerRoutes().Handler(r)
					tried[pattern] = true
					if pattern == "/api/v1/" {
						_, pattern = api.Handler(r)
						tried[pattern] = true
					}
					w := httptest.NewRecorder()
					a.CallerRoutes().ServeHTTP(w, r)
					w.Header().Del("Content-Length") // of numbers that are compared without
					all[name][path] += varying.ReplaceAllString(fmt.Sprintln(w.Code, w.Header(), bodyOf(t, w)), "")
				}
			}
		}
		for _, pattern := range slices.Concat(a.CallerRoutes().Patterns, apiPatterns) {
			if !tried[pattern] {
				t.Errorf("no request tries %s", pattern)
			}
		}
	})
	return all
}

// Whatever somebody asks, the answer does not depend on what he may not see: it is the same
// for two clusters that differ in nothing else.
func TestCallersSeeTheirOwn(t *testing.T) { testCallersSeeTheirOwn(t, firstOfEachRoute) }

func TestCallersSeeTheirOwn_Slow(t *testing.T) {
	testenv.Slow(t, "sends thousands of requests")
	testCallersSeeTheirOwn(t, everyRequest)
}

func testCallersSeeTheirOwn(t *testing.T, selected selection) {
	one := answers(t, selected, &cluster{vault: 1, busy: 1})
	all, pods := answers(t, selected, &cluster{vault: 2, busy: 2}), answers(t, selected, &cluster{vault: 2, busy: 1, sale: true})
	// A browser that has the answer to one is not told that another one's is the same.
	tag := regexp.MustCompile(`Etag:\[.*?\]`)
	if a, b := tag.FindString(one["administrator"][newestPods]), tag.FindString(one["tenant"][newestPods]); a == "" || b == "" || a == b {
		t.Errorf("the administrator's answer has %s, the tenant's %s", a, b)
	}
	for _, path := range []string{newestPods, post + "/api/v1/read?match=container_memory_working_set_bytes"} {
		if !strings.Contains(one["tenant"][path], "cart") || !strings.Contains(one["banker"][path], "safe-0") {
			t.Errorf("%s does not return each tenant's own pods:\n%.300s\n%.300s", path, one["tenant"][path], one["banker"][path])
		}
		if got := one[noCaller][path]; strings.HasPrefix(got, "200") {
			t.Errorf("%s succeeds without a caller:\n%.300s", path, got)
		}
	}
	for path, response := range one["tenant"] {
		if strings.Contains(path, "/rules/replay") && !strings.Contains(path, "&namespace=v") && !strings.Contains(response, `"name":"cart"`) {
			t.Errorf("%s lacks the tenant's pod:\n%.300s", path, response)
		}
		if (strings.HasPrefix(path, "/api/v1/workload/shop") || strings.HasPrefix(path, "/api/v1/pod?labelSelector=!tier&start")) && !strings.Contains(response, `"name":"cart"`) {
			t.Errorf("%s lacks the tenant's pod:\n%.300s", path, response)
		}
	}
	differ := 0
	count := regexp.MustCompile(`1 of \d+ namespaces`)
	for path, had := range one["administrator"] {
		if had != all["administrator"][path] {
			differ++
		}
		same := func(answer string) string { return tag.ReplaceAllString(count.ReplaceAllString(answer, ""), "") }
		if got, want := same(one["manager"][path]), same(one["tenant"][path]); got != want {
			t.Errorf("by %s a manager of many namespaces is told\n%.600s\nand a tenant with the only one that has pods\n%.600s", path, got, want)
		}
		for name, hidden := range map[string][]string{
			"tenant": {"safe", `"vault"`, lost, "node-windows"}, "operator": {"safe", "cart", `"vault"`, `"shop"`}, "nobody": {"safe", "cart", "node-1", "node-2", lost, "node-windows"},
			"banker": {"cart", "teller", `"shop"`, lost, "node-windows"}, noCaller: {"safe", "cart", `"vault"`, `"shop"`, "node-1", "node-2", lost, "node-windows"},
			"list of shop": {"safe", `"vault"`}, "list of nodes": {"safe", "cart", `"vault"`, `"shop"`},
		} {
			of, twin := one, all // clusters that differ only in data that is hidden from the user
			switch name {
			case "operator", "list of nodes":
				twin = pods
			case "banker":
				of, twin = all, pods
			}
			got, other := of[name][path], twin[name][path]
			if got != other {
				at := 0
				for at < min(len(got), len(other)) && got[at] == other[at] {
					at++
				}
				t.Errorf("%s can tell by %s:\n%.300s\n%.300s", name, path, got[max(0, at-100):], other[max(0, at-100):])
			}
			for there, not := range twins {
				if !strings.Contains(path, there) || users[name].nodes && there == lost || name == "banker" && there == "vault" {
					continue
				}
				if other := strings.ReplaceAll(of[name][strings.ReplaceAll(path, there, not)], not, there); got != other {
					t.Errorf("%s can tell by %s that there is %s:\n%.600s\n%.600s", name, path, there, got, other)
				}
			}
			for _, secret := range hidden {
				asked, _ := url.QueryUnescape(path)
				if strings.Contains(got, secret) && !strings.Contains(asked, strings.Trim(secret, `"`)) {
					t.Errorf("%s finds %s by %s:\n%s", name, secret, path, got)
				}
			}
		}
	}
	if differ < len(one["administrator"])/4 { // others are about names of metrics, or what there is not
		t.Errorf("the clusters differ for %d of %d requests", differ, len(one["administrator"]))
	}
}
