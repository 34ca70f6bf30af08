package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// clusterModule has the tests that need a real cluster.
const clusterModule = "e2e/cluster"

// testSetup allows for compiling a test and building its images, which its timeout does not count.
const testSetup = 10 * time.Minute

// goTest returns a command that runs the tests of a directory. Their output goes to the benchmark's log.
// The context must have a deadline.
func goTest(ctx context.Context, dir, pattern string, flags ...string) *exec.Cmd {
	// The end of ctx kills only the go command, so a test that hangs must end itself before that.
	deadline, _ := ctx.Deadline()
	timeout := time.Until(deadline) - testSetup
	args := []string{"test", "-vet=off", "-timeout=" + timeout.String(), "-count=1", "-v", "-run=" + pattern, "."}
	cmd := exec.CommandContext(ctx, "go", append(args, flags...)...)
	cmd.Dir = dir
	cmd.Env = os.Environ()
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
	return cmd
}

// runTest runs a test that appends Markdown to a file. It reports that text even if the test fails.
func (b *bench) runTest(cmd *exec.Cmd, reportFile string) error {
	// The tests find their peers by these names.
	peers, err := os.MkdirTemp(b.dir, "peers-")
	if err != nil {
		return err
	}
	prometheus := filepath.Join(peers, "prometheus")
	exporter := filepath.Join(peers, "kube-state-metrics")
	if err := errors.Join(os.Symlink(prometheusServer.binary(), prometheus), os.Symlink(stateMetrics.binary(), exporter)); err != nil {
		return err
	}
	cmd.Env = append(cmd.Env, "PATH="+peers+string(filepath.ListSeparator)+os.Getenv("PATH"), "ROLLCALL_KUBE_STATE_METRICS="+exporter)

	testErr := cmd.Run()
	tables, err := os.ReadFile(reportFile)
	if err != nil {
		return errors.Join(testErr, fmt.Errorf("the test has reported nothing, and its output has the reason: %w", err))
	}
	b.report.addText(string(tables))
	return testErr
}

// measureStack runs TestWholeStack.
func (b *bench) measureStack(ctx context.Context) error {
	file := filepath.Join(b.dir, "stack.md")
	cmd := goTest(ctx, clusterModule, "^TestWholeStack$")
	cmd.Env = append(cmd.Env, "ROLLCALL_STACK="+b.blockDuration.String(), "ROLLCALL_STACK_REPORT="+file)
	for variable, dir := range map[string]string{"ROLLCALL_STACK_RULES": b.stackRules, "ROLLCALL_STACK_BASELINE": b.stackBaseline} {
		if dir == "" {
			continue
		}
		absolute, err := filepath.Abs(dir)
		if err != nil {
			return err
		}
		cmd.Env = append(cmd.Env, variable+"="+absolute)
	}
	return b.runTest(cmd, file)
}

// measureTwoWeeks runs TestCostOfTwoWeeks, which shares its history and its checks with the tests of long queries.
func (b *bench) measureTwoWeeks(ctx context.Context) error {
	file := filepath.Join(b.dir, "two-weeks.md")
	cmd := goTest(ctx, "e2e/live/memory", "^TestCostOfTwoWeeks$", "-measure="+b.duration.String(), "-report="+file)
	return b.runTest(cmd, file)
}
