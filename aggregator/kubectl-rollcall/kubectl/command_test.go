package kubectl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

func TestMain(m *testing.M) {
	// If the peer closes a TLS connection first, this goroutine waits a second for a receiver of that error.
	goleak.VerifyTestMain(m, goleak.IgnoreTopFunction("github.com/moby/spdystream.(*Connection).shutdown"))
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
		"task 1, a spike":               "top pods -A --sort change-memory",
		"task 2, a time":                "events --at 03:12",
		"task 3, a dead node":           "node node-4",
		"task 4, problems":              "problems",
		"task 5, a rollout":             "workload cart -n shop",
		"task 5, a patch":               "workload deployment/cart -n shop -o patch",
		"task 6, a search":              "top pods -A --since 1d --search importer",
		"task 6, an ended pod":          "pod " + importer + " -n batch",
		"namespaces":                    "top ns",
		"top workloads":                 "top workloads -n shop deploy/cart",
		"containers":                    "top pods -n shop --containers -l app=cart",
		"pods without headers":          "top pods -A --sort-by=memory --no-headers",
		"pods by peak memory":           "top pods -A --sort max-memory --since 1d --limit 2",
		"events of a workload":          "events -n shop --for deployments.apps/cart --since 1d",
		"events as CSV":                 "events --for no/node-4 --types node_lost --since 1d -o csv",
		"events as JSON":                "events --for pod/" + cart + " -n shop -o json",
		"events of no object":           "events --for cart",
		"no events":                     "events -n batch",
		"problems, wide":                "problems -o wide",
		"problems as CSV":               "problems -o csv",
		"no problems":                   "problems -n batch",
		"unchecked problems":            "problems -n data",
		"patch of a Job":                "workload job/report -n shop -o patch",
		"patch of an earlier release":   "workload cj/old -n shop -o patch",
		"volumes":                       "volumes",
		"volumes as CSV":                "volumes -o csv",
		"volumes of no namespace":       "volumes -n nope",
		"problems of no namespace":      "problems -n nope",
		"events of no namespace":        "events -n nope",
		"two remarks as JSON":           "events -n nope --for svc/web -o json",
		"events of a claim":             "events --for pvc/data-0",
		"events of another kind":        "events --for hpa/data-0",
		"events before the history":     "events --at 2026-11-18T10:00",
		"nodes before the history":      "top nodes --since 30d",
		"pod before the history":        "pod till -n shop --at 2026-11-18T10:00",
		"pod with its namespace":        "top pods shop/" + cart,
		"pod with its kind":             "top pods -n shop pod/" + cart,
		"workload as a pod":             "pod deploy/cart",
		"node with its kind":            "why node/node-1",
		"complete ended pods":           "__complete pod -n batch i",
		"complete workloads":            "__complete workload -n shop d",
		"complete objects":              "__complete events -n batch --for pod/i",
		"patch without data":            "workload ds/log -n shop -o patch",
		"revisions as CSV":              "workload cart -n shop --revisions -o csv",
		"workloads for a script":        "workloads -n shop --no-headers",
		"split without metrics":         "workload cart -n shop --by pod",
		"patch of a list":               "workloads -o patch",
		"unknown workload":              "workload till -n shop",
		"unknown pod":                   "pod till -n shop",
		"ended pod as YAML":             "pod " + importer + " -n batch -o yaml",
		"help":                          "--help",
		"help of top":                   "top pods --help",
		"nodes":                         "top nodes",
		"nodes, 4 hours":                "top nodes --since 4h --sort name",
		"nodes, 12 hours":               "top nodes --since 12h -o wide",
		"nodes at night":                "top nodes --at 03:12",
		"one node":                      "top nodes node-2",
		"no such node":                  "top nodes node-9",
		"pods":                          "top pods -n shop",
		"pods by highest":               "top pods -A --sort max",
		"pods as CSV":                   "top pods -A -o csv",
		"pods as JSON":                  "top pods -n shop -o json",
		"pods as YAML":                  "top pods -A --sort memory -o yaml",
		"no pods":                       "top pods -n empty",
		"node":                          "node node-1",
		"unknown node":                  "node node-9",
		"pod":                           "pod " + cart + " -n shop",
		"workloads":                     "workloads -n shop",
		"all workloads":                 "workloads -A --sort name -o wide",
		"workloads as CSV":              "workloads -A -o csv",
		"workloads as YAML":             "workloads -n shop -o yaml",
		"missing":                       "missing",
		"missing as CSV":                "missing -o csv",
		"why, well":                     "why node-1",
		"why, dead":                     "why node-3",
		"why as YAML":                   "why node-3 -o yaml",
		"complete nodes":                "__complete node n",
		"complete pods":                 "__complete pod -n shop c",
		"complete namespaces":           "__complete top pods -n s",
		"complete sort":                 "__complete top pods --sort m",
		"unknown sort":                  "top nodes --sort size",
		"unknown format":                "top nodes -o xml",
		"time that is none":             "top nodes --at soon",
		"time to come":                  "top nodes --at 2026-11-22T10:00",
		"short time":                    "top nodes --since 10s",
		"fail on a critical problem":    "problems --fail-on critical -o name",
		"fail on no problem":            "problems --fail-on warning -n batch",
		"fail on unchecked problems":    "problems --fail-on warning -n data",
		"fail on no namespace":          "problems --fail-on warning -n nope",
		"fail on no severity":           "problems --fail-on info",
		"nodes in a range":              "top nodes --at 03:00-03:12 -o csv",
		"names of pods":                 "top pods -A --search CART -o name",
		"names of Deployments":          "top deploy -n shop -o name",
		"no StatefulSets":               "top sts -n shop",
		"workload with its namespace":   "workload shop/cart -o name",
		"workload after its kind":       "workload deploy cart -n shop -o name",
		"two workloads":                 "workload deploy/cart deploy/till",
		"request timeout":               "top nodes --request-timeout 30 -o name",
		"no request timeout":            "top nodes --request-timeout soon",
		"volumes in a range":            "volumes --at 03:00-04:00",
		"events of an unknown pod":      "events --for pod/cart -n shop",
		"events of an unknown workload": "events --for sts/cart -n shop",
		"events of an unknown node":     "events --for node/node-9",
		"workload that has an owner":    "workload rs/cart-5dc9c6f44c -n shop",
		"workload of another kind":      "top sts cart -n shop",
		"search for workloads":          "top workloads -A --search CART -o name",
		"no name":                       "node",
		"address that is none":          "top nodes --server localhost",
	}
	var all strings.Builder
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		args := strings.Fields(cases[name])
		if !strings.Contains(cases[name], "--server") && name != "help" {
			args = append([]string{args[0], "--server", server, "--debug-server", server}, args[1:]...)
		}
		fmt.Fprintf(&all, "# %s: kubectl rollcall %s\n%s\n", name, cases[name], call(t.Context(), false, args...))
		if strings.Contains(cases[name], " -o ") {
			continue
		}
		var out strings.Builder
		run(t.Context(), &options{out: &out, err: io.Discard, now: func() time.Time { return now }}, "", args)
		for line := range strings.SplitSeq(out.String(), "\n") {
			if length(line) > pipeWidth {
				t.Errorf("%s: this line does not fit: %s", name, line)
			}
		}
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
		o := &options{out: &out, err: &out, watch: true, now: time.Now, connection: connection{server: "http://aggregator"}}
		ctx, cancel := context.WithTimeout(t.Context(), 2*watchEvery+time.Second)
		defer cancel()
		asked := 0
		err := o.show(ctx, func(context.Context, *client.Client) (report, error) {
			if asked++; asked == 2 {
				return nil, errors.New("it starts again")
			}
			return &diagnosis{Node: "node-1"}, nil
		})
		const healthy = "The agent of node-1 is healthy. For the node itself, see: kubectl rollcall problems\n"
		if want := healthy + "it starts again\n" + healthy; out.String() != want || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%q, %v; want %q", out.String(), err, want)
		}
	})
}

func TestWatchRedrawsInPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		o := &options{out: &out, err: &out, watch: true, now: time.Now, terminal: func() (int, int) { return 80, 5 }, connection: connection{server: "http://aggregator"}}
		ctx, cancel := context.WithTimeout(t.Context(), watchEvery+time.Second)
		defer cancel()
		_ = o.show(ctx, func(context.Context, *client.Client) (report, error) {
			return &diagnosis{Node: "n", Problems: []string{"a", "b", "c", "d"}, omitted: "A remark."}, nil
		})
		frame := home + wrapOff
		for _, line := range []string{"PROBLEMS OF n", "a", "… and 3 more lines", "A remark."} {
			frame += clearLine + line + "\n"
		}
		if want := clearScreen + strings.Repeat(frame+clearBelow+wrapOn, 2); out.String() != want {
			t.Errorf("got %q, want %q", &out, want)
		}
	})
}

func TestReleasedAggregator(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("unsampled") != "" {
			http.Error(w, `{"error":{"code":"invalid_parameter","message":"unknown parameter \"unsampled\""}}`, http.StatusBadRequest)
			return
		}
		http.Error(w, `{"error":{"code":"not_found","message":"no such path: /api/v1/top; try /api/v1/node or /api/v1/pod"}}`, http.StatusNotFound)
	}))
	defer server.Close()
	for _, line := range []string{"top pods", "node node-1", "pod cart", "events", "problems", "workload cart"} {
		if got := call(t.Context(), false, append(strings.Fields(line), "--server", server.URL)...); !strings.Contains(got, "update the aggregators") {
			t.Errorf("%s: %s", line, got)
		}
	}
}
