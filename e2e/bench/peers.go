package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
)

// A peer is a program that Rollcall is compared with. It is compiled from its Go module.
type peer struct {
	name, pkg, version string
	// module is a module of this repository that requires this version of pkg.
	// If it is empty, the peer is built in a module of its own.
	module string
	// toolchain is the version of Go that it needs, if that is newer than Rollcall's.
	toolchain string
}

var (
	metricsServer    = peer{name: "metrics-server", pkg: "sigs.k8s.io/metrics-server/cmd/metrics-server", version: "v0.9.0", module: "e2e/cluster/kubernetes"}
	stateMetrics     = peer{name: "kube-state-metrics", pkg: "k8s.io/kube-state-metrics/v2", version: "v2.20.0"}
	prometheusServer = peer{name: "Prometheus", pkg: "github.com/prometheus/prometheus/cmd/prometheus", version: "v0.316.0"} // Prometheus 3.16
	victoriaMetrics  = peer{name: "VictoriaMetrics", pkg: "github.com/VictoriaMetrics/VictoriaMetrics/app/victoria-metrics", version: "v1.154.1", toolchain: "go1.27.3"}
)

// These peers are not compiled. Each name is that of a program, and of its package in Debian.
const nodeExporter, alertmanager = "prometheus-node-exporter", "prometheus-alertmanager"

// binary returns the path of the compiled program in the user's cache directory.
func (p peer) binary() string {
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = os.TempDir()
	}
	return filepath.Join(cache, "rollcall", "peers", path.Base(strings.TrimSuffix(p.pkg, "/v2"))+"-"+p.version)
}

// build compiles the program unless it is cached.
func (p peer) build(ctx context.Context, log *slog.Logger) error {
	if _, err := os.Stat(p.binary()); err == nil {
		return nil
	}
	log.Info("compiling, which takes minutes", "peer", p.name, "version", p.version)
	dir, env := p.module, append(os.Environ(), "CGO_ENABLED=0")
	if p.toolchain != "" {
		env = append(env, "GOTOOLCHAIN="+p.toolchain)
	}
	// remove_all_sd omits Prometheus' service discovery, which is most of its code.
	commands := [][]string{{"build", "-tags=remove_all_sd", "-ldflags=-s -w", "-o", p.binary(), p.pkg}}
	if dir == "" {
		var err error
		if dir, err = os.MkdirTemp("", "rollcall-peer-"); err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		commands = append([][]string{{"mod", "init", "peer"}, {"get", p.pkg + "@" + p.version}}, commands...)
	}
	for _, args := range commands {
		cmd := exec.CommandContext(ctx, "go", args...)
		cmd.Dir, cmd.Env = dir, env
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("build %s: go %s: %w\n%s", p.name, strings.Join(args, " "), err, out)
		}
	}
	return nil
}
