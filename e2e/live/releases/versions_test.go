package releases

import (
	"bytes"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/rollcall-metrics/rollcall/e2e/harness/child"
	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// root is the repository's directory.
const root = "../../.."

// A version is a build of the agent and the aggregator.
type version struct {
	name              string
	agent, aggregator string // paths
	lacks             lacks
}

// lacks lists the features that came after a release.
type lacks struct {
	promQL, namespaceSums, podSums, rankings bool
	// namespaceSteps means that a namespace's sum is downsampled, and not each of its containers.
	namespaceSteps bool
	// staleness means that PromQL ends a series with its pod.
	staleness bool
	// compatPort is the flag --prometheus-compat-listen.
	compatPort      bool
	copies, sources bool
	// openLogs means that an open block of series is stored as a log.
	openLogs bool
	// packs means that an agent reads blocks of format 2.
	packs    bool
	scraping bool
}

func lacksOf(v released.Version) lacks {
	switch v {
	case "48f31bd":
		return lacks{
			promQL: true, namespaceSums: true, podSums: true, rankings: true, staleness: true, compatPort: true, copies: true, sources: true,
			openLogs: true, packs: true, scraping: true,
		}
	case "0ae2e56":
		return lacks{podSums: true, rankings: true, namespaceSteps: true, staleness: true, copies: true, sources: true, openLogs: true, packs: true, scraping: true}
	case "52dc209":
		return lacks{openLogs: true, packs: true, scraping: true}
	case "ddd9cfb":
		return lacks{packs: true}
	}
	return lacks{}
}

// buildRelease builds a release from the repository's history.
func buildRelease(t *testing.T, v released.Version) *version {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), "git", "-C", root, "cat-file", "-e", string(v)+"^{commit}").CombinedOutput(); err != nil {
		testenv.Missing(t, fmt.Sprintf("the commit %s is missing; in a shallow clone, run git fetch --unshallow: %v: %s", v, err, bytes.TrimSpace(out)))
	}
	dir := t.TempDir()
	archive := filepath.Join(t.TempDir(), "source.tar")
	for _, cmd := range []*exec.Cmd{
		exec.CommandContext(t.Context(), "git", "-C", root, "archive", "--output", archive, string(v)),
		exec.CommandContext(t.Context(), "tar", "-xf", archive, "-C", dir),
	} {
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", cmd, err, out)
		}
	}
	return build(t, string(v), dir, lacksOf(v))
}

// build builds the programs of the module in source.
func build(t *testing.T, name, source string, l lacks) *version {
	t.Helper()
	dir := t.TempDir()
	v := &version{name: name, agent: filepath.Join(dir, "agent"), aggregator: filepath.Join(dir, "aggregator"), lacks: l}
	for path, command := range map[string]string{v.agent: "./agent", v.aggregator: "./aggregator"} {
		if err := child.BuildIn(t.Context(), source, path, command); err != nil {
			t.Fatal(err)
		}
	}
	return v
}
