package throttling

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
)

const t0 = 1_500_000_000

// A fleet has one node, and counts the records that it returns.
type fleet struct {
	labelledtest.Memory
	covered coverage.Coverage
	records int
}

// newFleet has a pod for each number, which is its throttled periods of 600 a minute.
func newFleet(throttled ...float64) *fleet {
	f := new(fleet)
	for minute := range 7 {
		var samples []labelled.Sample
		for i, n := range throttled {
			for _, container := range []string{"", "app"} {
				of := []string{"node", "node-1", "namespace", "shop", "pod", fmt.Sprint("web.", i), "container", container}
				samples = append(samples, labelledtest.Sample("container_cpu_cfs_periods_total", 600*float64(minute+1), of...),
					labelledtest.Sample("container_cpu_cfs_throttled_periods_total", n*float64(minute+1), of...))
			}
		}
		f.Append(labelledtest.Batch(labelled.Cadvisor, t0+60*int64(minute), time.Minute, samples...))
	}
	return f
}

func (f *fleet) Series(ctx context.Context, mergers []*eval.Merger, _ time.Duration) ([]eval.Outcome, error) {
	op := mergers[0].Operation()
	op.Scope = eval.Scope{AllNamespaces: true}
	request := &eval.Request{Operations: []eval.Operation{op}}
	if err := request.Validate(); err != nil {
		return nil, err
	}
	_, err := (&eval.Node{Sources: &f.Memory, Resolution: 15 * time.Second}).Run(ctx, request, func(_ int, record []byte) error {
		f.records++
		return mergers[0].Add(record)
	})
	return []eval.Outcome{{Coverage: f.covered}}, err
}

func TestRead(t *testing.T) {
	off := newFleet()
	off.covered = coverage.Coverage{Expected: 2, Uncollected: []coverage.Absence{{Source: "cadvisor", Node: "node-1", Why: "turn it on"}}}
	for name, c := range map[string]struct {
		fleet           *fleet
		namespace, want string
		records         int
	}{
		"one of three":      {newFleet(0, 480, 10), "", "web.1 app 2400 of 3000", 2},
		"none":              {newFleet(0, 10), "", "", 0},
		"another namespace": {newFleet(480), "vault", "", 0},
		"the source is off": {off, "", "the metrics of cAdvisor are missing for 1 of 2 nodes: turn it on", 0},
	} {
		all, got, err := Reader{c.fleet}.Read(t.Context(), c.namespace, period.Period{From: t0 + 70, To: t0 + 370}, time.Minute)
		for _, one := range all {
			got += fmt.Sprintf("%s %s %.0f of %.0f", one.Pod.Name, one.Container, one.Throttled, one.Periods)
		}
		if err != nil || got != c.want || c.fleet.records != c.records {
			t.Errorf("%s: got %q from %d records and %v, want %q from %d", name, got, c.fleet.records, err, c.want, c.records)
		}
	}
}

func TestReadManyContainers(t *testing.T) {
	all, lacks, err := Reader{newFleet(slices.Repeat([]float64{300}, maxContainers)...)}.Read(t.Context(), "shop", period.Period{From: t0 + 70, To: t0 + 370}, time.Minute)
	if len(all) != maxContainers || lacks != "" || err != nil || !strings.HasPrefix(all[maxContainers-1].Pod.Name, "web.") || all[maxContainers-1].Share() != 0.5 {
		t.Errorf("got %d containers, %q and %v, want %d", len(all), lacks, err, maxContainers)
	}
}
