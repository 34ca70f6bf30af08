package web

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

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

// moveToNoon gives the tests, the demo and the browser a time zone in which it is noon. The demo's nightly incidents are
// otherwise part of the last hour at some times of day. The sign of these names is as in POSIX: Etc/GMT+1 is behind UTC.
func moveToNoon() error {
	zone, err := time.LoadLocation(fmt.Sprintf("Etc/GMT%+d", time.Now().UTC().Hour()-12))
	if err != nil {
		return err
	}
	time.Local = zone
	return os.Setenv("TZ", zone.String())
}

func TestMain(m *testing.M) {
	err := moveToNoon()
	if err == nil {
		programDir, err = os.MkdirTemp("", "rollcall-web-")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) {
		_ = os.RemoveAll(programDir) // A leftover does not fail the tests.
		os.Exit(code)
	}))
}
