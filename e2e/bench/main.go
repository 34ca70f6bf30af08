// Command bench compares Rollcall with metrics-server, Prometheus and VictoriaMetrics, and
// measures agents and aggregators in clusters of several sizes. README.md describes the method.
package main

import (
	"context"
	"log/slog"
	"os"
	"runtime/debug"

	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
)

const about = `
bench compares Rollcall with metrics-server, Prometheus and VictoriaMetrics, and
prints the tables of docs/performance.md. It takes about two hours, after it has
compiled those programs once. Run it as root, in the root of the repository:

  make bench
  make bench BENCH_FLAGS='--only dashboards --dashboard-nodes 20'`

func main() {
	debug.SetGCPercent(400) // Thousands of virtual agents share this heap, and the cores with the measured programs.
	cfg := &config{}
	c := cli.Command{Name: "bench", About: about, Version: "dev", Config: cfg,
		Run: func(ctx context.Context, log *slog.Logger) error { return run(ctx, *cfg, os.Stdout, log) }}
	os.Exit(c.Main())
}
