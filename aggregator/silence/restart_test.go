package silence

import (
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// recorded has a version of every object. Either all of them exist, or none.
type recorded struct{ exists bool }

func (recorded) Latest(state.Kind, string, string) *state.Object { return &state.Object{} }

func (r recorded) Current(state.Kind, string, string) (state.Ref, *state.Object, bool) {
	return state.Ref{}, nil, r.exists
}

func TestStillCovers(t *testing.T) {
	for name, c := range map[string]struct {
		earlier               Silence
		exists, awaited, want bool
	}{
		"the object is deleted":           {earlier: Silence{Object: web}, want: true},
		"its kind is not listed yet":      {earlier: Silence{Object: web}, exists: true, awaited: true, want: true},
		"the annotation is removed":       {earlier: Silence{Object: web}, exists: true},
		"the silence has expired":         {earlier: Silence{Object: web, Until: time.Unix(1, 0)}},
		"the object is no longer related": {earlier: Silence{Object: node}},
	} {
		t.Run(name, func(t *testing.T) {
			x := NewIndex(recorded{c.exists})
			if c.awaited {
				x.Await(web.Kind)
			}
			got := x.StillCovers(c.earlier, labels.FromStrings("namespace", "shop", "deployment", "web"), labels.EmptyLabels())
			if got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}

func TestSilenceOnAMonitor(t *testing.T) {
	object := state.Ref{Kind: state.KindServiceMonitor, Namespace: "shop", Name: "web"}
	alertOf := func(namespace, kind string) labels.Labels {
		return labels.FromStrings("namespace", namespace, "kind", kind, "name", "web")
	}
	own := alertOf("shop", "ServiceMonitor")
	none := labels.EmptyLabels()
	s := Silence{ID: "a", Object: object}
	x := NewIndex(recorded{})
	x.Await(object.Kind)
	if !x.StillCovers(s, own, none) {
		t.Error("the silence ends before the first list")
	}

	x.Replace(object.Kind, []Silence{s})
	if x.Find(own, none) == nil || Subject(own) != object {
		t.Errorf("the alert is not silenced, or is about %v", Subject(own))
	}
	for _, other := range []labels.Labels{alertOf("blog", "ServiceMonitor"), alertOf("shop", "PodMonitor")} {
		if x.Find(other, none) != nil {
			t.Errorf("%v is silenced", other)
		}
	}
	if got := Subject(alertOf("shop", "HelmRelease")); got.Name != "" {
		t.Errorf("an alert about another kind has the subject %v", got)
	}

	x.Set(object, nil)
	if x.StillCovers(s, own, none) {
		t.Error("the silence outlasts its annotation")
	}
}
