package kubelet

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// pressureMetrics has bit m set for every metric m of pressure.
const pressureMetrics = 1<<(model.PSIIOFull+1) - 1<<model.PSICPUSome

// dropPressure removes the pressure metrics if all of them are 0. On a running node, some task has
// always waited for CPU. So the kernel does not measure pressure (cgroup v1, or psi=0, the default
// of some distributions), although the kubelet reports 0.
func dropPressure(scrape *model.Scrape) {
	for i := range scrape.Groups {
		for j := range scrape.Groups[i].Samples {
			for m := model.PSICPUSome; m <= model.PSIIOFull; m++ {
				if v, _ := scrape.Groups[i].Samples[j].Get(m); v > 0 {
					return
				}
			}
		}
	}
	for i := range scrape.Groups {
		g := &scrape.Groups[i]
		for j := range g.Samples {
			g.Samples[j].Keep(^model.Metrics(pressureMetrics))
		}
		g.Samples = slices.DeleteFunc(g.Samples, func(s model.Sample) bool { return !hasValues(&s) })
	}
	scrape.Groups = slices.DeleteFunc(scrape.Groups, func(g model.PodSamples) bool { return len(g.Samples) == 0 })
}
