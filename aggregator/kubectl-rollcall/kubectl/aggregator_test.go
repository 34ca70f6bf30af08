package kubectl

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	covered "github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/events"
	"github.com/rollcall-metrics/rollcall/pkg/report/top"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// now is when commands run in tests. node-4 died at died, and its pods were deleted at deleted.
var (
	now           = time.Date(2026, 11, 21, 9, 30, 0, 0, time.UTC)
	died, deleted = time.Date(2026, 11, 21, 3, 12, 0, 0, time.UTC).Unix(), time.Date(2026, 11, 21, 3, 20, 0, 0, time.UTC).Unix()
)

// oldest is when the history begins.
var oldest = now.Add(-30 * time.Hour).Unix()

const cart, importer = "cart-5dc9c6f44c-k2f79", "importer-f9274z2fwt-btppv"

// used returns the statistics of a metric that is at its usual value, apart from one peak.
func used(usual, peak float64) *top.Stats {
	points := slices.Repeat([]*float64{&usual}, graphCells)
	points[0], points[8] = nil, &peak
	return &top.Stats{Last: &usual, Mean: usual + (peak-usual)/12, P95: (usual + peak) / 2, Peak: peak, PeakAt: now.Unix() - 1200, Change: peak - usual, Points: points}
}

// items returns the items of a level. Only those of node-4 have Last, their last sample.
func items(of top.Level) []top.Item {
	const mi = 1 << 20
	offered := top.Allocatable{CPU: 4000, Memory: 16000 * mi}
	pods := []top.Item{
		{Namespace: "shop", Name: cart, Node: "node-1", Workload: state.Owner{Kind: "Deployment", Name: "cart"}, CPU: used(100, 150), Memory: used(200*mi, 510*mi), Restarts: 2, OOMKills: 1},
		{Namespace: "shop", Name: "search-indexer-qjrd9tlf5q-zzvgg", Node: "node-1", CPU: used(4, 2000), Memory: used(30*mi, 4100*mi)},
		{Namespace: "kube-system", Name: "coredns-9wzzwzgg8k-7wxd7", Node: "node-2", CPU: used(300, 400), Memory: used(100*mi, 101*mi)},
		{Namespace: "batch", Name: importer, Node: "node-4", CPU: used(50, 700), Memory: used(400*mi, 14000*mi), Last: died},
	}
	switch of {
	case top.Nodes:
		return []top.Item{
			{Name: "node-1", CPU: used(400, 2400), Memory: used(2000*mi, 6000*mi), Allocatable: offered},
			{Name: "node-2", CPU: used(3800, 3900), Memory: used(3000*mi, 3100*mi), Allocatable: offered},
			{Name: "node-4", CPU: used(700, 1100), Memory: used(15900*mi, 16000*mi), Allocatable: offered, Last: died},
		}
	case top.Namespaces:
		return []top.Item{{Name: "shop", Pods: 2, CPU: used(104, 2100), Memory: used(230*mi, 4300*mi)}, {Name: "kube-system", Pods: 1, CPU: pods[2].CPU, Memory: pods[2].Memory}}
	case top.Workloads:
		return []top.Item{{Namespace: "shop", Kind: "Deployment", Name: "cart", Pods: 3, CPU: used(300, 350), Memory: used(600*mi, 900*mi), Restarts: 2, OOMKills: 1}}
	case top.Containers:
		for i := range pods {
			pods[i].Container = "app"
		}
		return append(pods, top.Item{Namespace: "shop", Name: cart, Container: "proxy", Node: "node-1", CPU: used(10, 12), Memory: used(20*mi, 21*mi)})
	}
	return pods
}

// bounds returns the period of a request.
func bounds(r *http.Request) (from, to int64) {
	to, _ = strconv.ParseInt(r.FormValue("end"), 10, 64)
	to = cmp.Or(to, now.Unix())
	window, _ := time.ParseDuration(r.FormValue("window"))
	return to - int64(window.Seconds()), to
}

// has reports whether a request lacks a filter, or has that value for it.
func has(r *http.Request, filter, value string) bool {
	return cmp.Or(r.FormValue(filter), value) == value
}

// ranked filters and sorts the items of a request.
func ranked(r *http.Request) (list []top.Item) {
	from, to := bounds(r)
	for _, item := range items(top.Level(r.PathValue("level"))) {
		app, _, _ := strings.Cut(item.Name, "-")
		if !has(r, "namespace", item.Namespace) || !has(r, "node", cmp.Or(item.Node, item.Name)) || !has(r, "labelSelector", "app="+app) ||
			!strings.Contains(item.Namespace+"/"+item.Name, r.FormValue("q")) || item.Last != 0 && item.Last < from {
			continue
		}
		if item.Gone = item.Last != 0 && item.Last < to; item.Gone {
			item.CPU.Last, item.Memory.Last = nil, nil
		}
		list = append(list, item)
	}
	score := func(item top.Item) float64 {
		s := map[string]*top.Stats{"cpu": item.CPU, "memory": item.Memory}[r.FormValue("sort")]
		if s == nil {
			return 0
		}
		return map[string]float64{"last": *cmp.Or(s.Last, new(-1.0)), "mean": s.Mean, "peak": s.Peak, "change": s.Change}[r.FormValue("by")]
	}
	slices.SortStableFunc(list, func(a, b top.Item) int { return cmp.Or(cmp.Compare(score(b), score(a)), cmp.Compare(a.Name, b.Name)) })
	limit, _ := strconv.Atoi(r.FormValue("limit"))
	return list[:min(len(list), cmp.Or(limit, len(list)))]
}

// recorded returns the events of a request.
func recorded(r *http.Request) []events.Event {
	from, to := bounds(r)
	owner := state.Owner{Kind: "Deployment", Name: "cart"}
	return slices.DeleteFunc([]events.Event{
		{Time: now.Unix() - 1200, Type: events.OOMKill, Kind: "Pod", Namespace: "shop", Name: cart, Container: "app", Node: "node-1", Workload: owner, Reason: "OOMKilled", Detail: "memory limit 512Mi"},
		{Time: now.Unix() - 1500, Type: events.Warning, Kind: "PersistentVolumeClaim", Namespace: "data", Name: "data-0", Reason: "ProvisioningFailed"},
		{Time: deleted, Type: events.Eviction, Kind: "Pod", Namespace: "batch", Name: importer, Node: "node-4", Reason: "DeletionByTaintManager"},
		{Time: died + 45, Type: events.NodeLost, Kind: "Node", Name: "node-4", Node: "node-4", Reason: "NodeStatusUnknown"},
		{Time: died, Type: events.Warning, Kind: "Node", Name: "node-4", Node: "node-4", Reason: "SystemOOM", Message: "System OOM encountered, victim process: importer, pid: 48213", Count: 3},
		{Time: now.Unix() - 12*3600, Type: events.Rollout, Kind: "Deployment", Namespace: "shop", Name: "cart", Workload: owner, Detail: "revision 2, image cart:v2"},
	}, func(e events.Event) bool {
		return e.Time < from || e.Time > to || cmp.Or(r.PathValue("namespace"), e.Namespace) != e.Namespace || !has(r, "node", e.Node) || !has(r, "pod", e.Name) || !has(r, "name", e.Name) ||
			!has(r, "type", string(e.Type)) || !has(r, "workload", string(e.Workload.Kind)+"/"+e.Workload.Name)
	})
}

// aggregator returns the URL of a stand-in for an aggregator. Its node-3 does not respond.
func aggregator(t *testing.T) string {
	const (
		complete = `"coverage":{"expected":1,"answered":1,"complete":true,"missing":[]}`
		partial  = `"coverage":{"expected":3,"asked":3,"answered":2,"complete":false,"missing":[
			{"node":"node-3","outcome":"dead","elapsedMs":0,"error":"its agent at 10.0.0.3 stopped answering gossip"}],
			"unsupported":[{"node":"win-1","reason":"the node has kubernetes.io/os=windows"}]}`
		copied = `"coverage":{"expected":1,"answered":1,"complete":true,"missing":[],"fromCopies":1}`
	)
	mux := http.NewServeMux()
	// serve responds with the fields that a function returns, or with 404 if there are none.
	serve := func(fields func(r *http.Request) string, paths ...string) {
		for _, path := range paths {
			mux.HandleFunc("GET /api/v1/"+path, func(w http.ResponseWriter, r *http.Request) {
				body := fields(r)
				if body == "" {
					w.WriteHeader(http.StatusNotFound)
					body = `"error":{"code":"not_found","message":"that name is not known"}`
				}
				fmt.Fprintf(w, "{%s}", body)
			})
		}
	}
	fixed := func(fields string, paths ...string) { serve(func(*http.Request) string { return fields }, paths...) }
	coverageOf := func(r *http.Request) string {
		switch {
		case r.FormValue("node") == "node-4":
			return copied
		case r.FormValue("node") != "" || strings.Contains(r.FormValue("q"), "/") || r.FormValue("pod") != "" || r.FormValue("namespace") == "nope":
			return complete
		}
		return partial
	}
	serve(func(r *http.Request) string {
		list, _ := json.Marshal(ranked(r))
		return fmt.Sprintf(`"items":%s,%s`, list, coverageOf(r))
	}, "top/{level}")
	serve(func(r *http.Request) string {
		if from, _ := bounds(r); from < oldest {
			return fmt.Sprintf(`"events":[],"coverage":{"complete":true,"knownSince":%d}`, oldest)
		}
		list, _ := json.Marshal(recorded(r))
		return fmt.Sprintf(`"events":%s,"total":%d,%s`, list, len(recorded(r)), coverageOf(r))
	}, "event", "event/{namespace}")
	fixed(`"nodes":[{"name":"node-1"},{"name":"node-2"}],`+partial, "node")
	fixed(`"nodes":[{"name":"node-1"}],`+complete, "node/node-1")
	fixed(`"nodes":[],`+partial, "node/node-3")
	fixed("", "node/{name}", "pod/{namespace}/{name}", "workload/shop/StatefulSet/cart")
	fixed(`"pods":[{"namespace":"batch","name":"etl-0"},{"namespace":"shop","name":"`+cart+`"}],`+partial, "pod")
	fixed(`"pods":[{"namespace":"shop","name":"`+cart+`"}],`+partial, "pod/shop")
	fixed(fmt.Sprintf(`"pods":[{"namespace":"shop","name":%q,"node":"node-1","workload":{"kind":"Deployment","name":"cart"},"phase":"Running","containers":[
		{"name":"app","image":"cart:v2","limits":{"memory":536870912},"state":"waiting","reason":"CrashLoopBackOff","restarts":8,"lastTermination":"OOMKilled","lastTerminationTime":%d},
		{"name":"proxy","image":"proxy:v1","role":"sidecar","state":"running"}]}],%s`, cart, now.Unix()-1200, complete), "pod/shop/"+cart)
	serve(func(r *http.Request) string {
		if from, _ := bounds(r); from > deleted {
			return ""
		}
		return fmt.Sprintf(`"pods":[{"namespace":"batch","name":%q,"node":"node-4","phase":"Running","ended":%d,"endReason":"DeletionByTaintManager",
			"containers":[{"name":"app","state":"running"}]}],%s`, importer, deleted, copied)
	}, "pod/batch/"+importer)
	const workload = `{"namespace":"shop","kind":"Deployment","name":"cart","pods":3,"notes":["Container app was killed for lack of memory."],"containers":[
		{"name":"app","unused":{"cpu":267,"memory":402653184},"requests":{"cpu":100,"memory":268435456},"limits":{"memory":536870912},"p95":{"cpu":11,"memory":134217728},"max":{"cpu":250,"memory":150000000},
		"covered":1,"oomKills":2,"recommended":{"requests":{"cpu":13,"memory":536870912},"limits":{"memory":805306368},"throttled":0.8}},
		{"name":"proxy","role":"sidecar","p95":{"cpu":8},"covered":1,"recommended":{"requests":{"cpu":10}}}]`
	const sum = `"sum":{"requests":{"cpu":300,"memory":805306368},"unused":{"cpu":267,"memory":402653184}},`
	fixed(sum+`"workloads":[{"namespace":"shop","kind":"DaemonSet","name":"log","pods":9,"traffic":{"to":300,"perSecond":0.2,"mean":0.004},"containers":[{"name":"log","p95":{"cpu":1},"max":{"cpu":2},"covered":0.5}]},`+
		workload+`}],`+partial, "workload", "workload/shop")
	fixed(sum+fmt.Sprintf(`"workloads":[%s,"verdict":"A pod uses more.","patch":"spec:\n  template: {}\n","revisions":[
		{"name":"qgwjms4hr9","first":%d,"containers":[{"name":"app","image":"example.com:5000/cart:v1","mean":{"cpu":5,"memory":90000000},"p95":{"cpu":6},"max":{"cpu":9,"memory":99000000}}]},
		{"name":"5dc9c6f44c","current":true,"first":%d,"pods":3,
		"traffic":{"metric":"http_requests_total","perSecond":75,"errorRatio":0.04,"mean":0.2,"p95":2.5,"p95Bound":">","cpuPerRequest":0.012},
		"containers":[{"name":"app","image":"cart:v2","mean":{"cpu":10,"memory":120000000},"p95":{"cpu":11},
		"max":{"cpu":250,"memory":150000000},"restarts":2,"oomKills":2}]}]}],"recommendationRule":"The rule.","throttlingUnknown":"the source cadvisor is off on 1 node",%s`,
		workload, now.Unix()-24*3600, now.Unix()-12*3600, complete), "workload/shop/Deployment/cart")
	fixed(sum+`"workloads":[{"namespace":"shop","kind":"Job","name":"report","podSpec":"containers: []\n"}],`+complete, "workload/shop/Job/report")
	fixed(sum+`"workloads":[{"namespace":"shop","kind":"DaemonSet","name":"log","containers":[{"name":"log"}]}],`+complete, "workload/shop/DaemonSet/log")
	fixed(`"workloads":[{"namespace":"shop","kind":"CronJob","name":"old","containers":[{"name":"app","recommended":{"requests":{"cpu":10}}}]}],`+complete, "workload/shop/CronJob/old")
	fixed(fmt.Sprintf(`"oldest":%d`, oldest), "retention")
	fixed(fmt.Sprintf(`"volumes":[
		{"namespace":"data","name":"data-postgres-0","capacity":107374182400,"available":4294967296,"used":0.96,"growth":{"perHour":1073741824,"since":1,"fullAt":%d}},
		{"node":"node-1","name":"/","capacity":107374182400,"available":64424509440,"used":0.4,"inodesUsed":0.9,"inodeGrowth":{"perHour":900,"since":1,"fullAt":%d}}],"total":3,%s`,
		now.Unix()+4*3600, now.Unix()+90*3600, complete), "volume")
	serve(func(r *http.Request) string { return capacityFields(r) + "," + coverageOf(r) }, "capacity")
	fixed(`"volumes":[],`+complete, "volume/nope")
	serve(func(r *http.Request) string {
		if r.FormValue("pods") != "shop/"+cart {
			return `"containers":[]`
		}
		return fmt.Sprintf(`"containers":[{"name":"app","limit":536870912,"perHour":122683392,"since":1,"fullAt":%d}]`, now.Unix()+9500)
	}, "growth")
	fixed(`"problems":[],"noPods":true,`+complete, "problem/nope")
	fixed(fmt.Sprintf(`"problems":[
		{"type":"crash_loop","severity":"critical","kind":"Pod","namespace":"shop","name":%q,"node":"node-1","workload":{"kind":"Deployment","name":"cart"},"since":%d,"count":2,
		"detail":"The container app has restarted 8 times, most recently after an OOM kill."},
		{"type":"volume_full","severity":"warning","kind":"PersistentVolumeClaim","namespace":"data","name":"data-postgres-0","count":1,"detail":"The volume is 96 %% full."},
		{"type":"node_hot","severity":"warning","kind":"Node","name":"node-2","count":1,"detail":"It uses 95 %% of its CPU."}],"total":4,%s`, cart, now.Unix()-1200, partial), "problem")
	serve(func(r *http.Request) string {
		query := r.FormValue("query")
		result := func(label, name string, value float64) string {
			return fmt.Sprintf(`"data":{"result":[{"metric":{%q:%q},"value":[0,"%g"]}]}`, label, name, value)
		}
		switch {
		case strings.Contains(query, importer):
			off := covered.Coverage{Uncollected: []covered.Absence{{Source: "cadvisor", Node: "node-4", From: 1, To: 2, Why: "set the Helm value sources.kubeletMetrics"}}}
			return fmt.Sprintf(`"data":{"result":[]},"warnings":[%q]`, "PromQL warning: "+off.UncollectedText())
		case strings.Contains(query, "node-4"): // as from an earlier release
			return `"data":{"result":[]}`
		case strings.Contains(query, "throttled"):
			return result("container", "app", 0.8)
		case strings.Contains(query, "container_fs"):
			return result("container", "app", 3<<20)
		case strings.Contains(query, "drop_total"):
			return result("device", "eth0", 12)
		case strings.Contains(query, "completed_total"):
			return result("device", "sda", 0.0042)
		case strings.Contains(query, "io_time"):
			return result("device", "sda", 0.25)
		}
		return result("device", "sda", 5<<30)
	}, "query")
	fixed(`"problems":[],`+complete, "problem/batch")
	fixed(`"problems":[],"unchecked":[{"types":["crash_loop","pending"],"why":"Pods are not watched."}],`+complete, "problem/data")
	mux.HandleFunc("GET /debug/nodes/node-1/", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"problems":[]}`) })
	mux.HandleFunc("GET /debug/nodes/node-3/", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "dead: node-3: its agent at 10.0.0.3 stopped answering gossip", http.StatusBadGateway)
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server.URL
}
