package testenv

import (
	"strings"
	"testing"
)

// Slow skips a test with -short. The reason should name what makes it slow.
//
// The tiers select slow tests by name: the full tier runs those that end in _Slow, and the release tier those that
// end in _Release. Slow fails a test with any other name, because no tier would run it.
func Slow(t testing.TB, reason string) {
	t.Helper()
	name, _, _ := strings.Cut(t.Name(), "/")
	if !strings.HasSuffix(name, "_Slow") && !strings.HasSuffix(name, "_Release") {
		t.Fatalf("%s is slow, so its name must end in _Slow or _Release: it %s", name, reason)
	}
	if testing.Short() { //nolint:forbidigo // Only this package may call it.
		t.Skip(reason)
	}
}
