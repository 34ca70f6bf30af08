package silence

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

var (
	web  = state.Ref{Kind: state.KindDeployment, Namespace: "shop", Name: "web"}
	node = state.Ref{Kind: state.KindNode, Name: "node-1"}
	shop = state.Ref{Kind: state.KindNamespace, Name: "shop"}
	home = state.Ref{Kind: state.KindNamespace, Name: "rollcall"}
)

// on returns the silence in one annotation.
func on(object state.Ref, text string) []Silence {
	return Parse(object, map[string]string{Prefix + "id": text, "other": "x"}, home.Name)
}

// forever returns an annotation with further fields.
func forever(fields string) string { return `{` + fields + `"until": "never", "reason": "known"}` }

func TestInvalidAnnotations(t *testing.T) {
	for name, c := range map[string]struct {
		object     state.Ref
		text, want string
	}{
		"YAML":                   {web, "until: never", "not a JSON object"},
		"a misspelt field":       {web, forever(`"alerts": "A", `), "not a JSON object"},
		"two objects":            {web, forever("") + forever(""), "not a JSON object"},
		"no end":                 {web, `{"reason": "known"}`, "until must be"},
		"an end without a zone":  {web, `{"until": "2030-01-01T00:00:00", "reason": "known"}`, "until must be"},
		"the zero time":          {web, `{"until": "0001-01-01T00:00:00Z", "reason": "known"}`, "until must be"},
		"no reason":              {web, `{"until": "never", "reason": " "}`, "reason is missing"},
		"too long":               {web, forever(strings.Repeat(" ", MaxBytes)), "longer than"},
		"an unknown scope":       {web, forever(`"scope": "all", `), "scope must be"},
		"a node's namespace":     {node, forever(`"scope": "namespace", `), "needs an object in a namespace"},
		"a pod's namespace":      {state.Ref{Kind: state.KindPod, Namespace: "shop", Name: "a"}, forever(`"scope": "namespace", `), "other than a pod"},
		"a tenant's cluster":     {shop, forever(`"scope": "cluster", `), "Rollcall's own Namespace"},
		"a namesake of the home": {state.Ref{Kind: state.KindNode, Name: home.Name}, forever(`"scope": "cluster", `), "Rollcall's own Namespace"},
	} {
		t.Run(name, func(t *testing.T) {
			x := NewIndex(objects{})
			x.Set(c.object, on(c.object, c.text))
			if all := x.List(); len(all) != 1 || !strings.Contains(all[0].Error, c.want) {
				t.Errorf("got %+v, want the error %q", all, c.want)
			}
			if s := x.Find(alerts["deployment"], labels.EmptyLabels()); s != nil {
				t.Errorf("%+v matches", s)
			}
		})
	}
}

// objects holds objects by name.
type objects map[string]*state.Object

func (o objects) Current(kind state.Kind, namespace, name string) (state.Ref, *state.Object, bool) {
	latest := o.Latest(kind, namespace, name)
	return state.Ref{}, latest, latest != nil
}

func (o objects) Latest(_ state.Kind, namespace, name string) *state.Object {
	return o[namespace+"/"+name]
}

func withPod() objects {
	owners := []state.Owner{{Kind: state.KindReplicaSet, Name: "web-1"}, {Kind: web.Kind, Name: web.Name}}
	return objects{"shop/web-1-a": {Owners: owners, Pod: &state.Pod{Node: node.Name}}}
}

var alerts = map[string]labels.Labels{
	"pod":        labels.FromStrings("alertname", "Crash", "namespace", "shop", "pod", "web-1-a"),
	"deployment": labels.FromStrings("alertname", "Stuck", "namespace", "shop", "deployment", "web"),
	"namespace":  labels.FromStrings("alertname", "Quota", "namespace", "shop"),
	"neighbour":  labels.FromStrings("alertname", "Stuck", "namespace", "bank", "deployment", "web"),
	"node":       labels.FromStrings("alertname", "Down", "instance", "node-1"),
}

// expectSilenced checks which of the alerts are silenced.
func expectSilenced(t *testing.T, x *Index, want string) {
	t.Helper()
	var got []string
	for _, name := range []string{"pod", "deployment", "namespace", "neighbour", "node"} {
		if x.Find(alerts[name], labels.EmptyLabels()) != nil {
			got = append(got, name)
		}
	}
	if strings.Join(got, " ") != want {
		t.Errorf("silenced: %q, want %q", got, want)
	}
}

func TestScopes(t *testing.T) {
	for name, c := range map[string]struct {
		object       state.Ref
		fields, want string
	}{
		"a workload":             {web, "", "pod deployment"},
		"one alert":              {web, `"alert": "Crash", `, "pod"},
		"a node":                 {node, "", "pod node"},
		"a Namespace":            {shop, "", "pod deployment namespace"},
		"a workload's namespace": {web, `"scope": "namespace", `, "pod deployment namespace"},
		"Rollcall's Namespace":   {home, "", ""},
		"the cluster":            {home, `"alert": "Stuck", "scope": "cluster", `, "deployment neighbour"},
	} {
		t.Run(name, func(t *testing.T) {
			x := NewIndex(withPod())
			x.Replace(c.object.Kind, on(c.object, forever(c.fields)))
			expectSilenced(t, x, c.want)
			reserved := x.Find(alerts["deployment"], labels.FromStrings(ruleAnnotation, "administrators"))
			if (reserved != nil) != (name == "the cluster" || name == "a Namespace") {
				t.Errorf("an alert that only administrators may silence has %+v", reserved)
			}
			x.Replace(c.object.Kind, nil)
			expectSilenced(t, x, "")
		})
	}
}

func TestSilenceEndsOnTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := NewIndex(withPod())
		_, text := (&Silence{Until: time.Now().Add(time.Hour), Reason: "upgrade"}).Annotation()
		x.Set(web, on(web, text))
		time.Sleep(time.Hour - time.Second)
		expectSilenced(t, x, "pod deployment")
		time.Sleep(time.Second)
		expectSilenced(t, x, "")
		if all := x.List(); len(all) > 0 {
			t.Errorf("%+v are listed", all)
		}
	})
}

func TestAlertsOfDeletedObjectsStaySilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		known := withPod()
		x := NewIndex(known)
		x.Set(web, Parse(web, map[string]string{Prefix + "a": forever(""), Prefix + "b": forever(`"scope": "namespace", `)}, ""))
		expectSilenced(t, x, "pod deployment namespace")
		clear(known)
		x.Delete(web)
		time.Sleep(30 * time.Minute)
		expectSilenced(t, x, "pod deployment")
		if all := x.List(); len(all) > 0 {
			t.Errorf("%+v are listed", all)
		}
		x.Set(web, nil) // It is created again.
		expectSilenced(t, x, "")
	})
}

func TestTooManySilences(t *testing.T) {
	annotations := map[string]string{}
	for i := range 100 {
		annotations[fmt.Sprint(Prefix, "b", i)] = forever("")
	}
	x := NewIndex(objects{})
	x.Set(web, Parse(web, annotations, ""))
	if all := x.List(); len(all) != maxPerObject+1 || !strings.Contains(all[maxPerObject].Error, "this one has 100") {
		t.Errorf("got %+v", all)
	}
}

func TestNamespaceWithTooManySilences(t *testing.T) {
	x := NewIndex(objects{})
	pod := func(i int) state.Ref {
		return state.Ref{Kind: state.KindPod, Namespace: "shop", Name: fmt.Sprint("pod-", i)}
	}
	for i := range 2 * maxPerNamespace {
		x.Set(pod(i), on(pod(i), forever("")))
	}
	all := x.List()
	if len(all) != maxPerNamespace+1 || !slices.ContainsFunc(all, func(s Silence) bool { return strings.Contains(s.Error, "annotate workloads") }) {
		t.Errorf("%d silences are listed, or none has the error", len(all))
	}
	x.Set(web, on(web, forever("")))
	expectSilenced(t, x, "")
	x.Delete(pod(0))
	x.Set(web, on(web, forever("")))
	expectSilenced(t, x, "deployment")
}

func TestWorkloadLabels(t *testing.T) {
	rollout := state.Ref{Kind: "Rollout", Namespace: "shop", Name: "web"}
	autoscaler := state.Ref{Kind: state.KindAutoscaler, Namespace: "shop", Name: "by-load"}
	for name, c := range map[string]struct {
		labels   []string
		subject  state.Ref
		silenced bool
	}{
		"a Deployment":         {[]string{"workload_kind", "Deployment"}, web, true},
		"a custom kind":        {[]string{"workload_kind", "Rollout"}, rollout, false},
		"its autoscaler":       {[]string{"workload_kind", "Deployment", "horizontalpodautoscaler", "by-load"}, web, true},
		"one of its pods":      {[]string{"workload_kind", "Deployment", "pod", "a"}, state.Ref{Kind: state.KindPod, Namespace: "shop", Name: "a"}, true},
		"no kind":              {[]string{"horizontalpodautoscaler", "by-load"}, autoscaler, false},
		"a kind in lower case": {[]string{"workload_kind", "deployment"}, state.Ref{Namespace: "shop"}, false},
	} {
		l := labels.FromStrings(append(c.labels, "namespace", "shop", "workload", "web")...)
		x := NewIndex(objects{})
		x.Set(web, on(web, forever("")))
		silenced := x.Find(l, labels.EmptyLabels()) != nil
		if got := Subject(l); got != c.subject || silenced != c.silenced {
			t.Errorf("%s: got the subject %v, silenced: %t", name, got, silenced)
		}
	}
}

func TestOnlyItsOwnSilenceCoversWatchdog(t *testing.T) {
	alert := labels.FromStrings(labels.AlertName, watchdog)
	ofAll := Silence{ID: "all", Object: home, Scope: OfCluster}
	shorter := Silence{ID: "own", Object: home, Scope: OfCluster, Alert: watchdog, Until: time.Now().Add(time.Hour)}
	x := NewIndex(objects{})
	x.Set(home, []Silence{ofAll})
	if s := x.Find(alert, labels.EmptyLabels()); s != nil {
		t.Errorf("%+v covers it", s)
	}
	x.Set(home, []Silence{ofAll, shorter})
	if s := x.Find(alert, labels.EmptyLabels()); s == nil || s.ID != shorter.ID {
		t.Errorf("got %+v, want %+v", s, shorter)
	}
}
