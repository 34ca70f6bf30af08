package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/agent/collect"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/sampler"
)

// A part reads one group of metrics. It adds none if it fails.
type part struct {
	// name is that of node_exporter's collector, if there is one.
	name string
	// metrics has the prefixes of the part's metric names, separated by spaces.
	metrics string
	read    func() error
	// optional is true if some kernels or container runtimes do not provide the part.
	optional bool
}

// newSpec returns the schedule of both sources: every slot, at 25 to 35 % of it. That is before the
// summary is requested, so that the newest slot has both.
func newSpec(name labelled.Source, node string, resolution time.Duration) collect.Spec {
	return collect.Spec{
		Name: name, Interval: resolution, Phase: resolution/4 + sampler.Moment(node, resolution/10),
		Target: labels.FromStrings("job", "node-exporter", "kubernetes_node", node),
	}
}

// readParts reads the parts, and adds the metrics prefix_success and prefix_duration_seconds for each.
func readParts(ctx context.Context, out *collect.Samples, prefix string, parts []part) error {
	for _, p := range parts {
		began := time.Now()
		err := collect.Recover(p.read)
		if ctx.Err() != nil {
			return fmt.Errorf("%s: %w", p.name, ctx.Err())
		}
		out.Add(prefix+"_success", oneIf(err == nil), "collector", p.name)
		// Rounding to about 15 µs leaves few significant bits, which compress well.
		const steps = 1 << 16
		out.Add(prefix+"_duration_seconds", float64(time.Since(began)*steps/time.Second)/steps, "collector", p.name)
		if err != nil && (!p.optional || !unavailable(err)) {
			out.Omit(fmt.Errorf("%s: %w", p.name, err), strings.Fields(p.metrics)...)
		}
	}
	return nil
}

// unavailable reports whether err means that the kernel lacks a feature, or that the runtime hides it.
func unavailable(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || errors.Is(err, errors.ErrUnsupported)
}

// openProc opens a procfs, and checks that it has the named file.
func openProc(dir, file string) (procfs.FS, error) {
	if _, err := os.Stat(dir + "/" + file); err != nil {
		return procfs.FS{}, err
	}
	return procfs.NewFS(dir)
}

// readText returns the content of a small file, without surrounding space.
func readText(path string) (string, error) {
	data, err := os.ReadFile(path)
	return strings.TrimSpace(string(data)), err
}

// readNumber returns the number that is the content of a file.
func readNumber(path string) (float64, error) {
	text, err := readText(path)
	if err != nil {
		return 0, err
	}
	return parseNumber(path, text)
}

// parseNumber parses an unsigned decimal integer from the named file.
func parseNumber(path, text string) (float64, error) {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", path, err)
	}
	return float64(n), nil
}

// addPresent adds the metrics whose values the kernel reported.
func addPresent[T uint64 | float64](out *collect.Samples, values map[string]*T) {
	for metric, v := range values {
		if v != nil {
			out.Add(metric, float64(*v))
		}
	}
}

func oneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
