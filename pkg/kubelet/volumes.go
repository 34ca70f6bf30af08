package kubelet

import (
	"bytes"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// maxVolumes limits the claims kept from one response. The largest drivers attach 256 to a node.
const maxVolumes = 2048

// readVolumes reads a pod's volumes and keeps the persistent volume claims. It skips lists without
// a claim, since most hold only the pod's token.
func (d *decoder) readVolumes() {
	begin := d.scan.pos
	d.scan.skip()
	if d.scan.err != nil || !bytes.Contains(d.scan.data[begin:d.scan.pos], []byte(`"pvcRef"`)) {
		return
	}
	d.scan.pos = begin
	for more := d.scan.begin('['); more; more = d.scan.next(']') {
		before := len(d.flaws)
		if d.element(volumeFields, "volume", &d.volume) {
			for i := range d.flaws[before:] {
				d.flaws[before+i].text = "volume[]." + d.flaws[before+i].text
			}
			d.addVolume()
		}
	}
}

// addVolume keeps the volume that was just read, if it is a claim and has values.
func (d *decoder) addVolume() {
	ref := &d.volume.texts
	if ref[nameText] == nil && ref[namespaceText] == nil || d.volume.sample.Present() == 0 {
		return
	}
	for i, label := range [...]string{namespaceText: "namespace", nameText: "name"} {
		if problem := nameFlaw(ref[i]); problem != "" {
			d.flaw("volume skipped: pvcRef.%s %s", label, problem)
			return
		}
	}
	claim := model.PodRef{Namespace: d.names.keep(ref[namespaceText]), Name: d.names.keep(ref[nameText])}
	d.volumes = append(d.volumes, model.PodSamples{Pod: claim, Samples: []model.Sample{d.volume.sample}})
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
