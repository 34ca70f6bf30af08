package released

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/yaml"

	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

// An object is what others refer to of one in the manifests: kustomize overlays,
// selectors, NetworkPolicies, kubectl.
type object struct {
	Kind     string
	Metadata struct {
		Name, Namespace string
		Labels          map[string]string
	}
	Spec struct {
		Selector any
		Template struct {
			Metadata struct{ Labels map[string]string }
			Spec     struct{ InitContainers, Containers []struct{ Name string } }
		}
	}
	// Of a Kustomization: what it gives to all objects.
	Namespace string
	Labels    []struct{ Pairs map[string]string }
}

// Objects of the manifests keep their names and labels, as testdata/manifests.txt has
// them.
func TestManifests(t *testing.T) {
	root := filepath.Join("..", "..", "..", "manifests")
	files, err := filepath.Glob(filepath.Join(root, "*", "*.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	components, err := filepath.Glob(filepath.Join(root, "components", "*", "*.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	all := Interfaces{}
	for _, file := range append(files, components...) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		dir, err := filepath.Rel(root, filepath.Dir(file))
		if err != nil {
			t.Fatal(err)
		}
		for documents := yaml.NewYAMLOrJSONDecoder(bytes.NewReader(text), 4096); ; {
			var o object
			err := documents.Decode(&o)
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatalf("%s: %v", file, err)
			}
			if o.Kind != "" {
				o.note(all, filepath.ToSlash(dir))
			}
		}
	}
	golden.Keep(t, "manifests.txt", all)
}

// note adds the object, and its labels and containers one by one: more of them are fine.
func (o *object) note(all Interfaces, dir string) {
	name := strings.TrimSpace(dir + " " + o.Kind + " " + o.Metadata.Name)
	all[name] = ""
	if ns := o.Metadata.Namespace + o.Namespace; ns != "" {
		all[name] = "namespace " + ns
	}
	labels := func(what string, labels map[string]string) {
		for label, value := range labels {
			all[name+", "+what+" "+label] = value
		}
	}
	labels("label", o.Metadata.Labels)
	for _, l := range o.Labels {
		labels("label of all", l.Pairs)
	}
	if o.Spec.Selector != nil {
		all[name+", selector"] = fmt.Sprint(o.Spec.Selector)
	}
	pod := &o.Spec.Template
	labels("label of pods", pod.Metadata.Labels)
	for _, c := range append(pod.Spec.InitContainers, pod.Spec.Containers...) {
		all[name+", container "+c.Name] = ""
	}
}
