package custommetrics

import (
	"testing"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

func TestPodThatIsScrapedTwiceCountsOnce(t *testing.T) {
	job := func(name string) labels.Labels { return labels.FromStrings(targets.JobLabel, name) }
	var d duplicates
	d.distinguish(job("web"), job("headless"))
	d.endpoints = map[string]string{d.keyOf(job("web")): "80/metrics", d.keyOf(job("headless")): "80/metrics"}

	type part struct {
		pod, job string
		sum      float64
	}
	for name, c := range map[string]struct {
		parts []part
		want  float64
	}{
		"the greater duplicate counts": {[]part{{"a", "web", 5}, {"a", "headless", 4}}, 5},
		"pods add up":                  {[]part{{"a", "web", 5}, {"b", "headless", 4}}, 9},
		"another port adds up":         {[]part{{"a", "web", 5}, {"a", "sidecar", 4}}, 9},
	} {
		t.Run(name, func(t *testing.T) {
			sums := d.newTotal()
			for _, p := range c.parts {
				sums.add("service", labels.FromStrings(model.PodLabel, p.pod, targets.JobLabel, p.job), p.sum)
			}
			if got := sums.result()["service"]; got != c.want {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}
