package resources

import (
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

type converter func(t *testing.T, object []byte) *state.Resource

func decoding[T any](convert func(*T) *state.Resource) converter {
	return func(t *testing.T, object []byte) *state.Resource {
		t.Helper()
		typed := new(T)
		if err := yaml.UnmarshalStrict(object, typed); err != nil {
			t.Fatal(err)
		}
		return convert(typed)
	}
}

var converters = map[state.Kind]converter{
	state.KindDeployment: decoding(ConvertDeployment), state.KindReplicaSet: decoding(ConvertReplicaSet),
	state.KindStatefulSet: decoding(ConvertStatefulSet), state.KindDaemonSet: decoding(ConvertDaemonSet),
	state.KindJob: decoding(ConvertJob), state.KindCronJob: decoding(ConvertCronJob),
	state.KindAutoscaler: decoding(ConvertAutoscaler), state.KindBudget: decoding(ConvertBudget),
	state.KindQuota: decoding(ConvertQuota), state.KindNamespace: decoding(ConvertNamespace),
	state.KindClaim: decoding(ConvertClaim), state.KindVolume: decoding(ConvertVolume),
}

// examples returns the log of the objects in testdata.
func examples(t *testing.T) *state.Log {
	t.Helper()
	var objects []json.RawMessage
	file, err := os.ReadFile("testdata/objects.yaml")
	if err == nil {
		err = yaml.Unmarshal(file, &objects)
	}
	if err != nil {
		t.Fatal(err)
	}
	log := &state.Log{Watched: period.Set{{From: 1, To: 2}}}
	for _, object := range objects {
		var meta metav1.PartialObjectMetadata
		if err := json.Unmarshal(object, &meta); err != nil {
			t.Fatal(err)
		}
		ref := state.Ref{Kind: state.Kind(meta.Kind), Namespace: meta.Namespace, Name: meta.Name}
		o := &state.Object{Created: 100, Deleting: 200, Labels: state.Labels{{"team", "a"}}, Resource: converters[ref.Kind](t, object)}
		if !reflect.DeepEqual(o.Resource, converters[ref.Kind](t, object)) {
			t.Errorf("two conversions of %v differ", ref)
		}
		log.Histories = append(log.Histories, state.History{Ref: ref, Versions: []state.Version{{At: 1, Object: o}}})
	}
	slices.SortFunc(log.Histories, func(a, b state.History) int { return a.Compare(b.Ref) })
	return log
}

func TestSamplesAreInTheCatalogue(t *testing.T) {
	for _, h := range examples(t).Histories {
		for _, s := range h.Last().Resource.Samples {
			f := kubemetrics.Lookup(s.Metric)
			if f == nil || f.Kind != h.Kind || slices.ContainsFunc(s.Labels, func(l [2]string) bool { return !slices.Contains(f.Labels, l[0]) }) {
				t.Errorf("the catalogue lacks %v of %v", s, h.Ref)
			}
		}
	}
}

func TestSeries(t *testing.T) {
	log := examples(t)
	var got strings.Builder
	for _, f := range kubemetrics.Families() {
		if f.Kind == state.KindPod || f.Kind == state.KindNode {
			continue
		}
		before := got.Len()
		err := (&kubemetrics.Selection{Families: []string{f.Name}}).Each(log, func(s kubemetrics.Series) error {
			var pairs []string
			for _, l := range s.Labels {
				if l[0] != "__name__" && l[0] != "job" {
					pairs = append(pairs, fmt.Sprintf("%s=%q", l[0], l[1]))
				}
			}
			fmt.Fprintf(&got, "%s{%s} %v\n", f.Name, strings.Join(pairs, ","), s.Spans[0].Value)
			return nil
		})
		if err != nil || got.Len() == before {
			t.Errorf("%s has no series: %v", f.Name, err)
		}
	}
	golden.Compare(t, "series.txt", got.String())
}

// The generations of the examples differ from their revisions, because scaling changes a generation too.
func TestRevisionsAndImages(t *testing.T) {
	var got []string
	for _, h := range examples(t).Histories {
		if r := h.Last().Resource; r.Revision != "" || r.Images != nil {
			got = append(got, fmt.Sprint(h.Kind, " ", r.Revision, " ", r.Images))
		}
	}
	if want := []string{"DaemonSet 3 [logs:3]", "Deployment 2 [web:2 log:1]", "StatefulSet db-b [db:2]"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestProgressDeadline(t *testing.T) {
	for declared, want := range map[int]int32{60: 0, 600: 0, 1800: 1800, 1<<31 - 1: 0} {
		object := fmt.Appendf(nil, `{"spec": {"progressDeadlineSeconds": %d}}`, declared)
		if got := converters[state.KindDeployment](t, object).ProgressDeadline; got != want {
			t.Errorf("a deadline of %d s is recorded as %d, want %d", declared, got, want)
		}
	}
}

func TestEmptyObjects(t *testing.T) {
	for kind, convert := range converters {
		if o := convert(t, []byte("{}")); o == nil {
			t.Errorf("an empty %s has no resource", kind)
		}
	}
}
