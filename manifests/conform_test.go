package manifests

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// schemas returns a folder with a JSON schema for each kind of object that Kubernetes knows.
// They are made of the OpenAPI document in Kubernetes' sources, of the version that clusters
// in tests have.
var schemas = sync.OnceValues(func() (dir string, err error) {
	out, err := exec.Command("go", "mod", "download", "-C", "../e2e/cluster/kubernetes", "-json", "k8s.io/kubernetes").Output()
	if err != nil {
		return "", err
	}
	var module struct{ Dir string }
	if err := json.Unmarshal(out, &module); err != nil {
		return "", err
	}
	text, err := os.ReadFile(filepath.Join(module.Dir, "api/openapi-spec/swagger.json"))
	if err != nil {
		return "", err
	}
	var api struct {
		Definitions map[string]map[string]any `json:"definitions"`
	}
	if err := json.Unmarshal(text, &api); err != nil {
		return "", err
	}
	if dir, err = filepath.Abs(filepath.Join(tools, "schemas")); err != nil {
		return "", err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	write := func(name string, schema any) error {
		text, err := json.Marshal(schema)
		if err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(dir, name+".json"), text, 0o644)
	}
	for name, d := range api.Definitions {
		if d["properties"] != nil {
			d["additionalProperties"] = false
		}
		kinds, _ := d["x-kubernetes-group-version-kind"].([]any)
		if len(kinds) != 1 { // those with several, such as DeleteOptions, are no objects
			continue
		}
		kind := kinds[0].(map[string]any)
		group, _, _ := strings.Cut(kind["group"].(string), ".")
		file := kind["kind"].(string) + "-" + strings.TrimPrefix(group+"-"+kind["version"].(string), "-")
		if err := write(strings.ToLower(file), map[string]string{"$ref": "all.json#/definitions/" + name}); err != nil {
			return "", err
		}
	}
	// These are numbers, too, which the document cannot say.
	api.Definitions["io.k8s.apimachinery.pkg.util.intstr.IntOrString"] = map[string]any{"type": []string{"integer", "string"}}
	api.Definitions["io.k8s.apimachinery.pkg.api.resource.Quantity"] = map[string]any{
		"type": []string{"number", "string"}, "pattern": `^[+-]?([0-9]+\.?[0-9]*|\.[0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$`,
	}
	return dir, write("all", api)
})

// conform has kubeconform check files of objects, and returns what is wrong with them.
func conform(t *testing.T, files ...string) error {
	t.Helper()
	dir, err := schemas()
	if err != nil {
		t.Fatal(err)
	}
	out, err := tool(t, nil, "kubeconform", append([]string{
		"-strict", "-schema-location", dir + "/{{.ResourceKind}}{{.KindSuffix}}.json",
		// These are custom resources. The cluster tests check them.
		"-skip", "monitoring.coreos.com/v1/PodMonitor,gateway.networking.k8s.io/v1/HTTPRoute",
	}, files...)...)
	if err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	return nil
}

// TestConform_Slow checks that objects are what the API server takes, whatever is installed.
func TestConform_Slow(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	save := func(name, text string) string {
		file := filepath.Join(dir, name+".yaml")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	values := maps.Clone(switches)
	values["everything"] = everything
	values["guard"] = "{metricsApi: {enabled: true}, customMetrics: {enabled: true}, externalMetrics: {enabled: true}}"
	var files []string
	for name, values := range values {
		out, err := helm(t, values)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, save("chart-"+name, out))
	}
	hooks, err := helm(t, "", connected(t, nil)...)
	if err != nil {
		t.Fatal(err)
	}
	files = append(files, save("chart-hooks", hooks))
	for component := range switches {
		files = append(files, save("kustomize-"+component, kustomize(t, withPrerequisites(component))))
	}
	if err := conform(t, files...); err != nil {
		t.Error(err)
	}

	for mistake, want := range map[string]string{
		"{apiVersion: apps/v1, kind: Deployment, metadata: {name: a}, spec: {replica: 2, selector: {}, template: {}}}": "additional properties 'replica' not allowed",
		"{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {port: 80}}":                                     "got number, want string",
		"{apiVersion: apps/v1, kind: ConfigMap, metadata: {name: a}}":                                                  "could not find schema for ConfigMap",
	} {
		if err := conform(t, save("mistake", mistake)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", mistake, err, want)
		}
	}
}
