package manifests

import (
	"bufio"
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// A release is what make release has built, tried from an empty folder.
type release struct {
	*testing.T
	// dist has the files, and empty is where commands run.
	dist, empty string
	version     string
}

// run runs a command and returns its output.
func (r release) run(name string, args ...string) string {
	r.Helper()
	cmd := exec.CommandContext(r.Context(), name, args...)
	cmd.Dir, cmd.Env = r.empty, []string{"HOME=" + r.empty, "PATH=" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	if err != nil {
		r.Fatalf("%v: %v\n%s", cmd, err, out)
	}
	return string(out)
}

// file returns the only file with such a name.
func (r release) file(pattern string) string {
	r.Helper()
	found, err := filepath.Glob(filepath.Join(r.dist, pattern))
	if err != nil || len(found) != 1 {
		r.Fatalf("%s is %v, %v", pattern, found, err)
	}
	return found[0]
}

func (r release) read(pattern string) string {
	r.Helper()
	text, err := os.ReadFile(r.file(pattern))
	if err != nil {
		r.Fatal(err)
	}
	return string(text)
}

// TestBuiltFiles_Release tries what is in ROLLCALL_DIST; make test-release sets it.
func TestBuiltFiles_Release(t *testing.T) {
	dist := os.Getenv("ROLLCALL_DIST")
	if dist == "" {
		t.Skip("make test-release runs this")
	}
	r := release{t, dist, t.TempDir(), os.Getenv("VERSION")}

	t.Run("checksums", func(t *testing.T) {
		r := release{t, r.dist, r.dist, r.version}
		r.run("sha256sum", "--check", "--strict", "--quiet", "SHA256SUMS")
		if listed := strings.Count(r.read("SHA256SUMS"), "\n"); listed != len(ls(t, dist))-1 {
			t.Errorf("%d files are listed of %v", listed, ls(t, dist))
		}
	})
	t.Run("programs", func(t *testing.T) {
		r := release{t, r.dist, t.TempDir(), r.version}
		r.run("tar", "-xzf", r.file("rollcall-"+r.version+"-linux-"+runtime.GOARCH+".tar.gz"))
		r.run("tar", "-xzf", r.file("kubectl-rollcall-*-linux-"+runtime.GOARCH+".tar.gz"))
		for program, name := range map[string]string{"rollcall-agent": "rollcall-agent", "rollcall-aggregator": "rollcall-aggregator", "kubectl-rollcall": "kubectl rollcall version"} {
			if got, want := r.run("./"+program, "--version"), name+" "+r.version+"\n"; got != want {
				t.Errorf("%q, want %q", got, want)
			}
		}
	})
	t.Run("packages", func(t *testing.T) {
		for _, c := range []struct{ file, unpack string }{
			{"kubectl-rollcall_*_" + runtime.GOARCH + ".deb", `dpkg-deb --extract "$0" .`},
			{"kubectl-rollcall-*." + map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[runtime.GOARCH] + ".rpm", `rpm2cpio "$0" | cpio --extract --make-directories --quiet`},
		} {
			r := release{t, r.dist, t.TempDir(), r.version}
			r.run("bash", "-o", "pipefail", "-c", c.unpack, r.file(c.file))
			if got, want := r.run("usr/bin/kubectl-rollcall", "--version"), "kubectl rollcall version "+r.version+"\n"; got != want {
				t.Errorf("%q, want %q", got, want)
			}
			if got := r.run("usr/bin/kubectl_complete-rollcall", "top", ""); !strings.Contains(got, "nodes\t") {
				t.Errorf("%s: nothing completes: %q", c.file, got)
			}
		}
	})
	t.Run("demo", r.demo)
	t.Run("images", r.images)
	t.Run("chart", r.chart)
	t.Run("lists of components", func(t *testing.T) {
		for _, program := range []string{"rollcall-agent", "rollcall-aggregator"} {
			var list struct {
				BOMFormat  string
				Components []any
			}
			if err := json.Unmarshal([]byte(r.read(program+"-*-linux-"+runtime.GOARCH+".cdx.json")), &list); err != nil || list.BOMFormat != "CycloneDX" || len(list.Components) < 10 {
				t.Errorf("%s has %d components, %v", program, len(list.Components), err)
			}
		}
	})
	t.Run("krew", func(t *testing.T) {
		plugin := read(t, r.read("krew.yaml"))
		for _, p := range plugin["spec"].(map[string]any)["platforms"].([]any) {
			platform := p.(map[string]any)
			uri, sum := platform["uri"].(string), platform["sha256"].(string)
			if !strings.Contains(r.read("SHA256SUMS"), sum+"  "+filepath.Base(uri)+"\n") {
				t.Errorf("%s has another checksum than %s", uri, sum)
			}
		}
	})
}

func ls(t *testing.T, dir string) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// demo starts the demo without the repository, and stops it once it is ready.
func (r release) demo(t *testing.T) {
	r = release{t, r.dist, t.TempDir(), r.version}
	r.run("tar", "-xzf", r.file("rollcall-fleet-"+r.version+"-linux-"+runtime.GOARCH+".tar.gz"))
	// No other test uses this loopback network. --for ends a hang.
	cmd := exec.CommandContext(t.Context(), "./rollcall-fleet", "--story", "--for=10m", "--data="+t.TempDir(),
		"--network=127.251.0.0/16", "--listen=127.251.255.1:8000", "--admin=127.251.255.1:8090")
	cmd.Dir = r.empty
	cmd.Stderr = t.Output()
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	const ready = "Ctrl-C stops the fleet"
	var out strings.Builder
	for lines := bufio.NewScanner(stdout); lines.Scan(); {
		out.WriteString(lines.Text() + "\n")
		if !strings.Contains(lines.Text(), ready) {
			continue
		}
		if err := cmd.Process.Signal(os.Interrupt); err != nil {
			t.Error(err)
		}
	}
	if err := cmd.Wait(); err != nil {
		t.Error(err)
	}
	for _, want := range []string{"rollcall-fleet " + r.version + ":", ready} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the demo has not printed %q:\n%s", want, &out)
		}
	}
}

// images runs both.
func (r release) images(t *testing.T) {
	if os.Getuid() != 0 {
		testenv.Missing(t, "needs buildah, as root")
	}
	r = release{t, r.dist, t.TempDir(), r.version}
	store := []string{"--root", r.empty + "/root", "--runroot", r.empty + "/run", "--storage-driver", "vfs"}
	buildah := func(args ...string) string {
		t.Helper()
		return strings.TrimSpace(r.run("buildah", append(slices.Clone(store), args...)...))
	}
	for _, program := range []string{"rollcall-agent", "rollcall-aggregator"} {
		container := buildah("from", "--quiet", "oci-archive:"+r.file(program+"-*.oci.tar"))
		if got, want := buildah("run", "--isolation", "chroot", container, "/"+program, "--version"), program+" "+r.version; got != want {
			t.Errorf("%q, want %q", got, want)
		}
		buildah("rm", container)
	}
}

// chart compares what the chart and the install files install, and renders each recipe.
func (r release) chart(t *testing.T) {
	r.installs(t, "install.yaml", "")
	r.installs(t, "install-hand-over.yaml", switches["hand-over"])
	for _, recipe := range recipes {
		if _, err := tool(t, nil, "helm", "template", "rollcall", r.file("rollcall-[0-9]*.tgz"), "--values", r.file(recipe)); err != nil {
			t.Error(err)
		}
	}
}

// installs checks that a file has the objects of the chart with the given values.
func (r release) installs(t *testing.T, file, values string) {
	out, err := tool(t, []byte("createNamespace: true\n"+values), "helm", "template", "rollcall", r.file("rollcall-[0-9]*.tgz"), "--namespace", "rollcall", "--values", "-")
	if err != nil {
		t.Fatal(err)
	}
	chart, installed := parse(t, out), parse(t, r.read(file))
	if !slices.Equal(slices.Sorted(maps.Keys(chart)), slices.Sorted(maps.Keys(installed))) {
		t.Errorf("the chart has %v, %s %v", slices.Sorted(maps.Keys(chart)), file, slices.Sorted(maps.Keys(installed)))
	}
	for key := range installed {
		if !reflect.DeepEqual(chart[key], installed[key]) {
			t.Errorf("%s is in the chart\n%s\nand in %s\n%s", key, text(t, chart[key]), file, text(t, installed[key]))
		}
	}
	if err := conform(t, r.file(file)); err != nil {
		t.Error(err)
	}
	if !strings.Contains(out, "rollcall-agent:"+r.version+"\n") {
		t.Errorf("the chart's images are not of %s", r.version)
	}
}
