// Package images tests that both Dockerfiles build with nothing but a Go image, and that the
// programs in the images trust public CAs.
package images

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// store is where buildah keeps everything, for the time of a test.
type store struct {
	*testing.T
	dir string
}

// buildah runs it and returns its standard output.
func (s store) buildah(args ...string) string {
	s.Helper()
	cmd := exec.CommandContext(s.Context(), "buildah", append([]string{"--root", s.dir + "/root", "--runroot", s.dir + "/run", "--storage-driver", "vfs"}, args...)...)
	cmd.Dir = filepath.Join("..", "..", "..")
	var out, said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &said
	if err := cmd.Run(); err != nil {
		s.Fatalf("%v: %v\n%s%s", cmd, err, &out, &said)
	}
	return strings.TrimSpace(out.String())
}

// golang makes a stand-in for the Go image, which no test should have to download: a shell,
// and this machine's Go with its caches. It returns the flags for a build with it.
func (s store) golang() []string {
	s.Helper()
	context := s.TempDir()
	ldd, err := exec.CommandContext(s.Context(), "ldd", "/bin/sh").Output()
	if err != nil {
		s.Fatal(err)
	}
	files := append(regexp.MustCompile(`/\S+`).FindAllString(string(ldd), -1), "/bin/sh", "/etc/ssl/certs/ca-certificates.crt")
	dockerfile := "FROM scratch\nENV PATH=/usr/local/go/bin:/bin GOMODCACHE=/modules GOCACHE=/compiled\nWORKDIR /tmp\n"
	for i, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			s.Fatal(err)
		}
		name := fmt.Sprint(i)
		if err := os.WriteFile(filepath.Join(context, name), text, 0o755); err != nil {
			s.Fatal(err)
		}
		dockerfile += "COPY " + name + " " + file + "\n"
	}
	if err := os.WriteFile(filepath.Join(context, "Dockerfile"), []byte(dockerfile), 0o600); err != nil {
		s.Fatal(err)
	}
	// For both architectures, as buildah before 1.30 does not know BUILDPLATFORM.
	s.buildah("build", "--quiet", "--platform", "linux/amd64,linux/arm64", "--manifest", "golang", context)

	var env struct{ GOROOT, GOMODCACHE, GOCACHE string }
	out, err := exec.CommandContext(s.Context(), "go", "env", "-json").Output()
	if err == nil {
		err = json.Unmarshal(out, &env)
	}
	if err != nil {
		s.Fatal(err)
	}
	return []string{
		"--build-arg", "GO_IMAGE=localhost/golang", "--pull-never", "--isolation", "chroot",
		"--volume", env.GOROOT + ":/usr/local/go", "--volume", env.GOMODCACHE + ":/modules", "--volume", env.GOCACHE + ":/compiled",
	}
}

func TestBareBuild_Release(t *testing.T) {
	testenv.Slow(t, "compiles for another architecture")
	if _, err := exec.LookPath("buildah"); err != nil || os.Getuid() != 0 {
		testenv.Missing(t, "needs buildah, as root")
	}
	s := store{t, t.TempDir()}
	golang := s.golang()
	for _, image := range []struct{ name, arch string }{{"rollcall-agent", "amd64"}, {"rollcall-agent", "arm64"}, {"rollcall-aggregator", "amd64"}} {
		t.Run(image.name+" "+image.arch, func(t *testing.T) {
			s := store{t, s.dir}
			args := append([]string{"build", "--quiet", "--platform", "linux/" + image.arch, "--build-arg", "VERSION=v1.2.3"}, golang...)
			id := s.buildah(append(args, "-f", strings.Replace(image.name, "rollcall-", "Dockerfile.", 1), ".")...)
			var made struct {
				OCIv1 struct {
					Architecture string
					Config       struct {
						User       string
						Entrypoint []string
						Labels     map[string]string
					}
				}
			}
			if err := json.Unmarshal([]byte(s.buildah("inspect", "--type", "image", id)), &made); err != nil {
				t.Fatal(err)
			}
			config := made.OCIv1.Config
			if made.OCIv1.Architecture != image.arch || config.User != "65532:65532" || config.Labels["org.opencontainers.image.version"] != "v1.2.3" {
				t.Errorf("%+v", made)
			}
			container := s.buildah("from", id)
			root := s.buildah("mount", container)
			binary := filepath.Join(root, config.Entrypoint[0])
			// Go says it of binaries that this machine cannot run, too.
			out, err := exec.CommandContext(t.Context(), "go", "version", "-m", binary).Output()
			if err != nil || !strings.Contains(string(out), "GOARCH="+image.arch+"\n") {
				t.Errorf("%s, %v", out, err)
			}
			if image.arch == runtime.GOARCH {
				checkPublicCAs(t, root, config.Entrypoint[0])
			}
			s.buildah("umount", container)
			s.buildah("rm", container)
		})
	}
}
