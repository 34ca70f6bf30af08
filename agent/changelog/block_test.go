package changelog

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func TestDecode(t *testing.T) {
	const first = `{"format":1,"watched":[{"from":946512000,"to":946512009}]}` + "\n"
	const cart = `{"histories":[{"kind":"Pod","name":"cart","versions":[{"serial":1,"at":5,"object":%s}]}]}`
	for name, tt := range map[string]struct{ text, err string }{
		"format 1":     {first + fmt.Sprintf(cart, `{"pod":{"spec":{},"phase":"Running"},"later":1}`), ""},
		"later format": {`{"format":2}` + "\n{}", "format 2"},
		"no log":       {first, "end of JSON"},
		"invalid log":  {first + fmt.Sprintf(cart, "{}"), "incomplete"},
		"many values":  {first + `{"events":[` + strings.Repeat("{},", maxValues) + "{}]}", "exceeds"},
	} {
		t.Run(name, func(t *testing.T) {
			var payload bytes.Buffer
			z := gzip.NewWriter(&payload)
			_, err := z.Write([]byte(tt.text))
			must(t, errors.Join(err, z.Close()))
			l, err := decode(payload.Bytes())
			if tt.err == "" {
				must(t, err)
				expect(t, l, "watched 0-9", "cart Running 0-9")
			} else if err == nil || !strings.Contains(err.Error(), tt.err) {
				t.Errorf("got %v, want %q", err, tt.err)
			}
		})
	}
}

// typical returns a version of a pod with two containers, and IDs that do not compress.
func typical(pod int, at int64, phase string) state.History {
	hash := func(seed string, n int) string { return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, seed, n))) }
	app := "app-" + hash("app", pod%40)[:8]
	h := version(app+"-"+hash("name", pod)[:15], at, phase)
	h.UID = hash("uid", pod)[:36]
	o := h.Versions[0].Object
	if o == nil {
		return h
	}
	o.Labels = state.Labels{{"app.kubernetes.io/instance", app}, {"app.kubernetes.io/name", app}, {"pod-template-hash", hash(app, 0)[:10]}}
	o.Owners = []state.Owner{{Kind: state.KindReplicaSet, Name: app + hash(app, 0)[:10]}, {Kind: state.KindDeployment, Name: app}}
	o.Pod.Conditions = []state.Condition{{Type: "PodScheduled", Status: "True", Since: start + at}, {Type: "Ready", Status: "True", Since: start + at}}
	amounts := state.Amounts{{Resource: "cpu", Value: 0.1}, {Resource: "memory", Value: 1 << 28}}
	for _, name := range []string{app, "proxy"} {
		image := "registry.example/shop/" + name + ":1.2.3"
		o.Pod.Spec.Containers = append(o.Pod.Spec.Containers, state.Container{Name: name, Image: image, Resources: state.Resources{Requests: amounts, Limits: amounts}})
		o.Pod.Containers = append(o.Pod.Containers, state.ContainerStatus{
			Name: name, ID: "containerd://" + hash(name, pod), Image: image, ImageID: image + "@sha256:" + hash(name, -1), Running: start + at,
		})
	}
	return h
}

// BenchmarkDay measures a node with 110 pods, on which 1100 pods are replaced in a day.
func BenchmarkDay(b *testing.B) {
	const pods, interval = 110, 24 * hour / 1100
	n := newNode(b, ample)
	var first []state.History
	for i := range pods {
		first = append(first, typical(i, 0, "Running"))
	}
	n.apply(whole(0, 1, first...))
	replace := func(n *node, i int) {
		at := int64(i) * interval
		n.apply(partial(at, at+interval+1, typical(i, at+1, "Succeeded"), typical(i, at+2, ""),
			typical(i+pods, at+3, "Pending"), typical(i+pods, at+4, "Creating"), typical(i+pods, at+5, "Running")))
	}
	for i := range 1100 {
		replace(n, i)
	}
	b.Run("query", func(b *testing.B) {
		for b.ReportAllocs(); b.Loop(); {
			n.read(0, 24*hour, noTail)
		}
		b.ReportMetric(float64(n.files().Bytes), "disk-bytes")
	})
	next := 1100
	b.Run("update", func(b *testing.B) {
		for b.ReportAllocs(); b.Loop(); next++ {
			replace(n, next)
		}
	})
}
