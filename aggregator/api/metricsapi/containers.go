package metricsapi

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/pods"
)

// A container holds the usage that the kubelet reports for one container.
type container struct {
	name  string
	start int64 // Unix seconds
	usage
	unknown error // why the usage is incomplete, or nil
	// ended containers are not shown.
	ended bool
}

// measured returns the containers whose usage is known. Both reported and the result are sorted by
// name. It fails if the usage of a running container is unknown, because the pod would seem smaller
// than it is. The API server determines which containers run, because kubelets keep reporting some
// that have ended.
func measured(reported []container, p *pods.Pod) ([]container, error) {
	for i := range reported {
		reported[i].ended = p.HasEnded(reported[i].start)
	}
	for name := range strings.SplitSeq(p.Containers, ",") {
		if name == "" { // none runs
			break
		}
		i, ok := slices.BinarySearchFunc(reported, name, compareName)
		if !ok {
			return nil, fmt.Errorf("container %s has started, and was not measured yet", name)
		}
		c := &reported[i]
		if c.unknown != nil {
			return nil, fmt.Errorf("container %s: %w", name, c.unknown)
		}
		c.ended = false
	}
	known := slices.DeleteFunc(reported, func(c container) bool { return c.unknown != nil })
	if !slices.ContainsFunc(known, func(c container) bool { return !c.ended }) {
		return nil, errIdle(p)
	}
	return known, nil
}

// errIdle returns the reason why none of a pod's containers has metrics.
func errIdle(p *pods.Pod) error {
	if p.Idle != "" {
		return fmt.Errorf("none of its containers is running: %s", p.Idle)
	}
	return errors.New("none of its containers was measured yet")
}
