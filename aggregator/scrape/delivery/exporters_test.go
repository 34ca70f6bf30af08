package delivery

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

func TestCatalogRecognizesNodeExporter(t *testing.T) {
	for name, tt := range map[string]struct {
		target          targets.Catalog
		metric          string
		exists, onNodes bool
	}{
		"pod":                   {targets.Catalog{Job: targets.NodeExporter, Workload: "exporter"}, "node_hwmon_temp_celsius", true, true},
		"pod without its label": {targets.Catalog{Job: targets.NodeExporter}, "node_hwmon_temp_celsius", true, true},
		"machine":               {targets.Catalog{Job: targets.NodeExporter}, "node_load1", true, false},
		"another job":           {targets.Catalog{Job: "sensors", Workload: "sensors"}, "node_hwmon_temp_celsius", true, false},
		"controller manager":    {targets.Catalog{Job: targets.ControllerManager}, "node_collector_evictions_total", false, false},
		"OpenCost":              {targets.Catalog{Job: "opencost"}, "node_cpu_hourly_cost", false, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCatalog()
			tt.target.Trusted = true
			tt.target.Hash = "hash"
			c.add([]targets.Catalog{tt.target}, func(string) ([]targets.Metric, error) { return []targets.Metric{{Name: tt.metric}}, nil })
			if c.HasExporter() != tt.exists || c.HasExporterOnNodes() != tt.onNodes {
				t.Errorf("got %t and %t, want %t and %t", c.HasExporter(), c.HasExporterOnNodes(), tt.exists, tt.onNodes)
			}
		})
	}
}
