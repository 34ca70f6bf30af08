package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"runtime/debug"
	"slices"
	"sync/atomic"

	"github.com/rollcall-metrics/rollcall/e2e/fleet/standin"
	"github.com/rollcall-metrics/rollcall/e2e/fleet/track"
)

// A part is a part of the benchmark that can run alone.
type part struct {
	name  string
	peers []peer
	run   func(context.Context, *bench) error
}

var parts = []part{
	{"100", nil, func(ctx context.Context, b *bench) error { return b.measureLarge(ctx, 100, false) }},
	{"1000", []peer{metricsServer}, func(ctx context.Context, b *bench) error { return b.measureLarge(ctx, 1000, true) }},
	{"5000", nil, func(ctx context.Context, b *bench) error { return b.measureLarge(ctx, 5000, false) }},
	{"agentless", []peer{metricsServer}, func(ctx context.Context, b *bench) error { return b.measureAgentless(ctx) }},
	{"copies", []peer{metricsServer}, func(ctx context.Context, b *bench) error { return b.measureCopies(ctx) }},
	{"sources", []peer{prometheusServer}, func(ctx context.Context, b *bench) error { return b.measureSources(ctx) }},
	{"alerts", []peer{prometheusServer}, func(ctx context.Context, b *bench) error { return b.compareAlerts(ctx, 1000) }},
	{"alerts-5000", nil, func(ctx context.Context, b *bench) error { return b.measureAlerts(ctx, 5000) }},
	{"departed", nil, func(ctx context.Context, b *bench) error { return b.measureDeparted(ctx) }},
	{"turnover", []peer{stateMetrics}, func(ctx context.Context, b *bench) error { return b.measureTurnover(ctx) }},
	{"dashboards", []peer{prometheusServer, victoriaMetrics}, func(ctx context.Context, b *bench) error {
		return b.measureDashboards(ctx, size{nodes: b.dashboardNodes, pods: 30, realAgents: 1})
	}},
	{"scraping", []peer{prometheusServer}, func(ctx context.Context, b *bench) error { return b.measureScraping(ctx) }},
	{"scraping-disk", []peer{prometheusServer}, func(ctx context.Context, b *bench) error { return b.measureScrapingDisk(ctx) }},
	{"scraping-dashboard", []peer{prometheusServer}, func(ctx context.Context, b *bench) error { return b.measureScrapingDashboard(ctx) }},
	{"two-weeks", []peer{prometheusServer}, func(ctx context.Context, b *bench) error { return b.measureTwoWeeks(ctx) }},
	{"stack", []peer{prometheusServer, stateMetrics}, func(ctx context.Context, b *bench) error { return b.measureStack(ctx) }},
}

func partNames() []string {
	var names []string
	for _, p := range parts {
		names = append(names, p.name)
	}
	return names
}

// A bench is one run of the benchmark.
type bench struct {
	config
	log       *slog.Logger
	dir       string
	recording *track.Recording
	clusters  atomic.Uint32 // started so far
	report    report
}

// run runs the selected parts and prints their results. A part that fails does not stop the others.
func run(ctx context.Context, cfg config, out io.Writer, log *slog.Logger) (err error) {
	if os.Geteuid() != 0 {
		return errors.New("measuring working sets needs memory cgroups: run the benchmark as root")
	}
	b := &bench{config: cfg, log: log}
	if b.recording, err = track.Unpack(standin.Recording()); err != nil {
		return err
	}
	// Not in /tmp, which may be in memory.
	if b.dir, err = os.MkdirTemp("/var/tmp", "rollcall-bench-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.dir)) }()
	selected := slices.DeleteFunc(slices.Clone(parts), func(p part) bool { return !slices.Contains(cfg.only, p.name) })
	// The peers are compiled first, because the compiler would disturb a measurement.
	for _, part := range selected {
		for _, p := range part.peers {
			if err := p.build(ctx, log); err != nil {
				return err
			}
		}
	}
	var errs []error
	for _, part := range selected {
		if ctx.Err() != nil {
			break
		}
		log.Info("running", "part", part.name)
		if err := part.run(ctx, b); err != nil {
			errs = append(errs, fmt.Errorf("part %s: %w", part.name, err))
		}
		debug.FreeOSMemory()
	}
	return errors.Join(append(errs, b.report.write(out))...)
}
