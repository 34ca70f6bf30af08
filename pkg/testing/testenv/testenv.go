// Package testenv handles tests that need more than Go: a program, root, a feature of the
// kernel, or much time. It also measures their memory.
package testenv

import (
	"os"
	"testing"
)

// Missing ends a test that this machine cannot run. It skips the test, or fails
// it if the environment variable CI is set, so that CI passes only if all tests
// ran. The reason should name the missing dependency and how to install it.
func Missing(t testing.TB, reason any) {
	t.Helper()
	if os.Getenv("CI") != "" {
		t.Fatalf("cannot skip this test, because CI is set: %v", reason)
	}
	t.Skip(reason)
}
