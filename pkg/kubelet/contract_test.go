package kubelet

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	statsapi "k8s.io/kubelet/pkg/apis/stats/v1alpha1"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// decodedAs decodes a document, and checks against the judge.
func decodedAs(t *testing.T, summary *statsapi.Summary) verdict {
	t.Helper()
	body, err := json.Marshal(summary)
	if err != nil {
		t.Fatal(err)
	}
	scrape, skipped, err := Decode(body)
	if err != nil || len(skipped) > 0 {
		t.Fatalf("notes %q, error %v", skipped, err)
	}
	want, err := judge(body)
	if err != nil {
		t.Fatal(err)
	}
	got := flatten(t, scrape)
	compare(t, got, want)
	return got
}

// TestLightForm: what the light form leaves out is absent, not 0.
func TestLightForm(t *testing.T) {
	scrape, _, err := Decode(recordedLight(t))
	if err != nil {
		t.Fatal(err)
	}
	for _, g := range scrape.Groups {
		for i := range g.Samples {
			s := &g.Samples[i]
			for _, m := range []model.Metric{model.CPU, model.CPUTotal, model.WorkingSet, model.Swap} {
				if !s.Has(m) {
					t.Errorf("%v %q has no %v", g.Pod, s.Name, m)
				}
			}
			for _, m := range []model.Metric{model.NetworkRx, model.NetworkTx, model.RootFS, model.Logs, model.Ephemeral, model.PSIIOSome, model.PSIIOFull} {
				if s.Has(m) {
					t.Errorf("%v %q has %v", g.Pod, s.Name, m)
				}
			}
		}
	}
}

// TestOrderOfPods: it changes from answer to answer, and means nothing.
func TestOrderOfPods(t *testing.T) {
	var summary statsapi.Summary
	if err := json.Unmarshal(recordedFull(t)[0], &summary); err != nil {
		t.Fatal(err)
	}
	want := decodedAs(t, &summary)
	random := rand.New(rand.NewPCG(1, 1))
	random.Shuffle(len(summary.Pods), reflect.Swapper(summary.Pods))
	if got := decodedAs(t, &summary); !reflect.DeepEqual(got, want) {
		t.Error("another order of the pods, another scrape")
	}
}

// TestAnyFieldMissing: whatever single field is missing, null or of another
// type, and whatever is added that nobody knows, costs at most the pod
// that it belongs to. It never costs the node, another pod or the response.
func TestAnyFieldMissing(t *testing.T) {
	var document map[string]any
	numbers := json.NewDecoder(strings.NewReader(wholeDocument))
	numbers.UseNumber() // a float64 would round the largest counters out of range
	if err := numbers.Decode(&document); err != nil {
		t.Fatal(err)
	}
	// One pod that is altered, and one that must not suffer.
	document["pods"] = []any{document["pods"].([]any)[0], map[string]any{
		"podRef": map[string]any{"namespace": "other", "name": "other", "uid": "other"}, "cpu": map[string]any{"usageNanoCores": 1},
	}}
	tried := 0
	try := func(path string, entities int) {
		tried++
		body, err := json.Marshal(document)
		if err != nil {
			t.Fatal(err)
		}
		scrape, _, err := Decode(body)
		if strings.HasPrefix(path, ".node ") {
			return // without a node it is not the Summary API
		}
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		unhurt := slices.ContainsFunc(scrape.Groups, func(g model.PodSamples) bool { return g.Pod.Name == "other" && g.Samples[0].Has(model.CPU) })
		if !unhurt && !strings.HasPrefix(path, ".pods ") || scrape.Entities() < entities {
			t.Errorf("%s: %d entities are left", path, scrape.Entities())
		}
		if scrape.Groups[0].Pod != (model.PodRef{}) {
			t.Errorf("%s: the node is lost", path)
		}
		if strings.HasPrefix(path, ".node.") && scrape.Entities() != 5 {
			t.Errorf("%s: the node's field has cost a pod or a container", path)
		}
	}
	var walk func(path string, value any)
	walk = func(path string, value any) {
		switch value := value.(type) {
		case map[string]any:
			for name, before := range value {
				at := path + "." + name
				delete(value, name)
				try(at+" missing", 1)
				for _, other := range []any{nil, "x", -1, 1.5, true, []any{}, []any{1, "x", nil}, map[string]any{}, map[string]any{"x": 1}} {
					value[name] = other
					try(fmt.Sprintf("%s = %v", at, other), 1)
				}
				value[name] = before
				walk(at, before)
			}
			value["volumeHealthStats"] = map[string]any{"abnormal": []any{map[string]any{}}}
			try(path+" with more", 5)
			delete(value, "volumeHealthStats")
		case []any:
			if len(value) > 0 {
				walk(path+"[0]", value[0])
			}
		}
	}
	try("unaltered", 5)
	walk("", document)
	if tried < 500 {
		t.Errorf("only %d documents", tried)
	}
}
