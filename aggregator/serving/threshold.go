package serving

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// ThresholdAnnotation sets the share of failed requests above which a workload has a problem. On a Deployment, a StatefulSet
// or a DaemonSet, it takes precedence over the annotation of the newest pod.
const ThresholdAnnotation = "requests.rollcall/error-threshold"

// A Threshold is the parsed value of [ThresholdAnnotation]. It is zero if there is no annotation.
type Threshold struct {
	// Share is [Workload.ErrorThreshold], and Invalid is [Workload.InvalidThreshold].
	Share   float64
	Invalid string
}

// decimal excludes the other forms that [strconv.ParseFloat] accepts, such as NaN.
var decimal = regexp.MustCompile(`^[0-9]*\.?[0-9]+$`)

// ParseThreshold returns the threshold in the annotations of an object.
func ParseThreshold(annotations map[string]string) Threshold {
	text, ok := annotations[ThresholdAnnotation]
	if !ok {
		return Threshold{}
	}
	share, cause := parseShare(strings.TrimSpace(text))
	if cause != "" {
		const sentence = "The annotation %s is ignored, because %.32q %s: write a share such as 25%% or 0.25, or off."
		return Threshold{Invalid: fmt.Sprintf(sentence, ThresholdAnnotation, text, cause)}
	}
	return Threshold{Share: share}
}

// parseShare returns a share, or else the predicate of a sentence about the text.
func parseShare(text string) (share float64, cause string) {
	if strings.EqualFold(text, "off") {
		return 1, ""
	}
	number, isPercent := strings.CutSuffix(text, "%")
	number = strings.TrimSpace(number)
	share, err := strconv.ParseFloat(number, 64)
	if err != nil || !decimal.MatchString(number) {
		return 0, "is not a share"
	}
	if isPercent {
		share /= 100
	}
	switch {
	case share == 0:
		return 0, "is not above 0"
	case !isPercent && share >= 1: // 1 may well mean 1 %.
		return 0, "has no percent sign and is not below 1"
	case share > 1:
		return 0, "is above 100%"
	}
	return share, ""
}

// SetThreshold sets the threshold of a workload's own object. A zero threshold removes it.
func (x *Index) SetThreshold(object state.Ref, t Threshold) {
	x.update(object.Namespace, func(ns *namespace) { x.setThreshold(ns, state.Owner{Kind: object.Kind, Name: object.Name}, t) })
}

// ReplaceThresholds replaces the thresholds of all objects of a kind. The keys have no UID.
func (x *Index) ReplaceThresholds(kind state.Kind, all map[state.Ref]Threshold) {
	x.updateAll(func(ns *namespace) {
		for owner := range ns.thresholds {
			if owner.Kind == kind {
				x.setThreshold(ns, owner, all[state.Ref{Kind: kind, Namespace: ns.name, Name: owner.Name}])
			}
		}
	})
	for object, t := range all {
		x.SetThreshold(object, t)
	}
}

func (x *Index) setThreshold(ns *namespace, owner state.Owner, t Threshold) {
	x.countThreshold(ns.thresholds[owner], -1)
	x.countThreshold(t, 1)
	if t == (Threshold{}) {
		delete(ns.thresholds, owner)
		return
	}
	ns.thresholds[owner] = t
}

func (x *Index) countThreshold(t Threshold, by int) {
	if t.Share > 0 {
		addCount(x.thresholds, t.Share, by)
	}
}

// LowestThreshold returns the lowest valid threshold of any workload or pod, or 0 if there is none.
func (x *Index) LowestThreshold() (lowest float64) {
	if x == nil {
		return 0
	}
	x.mu.RLock()
	defer x.mu.RUnlock()
	for share := range x.thresholds {
		if lowest == 0 || share < lowest {
			lowest = share
		}
	}
	return lowest
}
