package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/fleet/standin"
	"github.com/rollcall-metrics/rollcall/e2e/fleet/track"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A bench is one run of the benchmark.
type bench struct {
	config
	log       *slog.Logger
	dir       string
	recording *track.Recording
	clusters  atomic.Uint32 // started so far
	report    report
}

// run runs the selected parts, and prints the results of each stage at its end. A part that fails does not stop the others.
func run(ctx context.Context, cfg config, out io.Writer, log *slog.Logger) (err error) {
	b := &bench{config: cfg, log: log}
	selected := selectStages(cfg.only)
	if cfg.keepNodes == 0 {
		if err := b.prepare(ctx, slices.Concat(selected...)); err != nil {
			return err
		}
	}
	if b.recording, err = track.Unpack(standin.Recording()); err != nil {
		return err
	}
	// Not in /tmp, which may be in memory.
	if b.dir, err = os.MkdirTemp("/var/tmp", "rollcall-bench-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	if cfg.keepNodes > 0 {
		return b.keepCluster(ctx, out)
	}
	var errs []error
	for _, s := range selected {
		if ctx.Err() != nil {
			break
		}
		errs = append(errs, b.runStage(ctx, s))
		errs = append(errs, b.report.flush(out, strings.Join(s.names(), ", ")))
		debug.FreeOSMemory()
	}
	return errors.Join(errs...)
}

// prepare checks and compiles what the parts need. A missing program must not end a run that is half done,
// and the compiler would disturb a measurement.
func (b *bench) prepare(ctx context.Context, parts []part) error {
	if os.Geteuid() != 0 {
		return errors.New("measuring working sets needs memory cgroups: run the benchmark as root")
	}
	if err := b.checkPrograms(parts); err != nil {
		return err
	}
	if slices.Contains(b.only, stackPart) {
		// Even without a test, TestMain checks the packages of a cluster, and compiles Kubernetes.
		b.log.Info("preparing a real cluster")
		limited, cancel := context.WithTimeout(ctx, setupTimeout)
		defer cancel()
		if err := goTest(limited, clusterModule, "^$").Run(); err != nil {
			return fmt.Errorf("prepare a real cluster: %w", err)
		}
	}
	for _, part := range parts {
		for _, p := range part.peers {
			if err := p.build(ctx, b.log); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkPrograms returns an error that names each missing program.
func (b *bench) checkPrograms(parts []part) error {
	var errs []error
	for _, program := range []string{"rollcall-agent", "rollcall-aggregator"} {
		if _, err := os.Stat(filepath.Join(b.bin, program)); err != nil {
			errs = append(errs, fmt.Errorf("--bin: %w", err))
		}
	}
	var missing []string
	for _, part := range parts {
		for _, name := range part.packages {
			if _, err := exec.LookPath(name); err != nil && !slices.Contains(missing, name) {
				missing = append(missing, name)
			}
		}
	}
	if len(missing) > 0 {
		errs = append(errs, fmt.Errorf("peers are missing: run apt-get install --no-install-recommends %s", strings.Join(missing, " ")))
	}
	return errors.Join(errs...)
}

// setupTimeout allows for compiling, writing a history, or waiting for the next block.
const setupTimeout = time.Hour

// stageTimeout ends a stage that hangs, so that the later ones still run. The part two-weeks pauses for the duration before it measures.
func (c *config) stageTimeout() time.Duration {
	return setupTimeout + c.history + max(2*c.duration, c.blockDuration, 2*c.alertsDuration)
}

// awaitBlock waits until shortly before a block begins, if the measurement covers one. Agents that
// started within a block would write only a part of it at its end.
func (b *bench) awaitBlock(ctx context.Context) error {
	const block, setup = model.BlockSeconds * time.Second, 30 * time.Second
	if b.blockDuration < block {
		return nil
	}
	start := time.Now().Add(setup).Truncate(block).Add(block - setup)
	b.log.Info("waiting for the next block", "until", start.Format(time.TimeOnly))
	return sleep(ctx, time.Until(start))
}

// writeBack writes all dirty pages as often as Linux does by default, until ctx ends. On a machine that waits longer,
// a page that changes often would count as written only once.
func writeBack(ctx context.Context) {
	for sleep(ctx, 30*time.Second) == nil {
		syscall.Sync()
	}
}

// runStage runs the parts of a stage at the same time, and logs the duration of each.
func (b *bench) runStage(ctx context.Context, s stage) error {
	ctx, cancel := context.WithTimeout(ctx, b.stageTimeout())
	defer cancel()
	if slices.ContainsFunc(s, func(p part) bool { return p.wholeBlock }) {
		if err := b.awaitBlock(ctx); err != nil {
			return err
		}
		var syncing sync.WaitGroup
		defer syncing.Wait()
		defer cancel()
		syncing.Go(func() { writeBack(ctx) })
	}
	errs := make([]error, len(s))
	var running sync.WaitGroup
	for i, p := range s {
		running.Go(func() {
			b.log.Info("running", "part", p.name)
			began := time.Now()
			err := p.run(b, ctx)
			duration := time.Since(began).Round(time.Second)
			if err != nil {
				b.log.Error("failed", "part", p.name, "duration", duration, "error", err)
				errs[i] = fmt.Errorf("part %s has failed", p.name)
				return
			}
			b.log.Info("finished", "part", p.name, "duration", duration)
		})
	}
	running.Wait()
	return errors.Join(errs...)
}
