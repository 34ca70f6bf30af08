package kubelet

import (
	"cmp"

	stats "k8s.io/kubelet/pkg/apis/stats/v1alpha1"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// maxVolumes limits the claims kept from one response. The largest drivers attach 256 to a node.
const maxVolumes = 2048

// addVolumes keeps a pod's volumes that are persistent volume claims and have values.
func (d *decoder) addVolumes(where place, volumes []stats.VolumeStats) {
	for i := range volumes {
		if volumes[i].PVCRef != nil {
			d.addClaim(where, &volumes[i])
		}
	}
}

func (d *decoder) addClaim(where place, volume *stats.VolumeStats) {
	sample := d.volumeSample(where, volume)
	if sample.Present() == 0 {
		return
	}
	claim := model.PodRef{Namespace: volume.PVCRef.Namespace, Name: volume.PVCRef.Name}
	if problem := cmp.Or(nameFlaw("namespace", claim.Namespace), nameFlaw("name", claim.Name)); problem != "" {
		d.notes.add(where, "volume skipped: pvcRef.%s", problem)
		return
	}
	d.volumes = append(d.volumes, model.PodSamples{Pod: claim, Samples: []model.Sample{sample}})
	if len(d.volumes) == 2*maxVolumes {
		d.dedupeVolumes()
	}
}

// dedupeVolumes keeps one entry per claim. Every pod that uses a claim lists it.
func (d *decoder) dedupeVolumes() {
	kept, more := dedupe(d.volumes, maxVolumes, func(a, b model.PodSamples) int {
		return a.Pod.Compare(b.Pod)
	}, func(a, b model.PodSamples) int {
		return compareSamples(a.Samples[0], b.Samples[0])
	}, nil)
	d.volumes, d.moreVolumes = kept, d.moreVolumes+more
}
