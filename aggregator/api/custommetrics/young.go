package custommetrics

import (
	"context"
	"fmt"
	"time"

	prommodel "github.com/prometheus/common/model"
)

// minContainerSlots is the age from which a container has two samples. The kubelet's measurement may be a slot old.
const minContainerSlots = 3

// correctYoungTargets handles the targets that began within the window, whose rates are too low. The rate of a counter is then taken
// from the last two scrapes. A recording rule cannot be corrected.
func (r *request) correctYoungTargets(ctx context.Context, found *reading, young []target) error {
	isRecorded := r.isRecorded(found.candidate)
	minAge := found.window
	if !found.isAdditive { // A quantile or a ratio is right sooner.
		minAge = found.window * 3 / 4
	}
	var pods []string
	var uncorrected *target
	for _, t := range young {
		// In a sum, the rates of the earlier pods nearly make up for it. A shorter window would let bursts through.
		needsCorrection := found.isLocal || !t.hasOlderTarget || (found.isAdditive && r.isStateful(t))
		switch {
		case needsCorrection && isRecorded && t.age < minAge:
			found.gaps = append(found.gaps, r.gapOfTarget(t, "is too new to fill the window"))
		case t.scrapes < 2 && (needsCorrection || found.isAdditive):
			found.gaps = append(found.gaps, r.gapOfTarget(t, "awaits its second scrape"))
		}
		switch {
		case isRecorded:
		case needsCorrection:
			pods = append(pods, t.pod)
		case found.isAdditive && (found.hasFormerTargets || t.hasEndedTarget):
			uncorrected = &t
		}
	}
	if len(pods) == 0 && uncorrected != nil && len(found.gaps) == 0 {
		return r.checkDip(ctx, found, *uncorrected)
	}
	return r.raiseRates(ctx, found, pods)
}

// maxDip is half of the controller's usual tolerance.
const maxDip = 0.05

// checkDip adds a gap if a sum with a young target is well below the rate of the last two scrapes. In a rollout, it lacks the
// last requests of each old pod.
func (r *request) checkDip(ctx context.Context, found *reading, young target) error {
	latest, err := r.latestRates(ctx, found)
	for object, rate := range latest {
		if found.sums[object] < rate*(1-maxDip) {
			found.gaps = append(found.gaps, r.gapOfTarget(young, "is too new to fill the window"))
			break
		}
	}
	return err
}

// latestRates returns the sums of the rates between the last two scrapes, and adds their gaps.
func (r *request) latestRates(ctx context.Context, found *reading) (map[string]float64, error) {
	series := r.matchersFor(found.candidate).Selector("")
	latest, gaps, err := r.sum(ctx, found, fmt.Sprintf("irate(%s[%v]) and %[1]s", series, prommodel.Duration(found.rateWindow)))
	found.gaps = append(found.gaps, gaps...)
	return latest, err
}

// isStateful reports whether a target belongs to a StatefulSet, whose pods end before their successors begin.
func (r *request) isStateful(t target) bool {
	pod, ok := r.Pods.Get(t.Namespace, t.pod)
	return ok && pod.Stateful
}

// correctYoungContainers is like [request.correctYoungTargets] for the rates of containers, such as cpu_usage.
func (r *request) correctYoungContainers(ctx context.Context, found *reading) error {
	if !found.isLocal || found.window == 0 {
		return nil
	}
	isRecorded := r.isRecorded(found.candidate)
	minAge := minContainerSlots * r.Evaluator.Settings().Resolution
	if isRecorded {
		minAge = max(minAge, found.window)
	}
	var pods []string
	for _, pod := range r.selected {
		switch age := r.time.Sub(time.Unix(int64(pod.Started), 0)); {
		case age < minAge:
			found.gaps = append(found.gaps, gap{pod: pod.Name, why: fmt.Sprintf("a container of the pod %s is too new to have a rate", pod.Name)})
		case age < found.window+minAge && !isRecorded:
			pods = append(pods, pod.Name)
		}
	}
	return r.raiseRates(ctx, found, pods)
}

// raiseRates raises the sums that some young pods contribute to, if their last two samples give a higher rate.
func (r *request) raiseRates(ctx context.Context, found *reading, pods []string) error {
	if len(pods) == 0 {
		return nil
	}
	latest, err := r.latestRates(ctx, found)
	if err != nil {
		return err
	}
	raise := func(object string) {
		if sum, ok := latest[object]; ok {
			found.sums[object] = max(found.sums[object], sum)
		}
	}
	if found.isLocal {
		for _, pod := range pods {
			raise(pod)
		}
		return nil
	}
	for object := range latest {
		raise(object)
	}
	return nil
}
