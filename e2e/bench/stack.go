package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
)

// measureStack runs TestWholeStack. It needs a real cluster, and so is in the module e2e/cluster.
func (b *bench) measureStack(ctx context.Context) error {
	// The test finds its peers by these names.
	prometheus, exporter := filepath.Join(b.dir, "prometheus"), filepath.Join(b.dir, "kube-state-metrics")
	if err := errors.Join(os.Symlink(prometheusServer.binary(), prometheus), os.Symlink(stateMetrics.binary(), exporter)); err != nil {
		return err
	}
	file := filepath.Join(b.dir, "stack.md")
	cmd := exec.CommandContext(ctx, "go", "test", "-vet=off", "-timeout=0", "-count=1", "-v", "-run=^TestWholeStack$", ".")
	cmd.Dir = "e2e/cluster"
	cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
	cmd.Env = append(os.Environ(),
		"PATH="+b.dir+string(filepath.ListSeparator)+os.Getenv("PATH"),
		"ROLLCALL_KUBE_STATE_METRICS="+exporter,
		"ROLLCALL_STACK="+b.blockDuration.String(),
		"ROLLCALL_STACK_REPORT="+file,
	)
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
	if err := cmd.Run(); err != nil {
		return err
	}
	tables, err := os.ReadFile(file)
	if errors.Is(err, os.ErrNotExist) {
		return errors.New("TestWholeStack was skipped; its output has the reason")
	}
	b.report.addText(string(tables))
	return err
}
