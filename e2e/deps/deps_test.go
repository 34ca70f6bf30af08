package deps

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// A rule says what no package below from may lead to, directly or not.
type rule struct {
	name string
	// from and never are import paths, each standing for itself and all
	// below it; those of this module are relative to it.
	from  string
	never []string
	// tests extends the rule to what the tests of from import.
	tests bool
}

func TestDirection(t *testing.T) {
	rules := []rule{
		{"pkg knows neither binary", "pkg", []string{"agent", "aggregator", "e2e"}, true},
		{"the agent does not know the aggregator", "agent", []string{"aggregator", "e2e"}, true},
		{"the aggregator does not know the agent", "aggregator", []string{"agent", "e2e"}, true},
		// These would add tens of megabytes to a process that runs on every
		// node and asks no API server anything.
		{"the agent has no Kubernetes client", "agent", []string{
			"k8s.io/api",
			"k8s.io/client-go/informers",
			"k8s.io/client-go/kubernetes",
			"k8s.io/client-go/listers",
		}, false},
		// Compiling them takes minutes, and make demo is what people run first.
		{"the demo has no Kubernetes client or server", "e2e/fleet", []string{
			"k8s.io/api", "k8s.io/apiserver", "k8s.io/client-go/informers", "k8s.io/client-go/kubernetes",
		}, false},
		{"the judge of alerts has its own truth", "e2e/harness/paging", []string{"agent", "aggregator", "pkg"}, false},
		{"the plugin has no API server", "aggregator/kubectl-rollcall", []string{"k8s.io/apiserver"}, false},
		// The agent needs only Prometheus' labels, chunks and parser. These have hundreds of dependencies.
		{"the agent has no Prometheus server", "agent", []string{
			"github.com/prometheus/prometheus/config",
			"github.com/prometheus/prometheus/promql",
			"github.com/prometheus/prometheus/rules",
			"github.com/prometheus/prometheus/scrape",
			"github.com/prometheus/prometheus/storage", // which tsdb imports, unlike tsdb/chunkenc
		}, false},
		{"the authority does not need PromQL", "aggregator/pki", []string{"aggregator/promql"}, true},
		{"the authenticated port does not need metrics.k8s.io", "aggregator/api/secure", []string{"aggregator/api/metricsapi"}, false},
	}
	built, tested := load(t, false), load(t, true)
	for _, r := range rules {
		t.Run(r.name, func(t *testing.T) {
			g := built
			if r.tests {
				g = tested
			}
			roots := g.below(r.from)
			if len(roots) == 0 {
				t.Fatalf("there is no package %s: was it moved? Then move the rule", r.from)
			}
			for _, never := range r.never {
				if chain := g.chain(roots, never); chain != nil {
					t.Errorf("%s leads to %s:\n\t%s", r.from, never, strings.Join(chain, "\n\timports "))
				}
			}
		})
	}
}

// layers lists the folders of the aggregator, from the lowest to the highest.
var layers = [][]string{
	{"expression", "hardware", "schedule", "sharedstate", "silence"},
	{"changelog", "copies", "direct", "scrape", "serving"},
	{"fleet"},
	{"kube", "promql"},
	{"alert", "pki", "search", "sink"},
	{"requests", "running"},
	{"report"},
	{"api", "check"},
	{"app"},
	{"kubectl-rollcall"},
}

// A folder of the aggregator may import only those of lower layers, also in its tests.
func TestNoImportRunsUpward(t *testing.T) {
	g := load(t, true)
	layerOf := map[string]int{}
	for i, folders := range layers {
		for _, folder := range folders {
			layerOf[folder] = i
		}
	}
	entries, err := os.ReadDir("../../aggregator")
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		if !entry.IsDir() {
			continue
		}
		layer, ok := layerOf[entry.Name()]
		if !ok {
			t.Errorf("aggregator/%s has no layer", entry.Name())
			continue
		}
		roots := g.below("aggregator/" + entry.Name())
		for other, otherLayer := range layerOf {
			if other == entry.Name() || otherLayer < layer {
				continue
			}
			if chain := g.chain(roots, "aggregator/"+other); chain != nil {
				t.Errorf("%s leads to %s:\n\t%s", entry.Name(), other, strings.Join(chain, "\n\timports "))
			}
		}
	}
}

// Each app package wires one binary. Only that binary's main package, the app package's own
// subpackages, the plugin's trial and e2e may import it, also in tests.
func TestOnlyMainImportsApp(t *testing.T) {
	g := load(t, true)
	for _, binary := range []string{"agent", "aggregator"} {
		app := binary + "/app"
		importers := g.importers(binary, app)
		if !slices.Contains(importers, module+binary) {
			t.Errorf("%s does not import %s: was it moved? Then move the rule", binary, app)
		}
		for _, p := range importers {
			if p = strings.TrimSuffix(p, ".test"); p != module+binary && !under(p, app) && !under(p, "aggregator/kubectl-rollcall/trial") {
				t.Errorf("%s imports %s", p, app)
			}
		}
	}
}

// A protocol that sent its own requests to agents would bypass the scope and the planner.
func TestProtocolsQueryThroughTheFleet(t *testing.T) {
	g := load(t, false)
	for _, target := range []string{"aggregator/fleet/agents", "aggregator/fleet/fanout"} {
		if len(g.below(target)) == 0 {
			t.Fatalf("there is no package %s: was it moved? Then move the rule", target)
		}
		for _, layer := range []string{"aggregator/api", "aggregator/promql", "aggregator/report", "aggregator/requests", "aggregator/sink"} {
			for _, p := range g.importers(layer, target) {
				t.Errorf("%s imports %s", p, target)
			}
		}
	}
}

// The binaries are what the rules are about, so they must be there.
func TestBinariesExist(t *testing.T) {
	g := load(t, false)
	for _, path := range []string{"agent", "aggregator"} {
		if _, ok := g[module+path]; !ok {
			t.Errorf("there is no package %s%s", module, path)
		}
	}
}

// Users require that the Summary API is decoded into the kubelet's own types.
func TestProgramsUseTheKubeletsTypes(t *testing.T) {
	const summaryTypes = "k8s.io/kubelet/pkg/apis/stats/v1alpha1"
	g := load(t, false)
	for _, program := range []string{"agent", "aggregator"} {
		if g.chain([]string{module + program}, summaryTypes) == nil {
			t.Errorf("%s does not import %s", program, summaryTypes)
		}
	}
}

func TestModelNeedsOnlyPrometheusLabels(t *testing.T) {
	const matchers = "github.com/prometheus/prometheus/model/labels"
	imports, ok := load(t, false)[module+"pkg/model"]
	if !ok {
		t.Fatal("there is no package pkg/model: was it moved? Then move the rule")
	}
	for _, path := range imports {
		if isStandard := !strings.Contains(path, "."); !isStandard && path != matchers {
			t.Errorf("pkg/model imports %s", path)
		}
	}
}

// Compiling client-go takes minutes. With another version of anything that it imports, a
// module compiles it again.
func TestModulesShareClientGo_Slow(t *testing.T) {
	testenv.Slow(t, "downloads what other modules need")
	versions := func(dir string) []string {
		out, err := goList("-C", dir, "-deps", "-f", "{{with .Module}}{{.Path}}@{{.Version}}{{end}}", "k8s.io/client-go/kubernetes")
		if err != nil {
			t.Fatal(err)
		}
		all := strings.Fields(out)
		slices.Sort(all)
		return slices.Compact(all)
	}
	want := versions(".")
	for _, dir := range []string{"e2e/cluster", "e2e/cluster/kubernetes", "manifests/tools"} {
		got := versions(dir)
		for _, v := range want {
			if !slices.Contains(got, v) {
				t.Errorf("%s has another version: go get -C %[1]s %s", dir, v)
			}
		}
	}
}

// goList runs go list in the module's root.
func goList(args ...string) (string, error) {
	cmd := exec.Command("go", append([]string{"list"}, args...)...)
	cmd.Dir = filepath.Join("..", "..")
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%v: %w\n%s", cmd, err, &stderr)
	}
	return string(out), nil
}

// noteSources looks at every Go file of the module. go test reuses a result
// until a file changes that the test itself has looked at; what go list reads
// does not count.
func noteSources() error {
	return filepath.WalkDir(filepath.Join("..", ".."), func(path string, d fs.DirEntry, err error) error {
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return nil // Other packages' tests make and remove files.
		case err != nil:
			return err
		case d.IsDir() && (d.Name() == ".git" || d.Name() == "bin"):
			return fs.SkipDir
		case filepath.Ext(path) == ".go":
			// For the look alone; the file may just have gone.
			_, _ = os.Stat(path)
		}
		return nil
	})
}
