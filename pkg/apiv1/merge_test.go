package apiv1

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
)

// unread returns the source with all chunks of pods yet to be read.
func unread(t *testing.T, f *fake) *fake {
	t.Helper()
	var pods []laterPod
	for _, n := range f.nodes {
		for _, b := range n.Chunks {
			c, err := chunk.Parse(b)
			if err != nil {
				t.Fatal(err)
			}
			if c.Pod == (model.PodRef{}) {
				return f
			}
			pods = append(pods, laterPod{node: n.Node, ref: c.Pod, chunks: [][]byte{b}})
		}
	}
	changed := *f
	changed.parts = func(q *query.Request) iter.Seq2[*query.Part, error] {
		return read(slices.DeleteFunc(slices.Clone(pods), func(p laterPod) bool {
			return len(within(query.Reply{Chunks: p.chunks}, *q).Chunks) == 0
		}))
	}
	return &changed
}

// A laterPod is what is read of a pod on a node when it is its turn, and then perhaps an
// error.
type laterPod struct {
	node   string
	ref    model.PodRef
	chunks [][]byte
	err    error
}

// read reads pods one after the other, as an agent does for its own node. The bytes are
// gone after each step.
func read(pods []laterPod) iter.Seq2[*query.Part, error] {
	slices.SortStableFunc(pods, func(a, b laterPod) int {
		return cmp.Or(cmp.Compare(a.ref.Namespace, b.ref.Namespace), cmp.Compare(a.ref.Name, b.ref.Name), cmp.Compare(a.node, b.node))
	})
	return func(yield func(*query.Part, error) bool) {
		for _, pod := range pods {
			begin := query.Part{Node: pod.node, Chunk: chunk.Chunk{Header: chunk.Header{Pod: pod.ref}}}
			if !yield(&begin, nil) {
				return
			}
			for _, b := range pod.chunks {
				b = slices.Clone(b)
				p := begin
				c, err := query.Parse(b, true)
				if err == nil {
					p.Chunk = c
				}
				more := yield(&p, err)
				if clear(b); !more {
					return
				}
			}
			if pod.err != nil && !yield(&begin, pod.err) {
				return
			}
		}
	}
}

// What cannot be read when its turn comes makes its node a missing one; all
// else is there, of that pod, too.
func TestUnreadableLater(t *testing.T) {
	ref := model.PodRef{Namespace: "shop", Name: "web-0"}
	good := build(t, ref, 0, 4, "", "web")
	next := build(t, ref, 60, 4, "", "web")
	cases := map[string]laterPod{
		"error":           {chunks: [][]byte{good, next}, err: errors.New("bad disk")},
		"garbage":         {chunks: [][]byte{good, []byte("<html>"), next}},
		"empty":           {chunks: [][]byte{good, nil, next}},
		"cut":             {chunks: [][]byte{good, next, good[:len(good)-3]}},
		"chunk of a node": {chunks: [][]byte{good, build(t, model.PodRef{}, 0, 4, ""), next}},
	}
	for name, bad := range cases {
		t.Run(name, func(t *testing.T) {
			f := complete(fleet(t))
			bad.node, bad.ref = "node-4", ref
			pods := []laterPod{bad}
			for _, n := range f.nodes {
				for _, b := range n.Chunks {
					pods = append(pods, laterPod{node: n.Node, ref: mustParse(t, b).Pod, chunks: [][]byte{b}})
				}
			}
			f.parts = func(*query.Request) iter.Seq2[*query.Part, error] { return read(pods) }
			f.covered.Expected, f.covered.Answered = 3, 3
			const whole = "start=1795230000&end=1795231800"
			w := get(f, "/api/v1/pod/shop?"+whole)
			body := w.Body.String()
			if w.Code != 200 || !strings.Contains(body, `"answered":2,"complete":false,"missing":[{"node":"node-4","outcome":"truncated"`) ||
				strings.Count(body, `"timestamp"`) != 8+8+4 {
				t.Errorf("%d %s", w.Code, body)
			}
			for path, status := range map[string]int{
				"/api/v1/pod/shop?partial=deny&":      503,
				"/api/v1/pod/shop?partial=min:0.6&":   200,
				"/api/v1/pod/shop/web-0/nobody?":      200, // it may be in what cannot be read
				"/api/v1/pod/shop/cart/nobody?":       404,
				"/api/v1/pod/batch/job?partial=deny&": 503, // a node that cannot read all is missing
			} {
				if w := get(f, path+whole); w.Code != status {
					t.Errorf("%s: %d %s", path, w.Code, w.Body)
				}
			}
		})
	}
}

// What a node says of another time than it was asked for is no answer.
func TestAnotherTime(t *testing.T) {
	ref := podRef("shop", "web-0")
	for name, far := range map[string]int{"hours ago": -1200, "hours ahead": 1200, "the block before": -60, "the block after": 60} {
		f := complete(&fake{always: true, nodes: []query.Reply{
			{Node: "node-1", Known: true, Chunks: [][]byte{build(t, podRef("shop", "web-1"), 0, 8, "web")}},
			{Node: "node-2", Known: true, Chunks: [][]byte{build(t, ref, far, 2, "web")}},
		}})
		for path, status := range map[string]int{"/api/v1/pod?": 200, "/api/v1/pod/shop/web-0?": 200, "/api/v1/pod?partial=deny&": 503} {
			w := get(f, path+span)
			if w.Code != status || !strings.Contains(w.Body.String(), `{"node":"node-2","outcome":"truncated"`) {
				t.Errorf("%s, %s: %d %s", name, path, w.Code, w.Body)
			}
		}
	}
}

// A node that reports more slots than a day has is rendered in full.
func TestManySlots(t *testing.T) {
	const slots = 2 * 24 * 60 * 60 / 15
	var chunks [][]byte
	for at := 0; at < slots; at += 60 {
		chunks = append(chunks, build(t, model.PodRef{}, at, 60, ""))
	}
	f := complete(&fake{nodes: []query.Reply{{Node: "node-1", Chunks: chunks}, {Node: "node-2", Chunks: chunks}}})
	rest := get(f, fmt.Sprintf("/api/v1/node?start=%d&end=%d", t0, t0+15*slots)).Body.String()
	for at := range 2 * slots {
		want := fmt.Sprintf("%d", t0+15*(at%slots))
		_, after, found := strings.Cut(rest, `{"timestamp":`)
		if !found || !strings.HasPrefix(after, want+",") {
			t.Fatalf("point %d is %.30s, want %s", at, after, want)
		}
		rest = after
	}
}

// The client of a long answer goes away: what follows is not read.
func TestClientGoneBeforeAllIsRead(t *testing.T) {
	f, pods := complete(&fake{}), 0
	f.parts = func(*query.Request) iter.Seq2[*query.Part, error] {
		return func(yield func(*query.Part, error) bool) {
			for _, name := range []string{"a", "b", "c"} {
				pods++
				pod := laterPod{node: "node-1", ref: podRef("shop", name)}
				for block := range 96 {
					pod.chunks = append(pod.chunks, build(t, pod.ref, block*60, 60, "web"))
				}
				for p, err := range read([]laterPod{pod}) {
					if !yield(p, err) {
						return
					}
				}
			}
		}
	}
	w := &brokenPipe{header: http.Header{}}
	New(Config{Resolution: 15 * time.Second}, f).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/api/v1/pod?start=1795230000&window=24h", nil))
	if w.writes != 1 || pods != 2 { // the first is written when the second begins
		t.Errorf("%d writes to a client that is gone, %d pods read", w.writes, pods)
	}
}

func podRef(namespace, name string) model.PodRef {
	return model.PodRef{Namespace: namespace, Name: name, UID: "uid-1"}
}

func mustParse(t testing.TB, b []byte) chunk.Chunk {
	t.Helper()
	c, err := chunk.Parse(b)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// A part that cannot be read makes its node a missing one.
func TestUnreadablePart(t *testing.T) {
	b := build(t, podRef("shop", "cart"), 0, 8, "", "cart")
	f := complete(&fake{})
	f.nodes = []query.Reply{{Node: "node-1", Chunks: [][]byte{b[:len(b)-2]}}, {Node: "node-2", Chunks: [][]byte{build(t, podRef("shop", "web"), 0, 1, "web")}}}
	for path, status := range map[string]int{
		"/api/v1/pod?": 200, "/api/v1/pod?partial=deny&": 503, "/api/v1/pod/shop/cart/nobody?": 200,
	} {
		w := get(f, path+span)
		if w.Code != status || !strings.Contains(w.Body.String(), `"answered":1,"complete":false,"missing":[{"node":"node-1","outcome":"truncated"`) {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
}

// Of many samples only the newest is shown, if it is not of a slot that is being
// sampled, and not too old.
func TestLatest(t *testing.T) {
	for at, points := range map[int64]int{1795230105 + 8: 0, 1795230105 + 9: 2, 1795230105 + 9 + 45: 2, 1795230105 + 9 + 60: 0} {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(time.Unix(at, 0)))
			w := get(complete(fleet(t)), "/api/v1/pod/shop?latest=true")
			got := strings.Count(w.Body.String(), `"timestamp":1795230105`)
			if all := strings.Count(w.Body.String(), `"timestamp"`); w.Code != 200 || got != points || all > 2 || (points == 2 && all != 2) {
				t.Errorf("%d s after the newest slot began: %d %s", at-1795230105, w.Code, w.Body)
			}
		})
	}
	synctest.Test(t, latest)
	synctest.Test(t, func(t *testing.T) { // the slot ends just after the question
		time.Sleep(time.Until(time.Unix(1795230105+8, 0)))
		f := complete(fleet(t))
		f.answer.Slot = 1795230105
		if w := get(f, "/api/v1/pod/shop?latest=true"); strings.Count(w.Body.String(), `"timestamp":1795230105`) != 2 {
			t.Errorf("%d %s", w.Code, w.Body)
		}
	})
}

func latest(t *testing.T) {
	time.Sleep(time.Until(time.Unix(1795230125, 0)))
	f := complete(fleet(t))
	w := get(f, "/api/v1/pod/shop?latest=true&partial=deny&timeout=3s&node=node-1")
	const want = `{"pods":[{"namespace":"shop","name":"cart","node":"node-1","containers":[{"name":"cart","metrics":[{"timestamp":1795230105,"cpu":8,"memory":28672}]}]},` +
		`{"namespace":"shop","name":"web-0","node":"node-3","containers":[{"name":"web","metrics":[{"timestamp":1795230105,"cpu":8,"memory":28672}]}]}],`
	if w.Code != 200 || !strings.HasPrefix(w.Body.String(), want) {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	if q := f.asked; !q.Latest || q.Step != 0 || q.To%15 != 0 || q.To-q.From != 45 || q.Node != "node-1" || q.Metrics != model.MetricsOf(model.CPU, model.WorkingSet) {
		t.Errorf("asked %+v", q)
	}
	if age := time.Now().Unix() - f.asked.To; age < 9 || age > 25 {
		t.Errorf("the last slot that was sampled began %d s ago", age)
	}
}

// binned narrows the chunks of all nodes to steps, as agents do.
func binned(t *testing.T, f *fake, q model.Query) *fake {
	t.Helper()
	changed := &fake{answer: f.answer, covered: f.covered, nodes: slices.Clone(f.nodes)}
	for i := range changed.nodes {
		n := &changed.nodes[i]
		chunks := n.Chunks
		n.Chunks = nil
		r := columnar.NewPushdown(q, nodeOut{n})
		for _, b := range chunks {
			if err := r.Add(b); err != nil {
				t.Fatal(err)
			}
		}
		if err := r.End(); err != nil {
			t.Fatal(err)
		}
	}
	return changed
}

type nodeOut struct{ n *query.Reply }

func (o nodeOut) Chunk(b []byte) error {
	o.n.Chunks = append(o.n.Chunks, slices.Clone(b))
	return nil
}

func (o nodeOut) Binned(values, weights []byte) error {
	o.n.Steps = append(o.n.Steps, query.Steps{Values: slices.Clone(values), Weights: slices.Clone(weights)})
	return nil
}

// Steps that nodes made are shown as those that are made here; also if some
// nodes made them and others did not.
func TestBinned(t *testing.T) {
	for _, agg := range []model.Aggregate{model.Mean, model.Max, model.Min, model.Last} {
		q := model.Query{Pods: true, From: t0, To: t0 + 105, Step: 60, Agg: agg}
		path := "/api/v1/pod?step=1m&metrics=cpu,cpuTotal,networkRx&agg=" + string(agg) + "&" + span
		want := get(fleet(t), path)
		got := get(binned(t, fleet(t), q), path)
		half := binned(t, fleet(t), q)
		half.nodes[0] = fleet(t).nodes[0]
		for _, w := range []*httptest.ResponseRecorder{got, get(half, path)} {
			if w.Code != 200 || w.Body.String() != want.Body.String() {
				t.Errorf("%s: %d %s\nwant %s", agg, w.Code, w.Body, want.Body)
			}
		}
	}
}

// A pod that was on two nodes within one step has what both say of it, no
// matter where the step was made.
func TestStepOnTwoNodes(t *testing.T) {
	ref := podRef("shop", "web-0")
	f := complete(&fake{nodes: []query.Reply{
		{Node: "node-1", Chunks: [][]byte{build(t, ref, 0, 3, "web")}}, // 0, 1 and 2 pages
		{Node: "node-2", Chunks: [][]byte{build(t, ref, 2, 1, "web")}}, // 2
	}})
	q := model.Query{Pods: true, From: t0, To: t0 + 105, Step: 60, Agg: model.Mean}
	const path = "/api/v1/pod?step=1m&metrics=memory&" + span
	for _, source := range []*fake{f, binned(t, f, q)} {
		if w := get(source, path); !strings.Contains(w.Body.String(), `"metrics":[{"timestamp":1795230000,"memory":5120}]`) {
			t.Errorf("%s", w.Body)
		}
	}
	// Every slot for itself has only one sample.
	if w := get(f, "/api/v1/pod?metrics=memory&"+span); strings.Count(w.Body.String(), `"memory":8192`) != 1 {
		t.Errorf("%s", w.Body)
	}
}

// Steps that cannot be are no steps.
func TestUnreadableSteps(t *testing.T) {
	q := model.Query{From: t0, To: t0 + 105, Step: 60, Agg: model.Mean}
	good := binned(t, complete(nodeFleet(t)), q)
	b := good.nodes[0].Steps[0]
	cases := map[string]query.Steps{
		"empty":              {},
		"garbage":            {Values: []byte("<html>"), Weights: b.Weights},
		"values cut":         {Values: b.Values[:len(b.Values)-3], Weights: b.Weights},
		"weights cut":        {Values: b.Values, Weights: b.Weights[:len(b.Weights)-3]},
		"no weights":         {Values: b.Values},
		"garbage as weights": {Values: b.Values, Weights: []byte("<html>")},
		"slots":              {Values: nodeFleet(t).nodes[0].Chunks[0], Weights: nodeFleet(t).nodes[0].Chunks[0]},
		"of a pod":           {Values: build(t, podRef("a", "b"), 0, 1, ""), Weights: build(t, podRef("a", "b"), 0, 1, "")},
	}
	for name, bad := range cases {
		t.Run(name, func(t *testing.T) {
			f := binned(t, complete(nodeFleet(t)), q)
			f.nodes[0].Steps = []query.Steps{bad}
			if w := get(f, "/api/v1/node?step=1m&"+span); w.Code != 200 || !strings.Contains(w.Body.String(), `"answered":1,"complete":false,"missing":[{"node":"node-3","outcome":"truncated"`) {
				t.Errorf("%d %s", w.Code, w.Body)
			}
			if w := get(f, "/api/v1/node?step=1m&partial=deny&"+span); w.Code != 503 {
				t.Errorf("deny: %d %s", w.Code, w.Body)
			}
		})
	}
	if w := get(good, "/api/v1/node?step=1m&partial=deny&"+span); w.Code != 200 {
		t.Errorf("good steps: %d %s", w.Code, w.Body)
	}
	if w := get(good, "/api/v1/node?"+span); !strings.Contains(w.Body.String(), "steps where slots were asked for") {
		t.Errorf("nobody asked for steps: %d %s", w.Code, w.Body)
	}
}

// A pod may have any number of containers, in any order.
func TestManyContainers(t *testing.T) {
	f := complete(&fake{nodes: []query.Reply{{Node: "node-1"}}})
	for pod := range 3 {
		for block := range 2 {
			names := []string{""}
			for i := range 30 * (pod + 1) {
				names = append(names, fmt.Sprintf("container-%02d", i))
			}
			if block == 1 {
				slices.Reverse(names)
			}
			f.nodes[0].Chunks = append(f.nodes[0].Chunks, build(t, podRef("shop", fmt.Sprint("web-", pod)), block*60, 2, names...))
		}
	}
	var got struct {
		Pods []struct {
			Containers []struct {
				Name    string
				Metrics []struct{ Timestamp int64 }
			}
		}
	}
	if err := json.Unmarshal(get(f, "/api/v1/pod?start=1795230000&window=30m").Body.Bytes(), &got); err != nil || len(got.Pods) != 3 {
		t.Fatalf("%d pods, %v", len(got.Pods), err)
	}
	for i, pod := range got.Pods {
		if len(pod.Containers) != 30*(i+1) {
			t.Errorf("pod %d: %d containers", i, len(pod.Containers))
		}
		for j, c := range pod.Containers {
			if c.Name != fmt.Sprintf("container-%02d", j) || len(c.Metrics) != 4 || c.Metrics[0].Timestamp != t0 || c.Metrics[3].Timestamp != t0+915 {
				t.Errorf("pod %d: %+v", i, c)
			}
		}
	}
}

// A node that makes up names is found out before they take all memory.
func TestTooManyNames(t *testing.T) {
	const most = 4096
	f := complete(&fake{})
	n := query.Reply{Node: "node-1"}
	for i := range most/100 + 2 {
		names := make([]string, 100)
		for j := range names {
			names[j] = fmt.Sprintf("c-%d-%d", i, j)
		}
		n.Chunks = append(n.Chunks, build(t, podRef("shop", "cart"), 0, 1, names...))
	}
	f.nodes = append(f.nodes, n)
	w := get(f, "/api/v1/pod/shop/cart?"+span)
	if !strings.Contains(w.Body.String(), "more than 4096 containers in a pod") || strings.Count(w.Body.String(), `"c-`) > most {
		t.Errorf("%d %.300s", w.Code, w.Body)
	}
}
