package top

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog"
	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog/podlogtest"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/peer/states"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/top"
)

const (
	t0   = podlogtest.T0
	hour = 3600
)

func sourceOf(f *podlogtest.Fleet) *Source { return &Source{Reader: f.Reader()} }

// incident has four slots of a minute from t0. CPU in millicores equals memory in MiB:
//
//	cart-x7k2p  node-1  10 10 10 10  and 5 in a second container
//	cart-b9q4z  node-2  20 90 20 20  killed once
//	db-0        moves   40 40 60 60  from node-1 to node-2
//	dump-zzzzz  node-1   -  - 70  -  not in the log
//	late-qqqqq  node-2               never sampled
//	next-wwwww                       unscheduled
func incident(t *testing.T) *podlogtest.Fleet {
	f := new(podlogtest.Fleet)
	const cart = "ReplicaSet/cart-1 Deployment/cart"
	f.Start(t0-hour, "cart-x7k2p", cart, podlogtest.Label("tier", "web")).Uses(t, "app", t0, 4, 10).Uses(t, "proxy", t0, 4, 5)
	f.Start(t0-hour, "cart-b9q4z", cart, podlogtest.On("node-2")).Crashes(t0+70).Uses(t, "app", t0, 1, 20).Uses(t, "app", t0+60, 1, 90).Uses(t, "app", t0+120, 2, 20)
	f.Start(t0-hour, "db-0", "StatefulSet/db").Change(t0+100).Uses(t, "app", t0, 2, 40)
	f.Start(t0+110, "db-0", "StatefulSet/db", podlogtest.On("node-2")).Uses(t, "app", t0+120, 2, 60)
	f.Unseen("dump-zzzzz").Uses(t, "app", t0+120, 1, 70)
	f.Start(t0+10, "late-qqqqq", "Job/late", podlogtest.On("node-2")).Change(t0 + 20)
	f.Start(t0+10, "next-wwwww", "Job/next", podlogtest.On(""))
	for i, node := range []string{"node-1", "node-2"} {
		b := chunk.NewBuilder(chunk.Header{Block: model.BlockOf(t0), Resolution: time.Minute})
		for slot := range 4 {
			var s model.Sample
			s.Set(model.CPU, uint64(100*(i+1)+slot)*1_000_000)
			if err := b.Append(t0+60*int64(slot), []model.Sample{s}); err != nil {
				t.Fatal(err)
			}
		}
		f.Chunks[node] = append(f.Chunks[node], b.AppendChunk(nil))
	}
	return f
}

func getTop(s *Source, path string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	apiv1.New(apiv1.Config{Resolution: time.Minute, Top: s}, nil).
		ServeHTTP(w, httptest.NewRequest(http.MethodGet, fmt.Sprintf("/api/v1/top/%s&start=%d&end=%d", path, t0, t0+239), nil))
	return w
}

// describeTop returns a line for each item and one for the rest, with the values of CPU.
func describeTop(t *testing.T, body []byte) string {
	var r top.Result
	if err := json.Unmarshal(body, &r); err != nil {
		t.Fatalf("%v: %s", err, body)
	}
	text := func(v ...*float64) string { b, _ := json.Marshal(v); return strings.TrimSuffix(string(b), "null") }
	var out strings.Builder
	for _, i := range r.Items {
		line := fmt.Sprintln(i.Kind, i.Name, i.Container, i.Node, i.Workload.Name)
		if s := i.CPU; s != nil {
			line += fmt.Sprintf("%d-%d last=%s mean=%v peak=%v@%d change=%v %s", i.First-t0, i.Last-t0, text(s.Last), s.Mean, s.Peak, s.PeakAt-t0, s.Change, text(s.Points...))
		}
		line += fmt.Sprintf(" pods=%d restarts=%d kills=%d gone=%t", i.Pods, i.Restarts, i.OOMKills, i.Gone)
		line = strings.NewReplacer("pods=0", "", "restarts=0", "", "kills=0", "", "gone=false", "").Replace(line)
		fmt.Fprintln(&out, strings.Join(strings.Fields(line), " "))
	}
	return strings.TrimSpace(fmt.Sprintf("%stotal=%d %s", &out, r.Total, text(r.Sum.CPU.Points...)))
}

func TestRank(t *testing.T) {
	const (
		db     = "db-0 node-2 db 0-180 last=[60] mean=50 peak=60@120 change=20"
		killed = "cart-b9q4z node-2 cart 0-180 last=[20] mean=37.5 peak=90@60 change=70"
		steady = "cart-x7k2p node-1 cart 0-180 last=[15] mean=15 peak=15@0 change=0"
		dump   = "dump-zzzzz node-1 120-120 last=[null] mean=70 peak=70@120 change=70"
		kills  = " restarts=1 kills=1\n"
		carts  = "Deployment cart 0-180 last=[35] mean=52.5 peak=105@60 change=70"
	)
	source := sourceOf(incident(t))
	for path, want := range map[string]string{
		"pods?limit=0":                          db + "\n" + killed + kills + steady + "\n" + dump + " gone=true\ntotal=4",
		"pods?limit=1&by=peak":                  killed + kills + "total=4",
		"pods?limit=1&sort=name":                killed + kills + "total=4",
		"pods?limit=2&by=change":                killed + kills + dump + " gone=true\ntotal=4",
		"pods?labelSelector=tier":               steady + "\ntotal=1",
		"pods?workload=statefulset/db":          db + "\ntotal=1",
		"pods?q=shop/la":                        "late-qqqqq node-2 late gone=true\ntotal=1",
		"pods?q=next":                           "next-wwwww next\ntotal=1",
		"pods?namespace=other":                  "total=0",
		"pods?node=node-1&q=db":                 "db-0 node-1 db 0-60 last=[null] mean=40 peak=40@0 change=40 gone=true\ntotal=1",
		"pods?limit=2&by=mean&step=3m":          dump + " [23.333,null] gone=true\n" + db + " [46.667,60]\ntotal=4 [128.333,95]",
		"pods?q=b9q&step=3m&agg=max":            killed + " [90,20]" + kills + "total=1 [43.333,20]",
		"containers?q=x7k":                      "cart-x7k2p app node-1 cart 0-180 last=[10] mean=10 peak=10@0 change=0\ncart-x7k2p proxy node-1 cart 0-180 last=[5] mean=5 peak=5@0 change=0\ntotal=2",
		"namespaces?step=3m":                    "shop 0-180 last=[95] mean=120 peak=165@120 change=90 [128.333,95] pods=3" + kills + "total=1 [128.333,95]",
		"workloads?q=cart&step=3m&agg=max":      carts + " [105,35] pods=2" + kills + "total=1 [58.333,35]",
		"workloads?sort=memory&by=peak&limit=2": carts + " pods=2" + kills + "dump 120-120 last=[null] mean=70 peak=70@120 change=70 gone=true\ntotal=3",
		"nodes?limit=1&step=3m":                 "node-2 0-180 last=[203] mean=201.5 peak=203@180 change=3 [201,203]\ntotal=2 [302,306]",
	} {
		if got := describeTop(t, getTop(source, path).Body.Bytes()); got != want {
			t.Errorf("%s returns\n%s\nwant\n%s", path, got, want)
		}
	}
}

// noProbes is a fleet whose nodes time out in all probes.
type noProbes struct{ podlog.Fleet }

func (f noProbes) ParallelStates(ctx context.Context, q states.Query, timeout time.Duration, add func(string, []byte) error) (coverage.Coverage, error) {
	if len(q.Top.Probes) > 0 {
		return coverage.Coverage{Expected: 1, Missing: []coverage.Missing{{Node: "node-1", Outcome: coverage.Timeout}}}, nil
	}
	return f.Fleet.ParallelStates(ctx, q, timeout, add)
}

func TestRankPeaksOfADay(t *testing.T) {
	failing := sourceOf(incident(t))
	failing.Fleet = noProbes{failing.Fleet}
	small := sourceOf(incident(t))
	small.Memory = budget.NewMemory(1<<20, 800)
	for name, c := range map[string]struct {
		source    *Source
		path      string
		want, not string
	}{
		"namespace":            {sourceOf(incident(t)), "namespaces?", `"peak":165,`, "peakAtMost"},
		"workload":             {sourceOf(incident(t)), "workloads?q=cart", `"peak":105,`, "peakAtMost"},
		"p95 of slots":         {sourceOf(incident(t)), "namespaces?", `"p95":165,`, "p95Step"},
		"p95 of means":         {sourceOf(incident(t)), "namespaces?p95=means", `"p95Step":360`, "peakAtMost"},
		"failed probes":        {failing, "namespaces?", `"peakAtMost":`, "timeout"},
		"no memory for bounds": {small, "namespaces?", `"peakStep":360`, "peakAtMost"},
	} {
		w := httptest.NewRecorder()
		target := fmt.Sprintf("/api/v1/top/%s&window=24h&end=%d", c.path, t0+239)
		apiv1.New(apiv1.Config{Resolution: time.Minute, Top: c.source}, nil).ServeHTTP(w, httptest.NewRequest(http.MethodGet, target, nil))
		if got := w.Body.String(); !strings.Contains(got, c.want) || strings.Contains(got, c.not) {
			t.Errorf("%s: want %s and no %s in %s", name, c.want, c.not, got)
		}
	}
}

func TestRankPodThatWaitsIsNotGone(t *testing.T) {
	f := incident(t)
	f.Start(t0-hour, "mailer", "").Uses(t, "app", t0, 1, 8).Change(t0+30, podlogtest.Terminates(t0+30, "Error", "Running"))
	const want = "mailer node-1 mailer 0-0 last=[null] mean=8 peak=8@0 change=8\ntotal=1"
	if got := describeTop(t, getTop(sourceOf(f), "pods?q=mailer").Body.Bytes()); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestRankWithoutStatesOrMemory(t *testing.T) {
	unwatched, unrecorded, small := incident(t), incident(t), sourceOf(incident(t))
	unwatched.Since, unrecorded.WatchErr, small.Memory = t0+60, errors.New("no API server"), budget.NewMemory(1<<20, 1000)
	for _, c := range []struct {
		source *Source
		path   string
		status int
		want   string
	}{
		{sourceOf(unwatched), "pods?partial=deny", http.StatusOK, `"statesError":"the states of Kubernetes objects are incomplete`},
		{sourceOf(unwatched), "pods?partial=deny&labelSelector=tier", http.StatusServiceUnavailable, "no aggregator watched"},
		{sourceOf(unwatched), "workloads?limit=1", http.StatusOK, `"complete":false`},
		{sourceOf(unrecorded), "namespaces?limit=1", http.StatusOK, `"peakStep":15`},
		{sourceOf(unrecorded), "workloads?limit=1", http.StatusServiceUnavailable, "no API server"},
		{small, "pods?limit=0", http.StatusBadRequest, "use a lower limit"},
		{small, "pods?labelSelector=a%20b", http.StatusBadRequest, "labelSelector"},
		{small, "pods?by=p95", http.StatusBadRequest, "last, mean, peak, change"},
		{small, "namespaces?p95=all", http.StatusBadRequest, "means, slots"},
		{sourceOf(incident(t)), "workloads?limit=1&sort=name&also=cpu:peak", http.StatusOK, `"also":[{"namespace":"shop","name":"dump"`},
		{small, "workloads?also=cpu", http.StatusBadRequest, "such as cpu:mean"},
		{small, "pods?also=cpu:mean", http.StatusBadRequest, "only for namespaces and workloads"},
		{small, "pods?limit=-1", http.StatusBadRequest, "limit"},
		{small, "nodes?namespace=shop", http.StatusBadRequest, "not for nodes"},
		{small, "volumes?limit=1", http.StatusNotFound, "is not one of nodes"},
	} {
		if w := getTop(c.source, c.path); w.Code != c.status || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s: status %d, want %d and %q: %s", c.path, w.Code, c.status, c.want, w.Body)
		}
	}
}
