package node

import (
	"os"
	"path/filepath"

	"github.com/rollcall-metrics/rollcall/agent/collect"
)

// readThrottles reads how often the cores were too hot. Virtual machines lack these files, and some
// container runtimes hide them.
func readThrottles(sys string, out *collect.Samples) error {
	dir := filepath.Join(sys, "devices/system/cpu")
	if _, err := os.Stat(filepath.Join(dir, "cpu0/thermal_throttle/core_throttle_count")); err != nil {
		return err
	}
	cpus, err := filepath.Glob(filepath.Join(dir, "cpu[0-9]*"))
	if err != nil {
		return err
	}
	// The threads of a core share its counter, and the cores of a package share the package's.
	type core struct{ pkg, id string }
	cores, packages := map[core]bool{}, map[string]bool{}
	for _, cpu := range cpus {
		pkg, errPackage := readText(filepath.Join(cpu, "topology/physical_package_id"))
		id, errCore := readText(filepath.Join(cpu, "topology/core_id"))
		if errPackage != nil || errCore != nil || cores[core{pkg, id}] { // an offline core has no topology
			continue
		}
		cores[core{pkg, id}] = true
		if n, err := readNumber(filepath.Join(cpu, "thermal_throttle/core_throttle_count")); err == nil {
			out.Add("node_cpu_core_throttles_total", n, "package", pkg, "core", id)
		}
		if packages[pkg] {
			continue
		}
		packages[pkg] = true
		if n, err := readNumber(filepath.Join(cpu, "thermal_throttle/package_throttle_count")); err == nil {
			out.Add("node_cpu_package_throttles_total", n, "package", pkg)
		}
	}
	return nil
}
