package discovery

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/assignment"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
)

func TestSharedLabelsAreNoted(t *testing.T) {
	for kind, spec := range map[monitor.Kind]string{
		monitor.Probe:        `{"jobName": %q, "module": %q, "prober": {"url": "b"}, "targets": {"staticConfig": {"static": ["shop.test"]}}}`,
		monitor.ScrapeConfig: `{"jobName": %q, "params": {"module": [%q]}, "staticConfigs": [{"targets": ["db:1"]}]}`,
	} {
		withDiscovery(t, func(f *fixture) {
			f.setNodes(assignment.Node{Name: "node-1", Scrapes: true})
			for _, step := range []struct {
				name, job string
				notes     int
			}{{"a", "same", 0}, {"b", "same", 2}, {"b", "other", 0}} {
				f.SetMonitor(&monitor.Object{Kind: kind, Namespace: "monitoring", Name: step.name, Spec: fmt.Sprintf(spec, step.job, step.name)})
				time.Sleep(time.Second)
				var notes []string
				for _, p := range f.Report(everything).Pools {
					notes = append(notes, p.Notes...)
				}
				if strings.Count(fmt.Sprint(notes), "the same labels") != step.notes {
					f.t.Errorf("%s %+v: got %q", kind, step, notes)
				}
			}
		})
	}
}

func TestNodesAreNoMachines(t *testing.T) {
	withDiscovery(t, func(f *fixture) {
		const pool = "scrapeConfig/monitoring/hosts"
		const spec = `{"jobName": "node-exporter", "staticConfigs": [{"targets": ["192.0.2.1:9100", "192.0.2.2:9100", "node-1:9100"]}]}`
		first := assignment.Node{Name: "node-1", Address: "192.0.2.1", Scrapes: true}
		f.setNodes(first)
		f.SetMonitor(&monitor.Object{Kind: monitor.ScrapeConfig, Namespace: "monitoring", Name: "hosts", Spec: spec})
		f.wantTargets("node-1", pool+" http://192.0.2.2:9100/metrics")
		f.setNodes(first, assignment.Node{Name: "node-2", Address: "192.0.2.2"})
		f.wantTargets("node-1")
		f.wantReason(pool, "it is a node of the cluster")
	})
}
