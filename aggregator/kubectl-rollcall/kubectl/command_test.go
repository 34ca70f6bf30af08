package kubectl

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// now is when commands run in tests.
var now = time.Date(2026, 11, 21, 9, 30, 0, 0, time.UTC)

// An aggregator answers with a few nodes and pods, whose values follow from the time.
func aggregator(t *testing.T) string {
	mux := http.NewServeMux()
	answer := func(pattern string, body func(r *http.Request) string) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, body(r)) })
	}
	const coverage = `"coverage":{"expected":3,"asked":3,"answered":2,"complete":false,"missing":[
		{"node":"node-3","outcome":"dead","elapsedMs":0,"error":"its agent at 10.0.0.3 stopped answering gossip"}],
		"unsupported":[{"node":"win-1","reason":"the node has kubernetes.io/os=windows"}]}`
	answer("GET /api/v1/node", func(r *http.Request) string {
		return `{"nodes":[{"name":"node-1","metrics":` + points(r, 400, 2000) + `},{"name":"node-2","metrics":` + points(r, 900, 3000) + `}],` + coverage + `}`
	})
	answer("GET /api/v1/node/node-1", func(r *http.Request) string {
		return `{"nodes":[{"name":"node-1","metrics":` + points(r, 400, 2000) + `}],"coverage":{"expected":1,"answered":1,"complete":true,"missing":[]}}`
	})
	answer("GET /api/v1/node/node-3", func(*http.Request) string { return `{"nodes":[],` + coverage + `}` })
	mux.HandleFunc("GET /api/v1/node/node-9", func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprint(w, `{"error":{"code":"not_found","message":"node \"node-9\" is not expected; this aggregator expects 3 nodes"}}`)
	})
	cart := func(r *http.Request) string {
		return `{"namespace":"shop","name":"cart-0","containers":[{"name":"app","metrics":` + points(r, 100, 200) + `},{"name":"proxy","metrics":` + points(r, 10, 20) + `}]}`
	}
	answer("GET /api/v1/pod", func(r *http.Request) string {
		return `{"pods":[{"namespace":"batch","name":"etl-0","containers":[{"name":"etl","metrics":` + points(r, 300, 100) + `}]},` + cart(r) + `],` + coverage + `}`
	})
	answer("GET /api/v1/pod/{namespace}", func(r *http.Request) string {
		if r.PathValue("namespace") != "shop" {
			return `{"pods":[],` + coverage + `}`
		}
		pods := cart(r)
		if r.FormValue("latest") == "" { // it has ended
			pods += `,{"namespace":"shop","name":"cart-old","containers":[{"name":"app","metrics":` + points(r, 50, 100) + `}]}`
		}
		return `{"pods":[` + pods + `],` + coverage + `}`
	})
	answer("GET /api/v1/pod/shop/cart-0", func(r *http.Request) string { return `{"pods":[` + cart(r) + `],` + coverage + `}` })
	const workloads = `{"workloads":[{"namespace":"shop","kind":"DaemonSet","name":"log","pods":9,"containers":[{"name":"log","p95":{"cpu":1},"max":{"cpu":2},"covered":0.5}]},
		{"namespace":"shop","kind":"Deployment","name":"cart","pods":3,"containers":[{"name":"app","requests":{"cpu":100,"memory":268435456},"limits":{"memory":536870912},
			"p95":{"cpu":11,"memory":134217728},"max":{"cpu":250,"memory":150000000},"covered":1,"oomKills":2,
			"recommended":{"requests":{"cpu":13,"memory":536870912},"limits":{"memory":805306368}}}]}],"total":2,` + coverage + `}`
	answer("GET /api/v1/workload", func(*http.Request) string { return workloads })
	answer("GET /api/v1/workload/shop", func(*http.Request) string { return workloads })
	answer("GET /debug/nodes/node-1/", func(*http.Request) string { return `{"problems":[]}` })
	mux.HandleFunc("GET /debug/nodes/node-3/", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, "dead: node-3: its agent at 10.0.0.3 stopped answering gossip", http.StatusBadGateway)
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server.URL
}

// points are those that a request asks for: a wave around these means, in millicores and
// mebibytes, with a period of an hour.
func points(r *http.Request, cpu, memory float64) string {
	end := now.Unix()
	if text := r.FormValue("end"); text != "" {
		end, _ = strconv.ParseInt(text, 10, 64)
	}
	window, _ := time.ParseDuration(r.FormValue("window"))
	step, _ := time.ParseDuration(r.FormValue("step"))
	step = max(step, 15*time.Second)
	if r.FormValue("latest") != "" {
		window = 0
	}
	above := 0.0
	if r.FormValue("agg") == "max" {
		above = 0.1
	}
	var all []string
	for at := end - int64(window.Seconds()); at <= end; at += int64(step.Seconds()) {
		wave := 1 + 0.5*math.Sin(float64(at%3600)/3600*2*math.Pi) + above
		all = append(all, fmt.Sprintf(`{"timestamp":%d,"cpu":%d,"memory":%d}`, at, int(cpu*wave), int(memory*(1+above))<<20))
	}
	return "[" + strings.Join(all, ",") + "]"
}

// call runs a command line, and returns all that it printed.
func call(ctx context.Context, colour bool, args ...string) string {
	var out strings.Builder
	o := &options{out: &out, err: &out, colour: colour, now: func() time.Time { return now }}
	code := run(ctx, o, "v1.2.3", args)
	return out.String() + fmt.Sprintf("(%d)\n", code)
}

// TestGolden has what every command prints.
func TestGolden(t *testing.T) {
	server := aggregator(t)
	cases := map[string]string{
		"help":                 "--help",
		"help of top":          "top pods --help",
		"nodes":                "top nodes",
		"nodes, 4 hours":       "top nodes --since 4h --sort name",
		"nodes, 12 hours":      "top nodes --since 12h -o wide",
		"nodes at night":       "top nodes --at 03:12",
		"one node":             "top nodes node-2",
		"no such node":         "top nodes node-9",
		"pods":                 "top pods -n shop",
		"pods by highest":      "top pods -A --sort max",
		"pods as CSV":          "top pods -A -o csv",
		"pods as JSON":         "top pods -n shop -o json",
		"pods as YAML":         "top pods -A --sort memory -o yaml",
		"no pods":              "top pods -n empty",
		"node":                 "node node-1",
		"unknown node":         "node node-9",
		"pod":                  "pod cart-0 -n shop",
		"workloads":            "workloads -n shop",
		"all workloads":        "workloads -A --sort name -o wide",
		"workloads as CSV":     "workloads -A -o csv",
		"workloads as YAML":    "workloads -n shop -o yaml",
		"missing":              "missing",
		"missing as CSV":       "missing -o csv",
		"why, well":            "why node-1",
		"why, dead":            "why node-3",
		"why as YAML":          "why node-3 -o yaml",
		"complete nodes":       "__complete node n",
		"complete pods":        "__complete pod -n shop c",
		"complete namespaces":  "__complete top pods -n s",
		"complete sort":        "__complete top pods --sort m",
		"unknown sort":         "top nodes --sort size",
		"unknown format":       "top nodes -o xml",
		"time that is none":    "top nodes --at noon",
		"time to come":         "top nodes --at 2026-11-22T10:00",
		"short time":           "top nodes --since 10s",
		"no name":              "node",
		"address that is none": "top nodes --server localhost",
	}
	var all strings.Builder
	for _, name := range sorted(cases) {
		args := strings.Fields(cases[name])
		if !strings.Contains(cases[name], "--server") && name != "help" {
			args = append([]string{args[0], "--server", server, "--debug-server", server}, args[1:]...)
		}
		fmt.Fprintf(&all, "# %s: kubectl rollcall %s\n%s\n", name, cases[name], call(t.Context(), false, args...))
	}
	golden.Compare(t, "commands.txt", all.String())
}

func TestColoursOnTerminalsOnly(t *testing.T) {
	server := aggregator(t)
	if got := call(t.Context(), false, "top", "nodes", "--server", server); strings.Contains(got, "\033") {
		t.Errorf("%q has colours", got)
	}
	if got := call(t.Context(), true, "top", "nodes", "--server", server); !strings.HasPrefix(got, "\033[1mNAME") {
		t.Errorf("%q has no bold head", got)
	}
}

// What is asked again is shown again, also after an error, until the command is ended.
func TestWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		o := &options{out: &out, err: &out, watch: true, connection: connection{server: "http://aggregator"}}
		ctx, cancel := context.WithTimeout(t.Context(), 2*watchEvery+time.Second)
		defer cancel()
		asked := 0
		err := o.show(ctx, func(context.Context, *client.Client) (report, error) {
			if asked++; asked == 2 {
				return nil, errors.New("it starts again")
			}
			return &diagnosis{Node: "node-1"}, nil
		})
		if want := "node-1 is healthy.\nit starts again\nnode-1 is healthy.\n"; out.String() != want || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%q, %v; want %q", out.String(), err, want)
		}
	})
}
