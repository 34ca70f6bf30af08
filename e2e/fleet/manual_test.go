package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// checkManual runs the manual's commands against the demo. Each command must succeed and, if the manual shows
// its output, print that output apart from measured values. plugin is the path of that program.
func checkManual(r *running, plugin string) {
	t := r.t
	for _, program := range []string{"bash", "curl", "jq"} {
		if _, err := exec.LookPath(program); err != nil {
			testenv.Missing(t, err)
		}
	}
	home := t.TempDir()
	r.awaitCopies(8)
	addresses := strings.NewReplacer(
		"http://127.0.0.1:8000", r.url(), "http://127.0.0.1:8090", r.admin, "127.20.", "127.61.",
		"http://127.0.0.1:9811", "http://"+r.aggregators[0].cfg.DebugListen, "http://127.0.0.1:9911", r.nodes[0].status().Local,
	)
	// These functions run curl without a proxy, and the plugin without kubectl and a cluster.
	prelude := fmt.Sprintf(`set -eo pipefail
curl() { command curl --noproxy '*' --silent --show-error --max-time 30 $FAIL "$@"; }
kubectl() { shift; TZ=%s %q --server %s "$@"; }
`, r.cfg.zone, plugin, r.url())

	// The pages that inject faults come last.
	for _, page := range []string{"README.md", "docs/api.md", "docs/debug.md", "docs/kubectl.md", "docs/tutorial.md"} {
		text, err := os.ReadFile(filepath.Join("..", "..", page))
		if err != nil {
			t.Fatal(err)
		}
		examples := demoExamples(addresses.Replace(string(text)))
		minCommands := 4
		if page == "README.md" {
			minCommands = 1
		}
		if len(examples) < minCommands {
			t.Fatalf("%s has only %d commands", page, len(examples))
		}
		for _, e := range examples {
			if page != "docs/tutorial.md" {
				e.output = "" // It is not from the demo.
			}
			if page == "docs/debug.md" {
				e.command += " | { ! grep -w null; }" // jq prints null for a field that does not exist.
			}
			if strings.Contains(e.command, "/heal") {
				r.awaitSlots(r.nodes[0], 1) // A shorter outage may not count as a gap.
			}
			// A fault takes effect after a while, so a command is repeated until it matches.
			deadline := time.Now().Add(2 * time.Minute)
			for err := e.run(t.Context(), prelude, home); err != nil; err = e.run(t.Context(), prelude, home) {
				if time.Now().After(deadline) {
					t.Fatalf("%s: %s: %v", page, e.command, err)
				}
				time.Sleep(500 * time.Millisecond)
			}
		}
	}
}

// An example is a command of the manual, with its output if the manual shows any.
type example struct{ command, output string }

// demoExamples returns the commands in a page's code blocks that need no cluster. In a block
// with prompts, the lines after a command are its output.
func demoExamples(page string) []example {
	var examples []example
	for i, block := range strings.Split(page, "```") {
		if i%2 == 0 {
			continue
		}
		prompted := false
		for line := range strings.Lines(block) {
			command, prompt := strings.CutPrefix(line, "$ ")
			switch {
			case strings.HasPrefix(command, "kubectl rollcall autoscalers"): // It reads them from an API server.
				prompted = false
			case strings.HasPrefix(command, "curl "), strings.HasPrefix(command, "kubectl rollcall "):
				examples = append(examples, example{command: strings.TrimSpace(command)})
				prompted = prompt
			case prompt:
				prompted = false
			case prompted:
				examples[len(examples)-1].output += line
			}
		}
	}
	return examples
}

func (e example) run(ctx context.Context, prelude, home string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-c", prelude+e.command)
	cmd.Dir = filepath.Join("..", "..")
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + home} // without the user's kubeconfig
	if e.output == "" {
		cmd.Env = append(cmd.Env, "FAIL=--fail") // Only a shown output may be an HTTP error.
	}
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	if e.output != "" && !slices.Equal(stableLines(string(out)), stableLines(e.output)) {
		return fmt.Errorf("got\n%swant\n%s", out, e.output)
	}
	return nil
}

// measured matches what differs between runs: amounts, durations, times and graphs.
var measured = regexp.MustCompile(`in about [^.]+|\b\d[\d.hm]*(m|h|Mi|Gi| MiB| GiB| ?ms| ?s| ?min| times)\b|[\d.]+ ?%|\b\d+\.\d  |[▁-█][▁-█ ]*|` +
	`[\d.]+ requests a second|[\d-]+T[\d:]+Z|\b\d{10}\b|\d{4}-\d\d-\d\d|(\b[A-Z][a-z]{2} +\d+ )?\b\d\d:\d\d(:\d\d)?`)

// stableLines returns the lines of an output without measured values. It sorts them, because
// tables are ordered by usage.
func stableLines(output string) []string {
	var lines []string
	for line := range strings.Lines(measured.ReplaceAllString(withoutKnownSince(unwrap(output)), " # ")) {
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	slices.Sort(lines)
	return lines
}

// unwrap joins the lines of each paragraph, because its line breaks depend on measured values. The rows of tables have
// gaps of two spaces.
func unwrap(output string) string {
	var b strings.Builder
	wasProse := false
	for line := range strings.Lines(output) {
		line = strings.TrimSpace(line)
		isProse := line != "" && !strings.Contains(line, "  ")
		if isProse && wasProse {
			b.WriteString(" " + line)
		} else {
			b.WriteString("\n" + line)
		}
		wasProse = isProse
	}
	return b.String()
}
