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
	const first = `{"format":1,"watched":[{"from":946512000,"to":946512009}],"histories":1,"events":1}
{"kind":"Pod","name":"cart","versions":1}
`
	const version, event = `{"serial":1,"at":5,"object":{"pod":{"spec":{},"phase":"Running"},"later":1}}`, `
{"uid":"1","reason":"BackOff","last":946512003}`
	for name, tt := range map[string]struct{ text, err string }{
		"format 1":     {first + version + event, ""},
		"later format": {`{"format":2}`, "format 2"},
		"cut short":    {first + version, "EOF"},
		"invalid log":  {first + `{"object":{}}` + event, "incomplete"},
		"many values":  {first + `{"object":{"owners":[` + strings.Repeat("{},", maxText/bytesPerValue) + "{}]}}", "exceeds"},
	} {
		t.Run(name, func(t *testing.T) {
			var payload bytes.Buffer
			z := gzip.NewWriter(&payload)
			_, err := z.Write([]byte(tt.text))
			must(t, errors.Join(err, z.Close()))
			d := newDecoder(&state.Filter{Kinds: kinds()})
			l, err := d.decodeAll(newID(0), [][]byte{payload.Bytes()})
			if tt.err == "" {
				must(t, err)
				expect(t, l, "watched 0-9", "cart Running 0-9", "BackOff 3")
			} else if err == nil || !strings.Contains(err.Error(), tt.err) {
				t.Errorf("got %v, want %q", err, tt.err)
			}
		})
	}
}

func TestDecoderSelectsAndReuses(t *testing.T) {
	u := whole(0, 9, version("cart", 1, "Pending"), version("cart", 2, "Running"), version("job", 3, "Running"))
	u.Events = []state.Event{{UID: "1", Object: u.Histories[0].Ref}, {UID: "2", Object: u.Histories[1].Ref}}
	d := newDecoder(&state.Filter{Kinds: kinds(), Name: "cart"})
	var running []*state.Object
	for _, block := range []state.Log{u.Log, during(&u.Log, span(5, 9))} {
		payload, err := encode(block)
		must(t, err)
		l, err := d.decodeAll(newID(0), [][]byte{payload})
		if err != nil || len(l.Histories) != 1 || l.Histories[0].Last().Pod.Phase != "Running" || len(l.Events) > 1 {
			t.Fatalf("got %q, %v; want only cart", describe(l), err)
		}
		running = append(running, l.Histories[0].Last())
	}
	if running[0] != running[1] {
		t.Error("the repeated state was decoded again")
	}
}

func TestSealRejects(t *testing.T) {
	l := whole(0, 9, version("cart", 1, strings.Repeat("x", maxLogText/2))).Log
	entry, err := encodeEntry(l, new(newRoom(maxLogText)))
	must(t, err)
	closed, err := encode(l)
	must(t, err)
	_, err = Seal(newID(start), [][]byte{entry})
	must(t, err)
	for name, entries := range map[string][][]byte{
		"no entry":       nil,
		"empty entry":    {entry, nil},
		"cut short":      {entry[:len(entry)-1]},
		"closed block":   {closed},
		"too much text":  {entry, entry},
		"claims 256 MiB": {[]byte("\x01\xff\xff\xff\x7f")},
	} {
		if _, err := Seal(newID(start), entries); err == nil {
			t.Errorf("%s: no error", name)
		}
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
	replace := func(from, to int) {
		var changes []state.History
		for i := from; i < to; i++ {
			at := int64(i) * interval
			changes = append(changes, typical(i, at+1, "Succeeded"), typical(i, at+2, ""),
				typical(i+pods, at+3, "Pending"), typical(i+pods, at+4, "Creating"), typical(i+pods, at+5, "Running"))
		}
		n.apply(partial(int64(from)*interval, int64(to)*interval+1, changes...))
	}
	for i := 0; i < 1100; i += 10 {
		replace(i, i+10)
	}
	for name, kind := range map[string]state.Kind{"pods": state.KindPod, "node": state.KindNode} {
		b.Run(name, func(b *testing.B) {
			for b.ReportAllocs(); b.Loop(); {
				_, err := n.Read(b.Context(), "a", &state.Filter{Period: span(0, 24*hour), Kinds: []state.Kind{kind}}, noTail, func() {})
				must(b, err)
			}
			b.ReportMetric(float64(n.files().Bytes), "disk-bytes")
		})
	}
	next := 1100
	b.Run("update", func(b *testing.B) {
		for b.ReportAllocs(); b.Loop(); next++ {
			replace(next, next+1)
		}
	})
}
