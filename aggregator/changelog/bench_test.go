package changelog

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const benchNodes, benchPods = 5000, 150_000

func benchPod(i int, phase string) Change {
	c := pod(fmt.Sprintf("web-6d4cf56db6-%07d", i), fmt.Sprint("node-", i%benchNodes), phase, 0)
	c.Object.Labels = state.Labels{{"app", "web"}, {"pod-template-hash", "6d4cf56db6"}}
	c.Object.Pod.Spec.Containers = []state.Container{{Name: "web", Image: "example.com/web:1", Resources: state.Resources{Requests: state.Amounts{{Resource: "cpu", Value: 0.1}}}}}
	c.Object.Pod.Conditions = []state.Condition{{Type: "PodScheduled", Status: "True", Since: epoch}, {Type: "Ready", Status: "True", Since: epoch}}
	c.Object.Pod.Containers = []state.ContainerStatus{{Name: "web", ID: fmt.Sprintf("containerd://%064d", i), ImageID: fmt.Sprintf("example.com/web@sha256:%064d", 1), Running: epoch}}
	return c
}

func benchRecorder(at int64) *Recorder {
	var all []Change
	for i := range benchPods {
		all = append(all, benchPod(i, "Running"))
	}
	r := New(Config{})
	r.ReplaceAt(state.KindNode, at, nil)
	r.ReplaceAt(state.KindPod, at, all)
	return r
}

func heapMiB() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc) / (1 << 20)
}

// BenchmarkPresent reads the logs of all nodes, as an instant query does.
func BenchmarkPresent(b *testing.B) {
	now := time.Now().Unix()
	r, f := benchRecorder(now), &state.Filter{Period: period.Period{From: now, To: now + 1}, Kinds: []state.Kind{state.KindPod}}
	for b.Loop() {
		for _, node := range r.Nodes() {
			r.NodeLog(node, f)
		}
	}
}

// BenchmarkTurnover replaces one pod per iteration, 17 per simulated second. No agent takes the history.
func BenchmarkTurnover(b *testing.B) {
	r, i := benchRecorder(epoch), 0
	before := heapMiB()
	for ; b.Loop(); i++ {
		for _, c := range []Change{deleted(benchPod(i, "")), benchPod(benchPods+i, "Pending"), benchPod(benchPods+i, "Running")} {
			c.At = epoch + int64(i/17)
			r.Record(c)
		}
	}
	b.ReportMetric(before, "MiB-before")
	b.ReportMetric(heapMiB(), "MiB-after")
	runtime.KeepAlive(r)
}

// A pipeResponse passes the body of a response on as it is written.
type pipeResponse struct {
	*httptest.ResponseRecorder
	to io.Writer
}

func (p pipeResponse) Write(b []byte) (int, error) { return p.to.Write(b) }

// BenchmarkHandover includes the work of both aggregators.
func BenchmarkHandover(b *testing.B) {
	old, r := benchRecorder(epoch), benchRecorder(epoch+60)
	h := newHandover(r, old)
	h.cfg.Get = func(context.Context, roster.Member, string) (*http.Response, error) {
		body, w := io.Pipe()
		go serveTo(pipeResponse{httptest.NewRecorder(), w}, old, identity.Aggregator)
		return &http.Response{StatusCode: http.StatusOK, Body: body}, nil
	}
	for b.Loop() {
		if h.Run(b.Context()); h.status.From == "" {
			b.Fatal(h.status.Err)
		}
	}
}

// BenchmarkQuietSegment encodes a segment without changes, for a day's worth of departed nodes.
func BenchmarkQuietSegment(b *testing.B) {
	id, _ := newIdentities(b)
	r := watching(Config{})
	for i := range 6 * benchNodes {
		r.nodeLog(fmt.Sprintf("node-%05d", i))
	}
	file := extend(b, id, nil, r)
	for b.Loop() {
		b.ReportMetric(float64(len(extend(b, id, file, r))-len(file)), "B/segment")
	}
}
