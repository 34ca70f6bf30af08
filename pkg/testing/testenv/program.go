package testenv

import (
	"os"
	"testing"
)

// OptionalProgram declares that a test runs a program other than Go, such as a database. With -short it
// skips the test unless ROLLCALL_OPTIONAL_PROGRAMS is set, so the result of make test does not depend on
// what is installed. .ci/run sets the variable after it has installed known versions.
//
// The test must still call [Missing] if the program is not installed.
func OptionalProgram(t testing.TB, name string) {
	t.Helper()
	isShort := testing.Short() //nolint:forbidigo // The gate runs these tests, so their names need no suffix.
	if isShort && os.Getenv("ROLLCALL_OPTIONAL_PROGRAMS") == "" {
		t.Skip("runs " + name + "; set ROLLCALL_OPTIONAL_PROGRAMS=1 to use the installed version")
	}
}
