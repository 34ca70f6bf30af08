package kubelet

import (
	"cmp"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

const (
	// maxPods limits the pods kept from one response. Kubernetes plans for 110 per node, and the
	// largest installations run about 500.
	maxPods = 2048
	// maxContainers limits the containers kept per pod.
	maxContainers = 512
)

// A podEntry is one pod of the document, before duplicates are removed.
type podEntry struct {
	group    model.PodSamples
	ended    []model.Sample // see [Response.Ended]
	start    int64
	liveness liveness
}

// addContainer keeps the container that was just read, with these flaws.
func (d *decoder) addContainer(flaws []flaw) {
	containerName := d.container.texts[nameText]
	if problem := nameFlaw(containerName); problem != "" {
		d.flaws = d.flaws[:len(d.flaws)-len(flaws)]
		d.flaw("container skipped: name %s", problem)
		return
	}
	s := d.sample(&d.container)
	s.Name = d.names.keep(containerName)
	for i := range flaws {
		flaws[i].container = s.Name
	}
	d.containers = append(d.containers, s)
	if len(d.containers) == 2*maxContainers {
		d.dedupeContainers()
	}
}

// dedupeContainers removes the pod's duplicate and excess containers. A container that has just
// restarted may be listed next to its predecessor, which is not a flaw.
func (d *decoder) dedupeContainers() {
	kept, more := dedupe(d.containers, maxContainers, func(a, b model.Sample) int {
		return strings.Compare(a.Name, b.Name)
	}, func(a, b model.Sample) int {
		return cmp.Or(cmp.Compare(livenessOf(&a), livenessOf(&b)), compareSamples(a, b))
	}, nil)
	d.containers, d.moreContainers = kept, d.moreContainers+more
}

// addPod keeps the pod that was just read, unless it has no usable name.
func (d *decoder) addPod() {
	ref := &d.pod.texts
	for i, label := range [numTexts]string{namespaceText: "namespace", nameText: "name", uidText: "uid"} {
		if problem := nameFlaw(ref[i]); problem != "" {
			d.flaw("pod skipped: podRef.%s %s", label, problem)
			return
		}
	}
	own := d.sample(&d.pod)
	d.dedupeContainers()
	if d.moreContainers > 0 {
		d.flaw("%d containers beyond %d skipped", d.moreContainers, maxContainers)
	}

	e := podEntry{start: own.Start, liveness: livenessOfPod(&own, d.containers)}
	e.group.Pod = model.PodRef{
		Namespace: d.names.keep(ref[namespaceText]), Name: d.names.keep(ref[nameText]), UID: d.names.keep(ref[uidText]),
	}
	e.ended = appendLastCounter(nil, &own)
	for i := range d.containers {
		e.ended = appendLastCounter(e.ended, &d.containers[i])
	}
	d.containers = slices.DeleteFunc(d.containers, isEmptyOrEnded)
	if !isEmptyOrEnded(own) || len(d.containers) > 0 {
		e.group.Samples = make([]model.Sample, 0, 1+len(d.containers))
	}
	if !isEmptyOrEnded(own) {
		e.group.Samples = append(e.group.Samples, own)
	}
	e.group.Samples = append(e.group.Samples, d.containers...)
	d.pods = append(d.pods, e)
}

// dedupePods removes the document's duplicate and excess pods.
func (d *decoder) dedupePods() {
	kept, more := dedupe(d.pods, maxPods, func(a, b podEntry) int {
		return a.group.Pod.Compare(b.group.Pod)
	}, func(a, b podEntry) int {
		return cmp.Or(cmp.Compare(a.liveness, b.liveness), cmp.Compare(a.start, b.start),
			slices.CompareFunc(a.group.Samples, b.group.Samples, compareSamples))
	}, func(e *podEntry) {
		d.flaw("listed more than once: the entry that is in use is kept, of several the one started last")
		d.flushFlaws(place{namespace: []byte(e.group.Pod.Namespace), pod: []byte(e.group.Pod.Name)})
	})
	d.pods, d.morePods = kept, d.morePods+more
}

// finish returns the sorted scrape, and [Response.Ended].
func (d *decoder) finish() (_ model.Scrape, ended []model.PodSamples) {
	d.dedupePods()
	if d.morePods > 0 {
		d.flaw("%d pods beyond %d skipped", d.morePods, maxPods)
		d.flushFlaws(place{whole: true})
	}
	d.dedupeVolumes()
	if d.moreVolumes > 0 {
		d.flaw("%d volumes beyond %d skipped", d.moreVolumes, maxVolumes)
		d.flushFlaws(place{whole: true})
	}
	scrape := model.Scrape{Groups: make([]model.PodSamples, 0, 1+len(d.pods)), Volumes: d.volumes}
	if hasValues(&d.nodeSample) {
		scrape.Groups = append(scrape.Groups, model.PodSamples{Samples: []model.Sample{d.nodeSample}})
	}
	for i := range d.pods {
		if group := &d.pods[i].group; len(group.Samples) > 0 && !d.isReplaced(i) {
			scrape.Groups = append(scrape.Groups, *group)
		}
		if pod := &d.pods[i]; len(pod.ended) > 0 && !d.isReplaced(i) {
			ended = append(ended, model.PodSamples{Pod: pod.group.Pod, Samples: pod.ended})
		}
	}
	dropPressure(&scrape)
	return scrape, ended
}

// isReplaced reports whether pod i has ended and another pod of the same name has replaced it. The
// kubelet may list both for a while.
func (d *decoder) isReplaced(i int) bool {
	pod := &d.pods[i]
	for _, step := range [...]int{-1, 1} { // they are sorted by name
		for j := i + step; j >= 0 && j < len(d.pods); j += step {
			other := &d.pods[j]
			if other.group.Pod.Name != pod.group.Pod.Name || other.group.Pod.Namespace != pod.group.Pod.Namespace {
				break
			}
			if other.liveness > pod.liveness {
				return true
			}
		}
	}
	return false
}

// dedupe sorts entries in place by name, keeps one entry per name and truncates the result to
// limit. It also returns the number of entries beyond the limit. Among entries of one name, it
// keeps the greatest by value. It calls onDuplicate, if not nil, for each of the others.
//
// The result depends neither on the order of the entries, which changes between responses, nor on
// intermediate calls. The decoder therefore calls it whenever there are 2*limit entries, which
// bounds their memory.
func dedupe[T any](entries []T, limit int, name, value func(a, b T) int, onDuplicate func(*T)) (kept []T, more int) {
	slices.SortFunc(entries, func(a, b T) int {
		if order := name(a, b); order != 0 {
			return order
		}
		return value(b, a)
	})
	kept = entries[:0]
	for i := range entries {
		if len(kept) > 0 && name(kept[len(kept)-1], entries[i]) == 0 {
			if onDuplicate != nil {
				onDuplicate(&entries[i])
			}
			continue
		}
		kept = append(kept, entries[i])
	}
	more = max(0, len(kept)-limit)
	kept = kept[:len(kept)-more]
	clear(entries[len(kept):]) // frees the memory that they reference
	return kept, more
}

// nameFlaw describes the problem with a namespace, name or UID, or returns "". A slash or a control
// character could impersonate another entity in a key, a path or a log.
func nameFlaw(name []byte) string {
	switch {
	case len(name) == 0:
		return "is empty"
	case len(name) > model.MaxName:
		return "is too long"
	}
	for i, c := range name {
		// In UTF-8, the control characters U+0080 to U+009F begin with 0xc2.
		if c == '/' || c < ' ' || c == 0x7f || c == 0xc2 && name[i+1] < 0xa0 {
			return "has a slash or a control character: " + sanitize(name)
		}
	}
	return ""
}
