package manifests

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// tools is where the script tools/build puts Helm, kustomize and kubeconform.
const tools = "../bin/tools"

var build = sync.OnceValue(func() error {
	cmd := exec.Command("./tools/build")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w\n%s", cmd, err, out)
	}
	return nil
})

// tool runs one of them, or "helm3", and returns its standard output. Its error has what it said.
func tool(t *testing.T, stdin []byte, name string, args ...string) (string, error) {
	t.Helper()
	testenv.Slow(t, "compiles Helm")
	if err := build(); err != nil {
		t.Fatal(err)
	}
	program, err := filepath.Abs(filepath.Join(tools, name))
	if err != nil {
		t.Fatal(err)
	}
	if name == "helm3" {
		if program = os.Getenv("ROLLCALL_HELM3"); program == "" {
			testenv.Missing(t, "ROLLCALL_HELM3 is not set")
		}
	}
	cmd := exec.CommandContext(t.Context(), program, args...)
	var out, said bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(stdin), &out, &said
	// No cluster of whoever runs the tests, and none of their settings of Helm.
	cmd.Env = append(os.Environ(), "KUBECONFIG=/dev/null", "HOME="+t.TempDir())
	if err := cmd.Run(); err != nil {
		return out.String(), fmt.Errorf("%s: %w: %s", name, err, &said)
	}
	return out.String(), nil
}
