package routes

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/rollcall-metrics/rollcall/aggregator/serving"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// set passes an object to a feed, and returns it in the type of that feed.
func set[O, T any](t *testing.T, feed *Feed[O, T], object []byte) *O {
	t.Helper()
	o := new(O)
	if err := yaml.Unmarshal(object, o); err != nil {
		t.Fatal(err)
	}
	item, _ := feed.Convert(o)
	feed.Set(item)
	return o
}

// loadObjects feeds an index with the recorded objects, and gives each served Service a pod. It returns the workloads by the
// status with which they respond.
func loadObjects(t *testing.T, index *serving.Index, served []string) map[string]state.Ref {
	t.Helper()
	var list struct {
		Items []json.RawMessage `json:"items"`
	}
	if err := yaml.Unmarshal(readFile(t, "testdata/objects.yaml"), &list); err != nil {
		t.Fatal(err)
	}
	var services []*corev1.Service
	for _, item := range list.Items {
		var u unstructured.Unstructured
		if err := u.UnmarshalJSON(item); err != nil {
			t.Fatal(err)
		}
		switch kind := u.GetKind(); kind {
		case "Service":
			services = append(services, set(t, Services(index, served), item))
		case "Ingress":
			set(t, Ingresses(index, served), item)
		case "IngressRoute", "TraefikService", "HTTPRoute":
			set(t, newCustomFeed(index, serving.Resource(kind+"s"), served), item)
		}
	}
	workloads := map[string]state.Ref{}
	for _, s := range services {
		w := state.Ref{Kind: state.KindDeployment, Namespace: s.Namespace, Name: s.Spec.Selector["app"]}
		if !w.Within(served) {
			continue
		}
		workloads[fmt.Sprint(s.Spec.Ports[0].TargetPort.IntVal-8000)] = w
		pod := &state.Object{Labels: state.LabelsOf(s.Spec.Selector), Owners: []state.Owner{{Kind: w.Kind, Name: w.Name}}}
		index.SetPod(serving.Pod{Namespace: w.Namespace, Name: w.Name, Object: pod, Template: &serving.Template{}})
	}
	return workloads
}

// matching returns the workloads that have a value among their attributed backends.
func matching(index *serving.Index, workloads map[string]state.Ref, value string) (all []state.Ref) {
	for _, w := range workloads {
		for _, b := range index.Workload(w.Namespace, state.Owner{Kind: w.Kind, Name: w.Name}).Backends {
			isAttributed := b.Naming == serving.ByTraefik && b.Unattributed == ""
			if isAttributed && regexp.MustCompile("^(?:"+b.Pattern+")$").MatchString(value) {
				all = append(all, w)
			}
		}
	}
	return all
}

func TestRecordedTraefik(t *testing.T) {
	// Two namespaces share the first name, and the others lack the namespace of their Service.
	unattributed := regexp.MustCompile(`^(shop-admin-api-80@kubernetes|default-backend@kubernetes|edge-central-.*)$`)
	series := regexp.MustCompile(`traefik_service_requests_total{code="(\d+)".*service="(.*)"`)
	recorded := series.FindAllStringSubmatch(string(readFile(t, "testdata/traefik.txt")), -1)
	if len(recorded) < 15 {
		t.Fatalf("only %d series are recorded", len(recorded))
	}
	for _, served := range [][]string{nil, {"shop", "edge"}} {
		t.Run("serving "+strings.Join(served, " and "), func(t *testing.T) {
			index := serving.NewIndex(nil)
			workloads := loadObjects(t, index, served)
			for _, s := range recorded {
				code, value := s[1], s[2]
				want := []state.Ref{workloads[code]}
				if unattributed.MatchString(value) {
					want = nil
				}
				if got := index.OwnersOfBackend(serving.ByTraefik, "", value); !slices.Equal(got, want) {
					t.Errorf("%s has the owners %v, want %v", value, got, want)
				}
				if got := matching(index, workloads, value); !slices.Equal(got, want) {
					t.Errorf("%s matches the patterns of %v, want %v", value, got, want)
				}
			}
		})
	}
}
