package manifests

import (
	"os"
	"regexp"
	"testing"
)

// The changelog's command that prepares a rollback passes --block-format=1 to the agents.
func TestPreparationOfRollback_Slow(t *testing.T) {
	t.Parallel()
	changelog, err := os.ReadFile("../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	command := regexp.MustCompile(`(?m)^helm upgrade rollcall .* --set '(.*--block-format.*)'$`).FindSubmatch(changelog)
	if command == nil {
		t.Fatal("the changelog has no helm upgrade that sets --block-format")
	}
	out, err := helm(t, "persistence: {type: hostPath}", "--set", string(command[1]))
	if err != nil {
		t.Fatal(err)
	}
	const want = "--block-format=1"
	if got := flagsWith(parse(t, out)[agents], "--block-format"); got != want {
		t.Errorf("the agents have the flags %q, want %q", got, want)
	}
}
