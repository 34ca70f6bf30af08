package web

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"go.uber.org/goleak"

	"github.com/rollcall-metrics/rollcall/e2e/harness/child"
)

// programDir is a temporary directory that outlives the tests. [TestMain] creates it.
var programDir string

// buildFleet links rollcall-fleet once for all tests, and returns its path.
var buildFleet = sync.OnceValues(func() (string, error) {
	program := filepath.Join(programDir, "fleet")
	return program, child.Build(context.Background(), program, "../../fleet")
})

func TestMain(m *testing.M) {
	var err error
	programDir, err = os.MkdirTemp("", "rollcall-web-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) {
		_ = os.RemoveAll(programDir) // A leftover does not fail the tests.
		os.Exit(code)
	}))
}
