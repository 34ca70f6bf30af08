package story

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// increases returns the increase of each of a node's series in the ten minutes before t.
func increases(t *testing.T, n *Node, at int64) map[string]float64 {
	all := map[string]float64{}
	for source, read := range map[labelled.Source]func(int64, AddFunc){labelled.Proc: n.Proc, labelled.Host: n.Host, labelled.Cadvisor: n.Cadvisor} {
		for when, sign := range map[int64]float64{at - 10*minute: -1, at: 1} {
			read(when, func(metric string, value float64, labels ...string) {
				if f := labelled.FamilyOf(metric); f == nil || f.Source != source {
					t.Errorf("%s is not a metric of %s", metric, source)
				}
				all[fmt.Sprint(metric, labels)] += sign * value
			})
		}
	}
	return all
}

func TestSeriesAgreeWithSamples(t *testing.T) {
	s := New(time.Date(2026, 6, 10, 15, 0, 0, 0, time.UTC))
	var throttled []string
	for _, n := range s.Nodes {
		if n.Died != 0 {
			continue
		}
		grown := increases(t, n, s.Now)
		var busy, all float64
		for series, seconds := range grown {
			if strings.HasPrefix(series, "node_cpu_seconds_total") {
				if all += seconds; !strings.Contains(series, "idle") && !strings.Contains(series, "iowait") {
					busy += seconds
				}
			}
			if labels, ok := strings.CutPrefix(series, "container_cpu_cfs_periods_total"); ok {
				if share := grown["container_cpu_cfs_throttled_periods_total"+labels] / seconds; share > 0.03 {
					throttled = append(throttled, fmt.Sprintf("%s %.1f", strings.Fields(labels)[5], share))
				}
			}
		}
		total := func(at int64) uint64 { return value(n.Scrape(at, false).Groups[0].Samples[0], model.CPUTotal) }
		used := float64(total(s.Now)-total(s.Now-10*minute)) / 1e9
		if math.Abs(busy-used) > 0.2 || math.Abs(all-nodeCores*10*minute) > 0.2 {
			t.Errorf("%s used %g s of CPU, but was busy for %g of %g s", n.Name, used, busy, all)
		}
	}
	if got := fmt.Sprint(throttled); got != "[thumbnailer 0.8]" {
		t.Errorf("the throttled containers are %s", got)
	}
}
