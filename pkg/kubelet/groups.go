package kubelet

import (
	"cmp"
	"slices"
	"strings"
	"unicode"

	stats "k8s.io/kubelet/pkg/apis/stats/v1alpha1"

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

// containerSamples returns the samples of a pod's containers, sorted by name, without duplicate and
// excess containers. A container that has just restarted may be listed next to its predecessor, which
// is not a flaw.
func (d *decoder) containerSamples(where place, containers []stats.ContainerStats) []model.Sample {
	samples := make([]model.Sample, 0, min(len(containers), maxContainers))
	for i := range containers {
		if problem := nameFlaw("name", containers[i].Name); problem != "" {
			d.notes.add(where, "container skipped: %s", problem)
			continue
		}
		samples = append(samples, d.containerSample(where, &containers[i]))
	}
	kept, more := dedupe(samples, maxContainers, func(a, b model.Sample) int {
		return strings.Compare(a.Name, b.Name)
	}, func(a, b model.Sample) int {
		return cmp.Or(cmp.Compare(livenessOf(&a), livenessOf(&b)), compareSamples(a, b))
	}, nil)
	if more > 0 {
		d.notes.add(where, "%d containers beyond %d skipped", more, maxContainers)
	}
	return kept
}

// addPod keeps the samples of a pod, unless it has no usable name.
func (d *decoder) addPod(where place, pod *stats.PodStats) {
	ref := model.PodRef{Namespace: pod.PodRef.Namespace, Name: pod.PodRef.Name, UID: pod.PodRef.UID}
	if problem := cmp.Or(nameFlaw("namespace", ref.Namespace), nameFlaw("name", ref.Name), nameFlaw("uid", ref.UID)); problem != "" {
		d.notes.add(where, "pod skipped: podRef.%s", problem)
		return
	}
	own := d.podSample(where, pod)
	containers := d.containerSamples(where, pod.Containers)

	e := podEntry{group: model.PodSamples{Pod: ref}, start: own.Start, liveness: livenessOfPod(&own, containers)}
	e.ended = appendLastCounter(nil, &own)
	for i := range containers {
		e.ended = appendLastCounter(e.ended, &containers[i])
	}
	containers = slices.DeleteFunc(containers, isEmptyOrEnded)
	if !isEmptyOrEnded(own) || len(containers) > 0 {
		e.group.Samples = make([]model.Sample, 0, 1+len(containers))
	}
	if !isEmptyOrEnded(own) {
		e.group.Samples = append(e.group.Samples, own)
	}
	e.group.Samples = append(e.group.Samples, containers...)
	d.pods = append(d.pods, e)
	if len(d.pods) == 2*maxPods {
		d.dedupePods()
	}
}

// dedupePods removes the document's duplicate and excess pods.
func (d *decoder) dedupePods() {
	kept, more := dedupe(d.pods, maxPods, func(a, b podEntry) int {
		return a.group.Pod.Compare(b.group.Pod)
	}, func(a, b podEntry) int {
		return cmp.Or(cmp.Compare(a.liveness, b.liveness), cmp.Compare(a.start, b.start),
			slices.CompareFunc(a.group.Samples, b.group.Samples, compareSamples))
	}, func(e *podEntry) {
		d.notes.add(placeOfPod(e.group.Pod.Namespace, e.group.Pod.Name), "listed more than once: the entry that is in use is kept, of several the one started last")
	})
	d.pods, d.morePods = kept, d.morePods+more
}

// finish returns the sorted scrape, and [Response.Ended].
func (d *decoder) finish() (_ model.Scrape, ended []model.PodSamples) {
	d.dedupePods()
	if d.morePods > 0 {
		d.notes.add(place{whole: true}, "%d pods beyond %d skipped", d.morePods, maxPods)
	}
	d.dedupeVolumes()
	if d.moreVolumes > 0 {
		d.notes.add(place{whole: true}, "%d volumes beyond %d skipped", d.moreVolumes, maxVolumes)
	}
	scrape := model.Scrape{Groups: make([]model.PodSamples, 0, 1+len(d.pods)), Volumes: d.volumes}
	if hasValues(&d.node) {
		scrape.Groups = append(scrape.Groups, model.PodSamples{Samples: []model.Sample{d.node}})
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
// intermediate calls. The decoder therefore calls it whenever there are 2*limit pods or volumes, which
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

// nameFlaw describes the problem with the namespace, name or UID in a field, or returns "". A slash or a
// control character could impersonate another entity in a key, a path or a log.
func nameFlaw(field, name string) string {
	switch {
	case name == "":
		return field + " is empty"
	case len(name) > model.MaxName:
		return field + " is too long"
	case strings.Contains(name, "/") || strings.ContainsFunc(name, unicode.IsControl):
		return field + " has a slash or a control character: " + sanitize(name)
	}
	return ""
}
