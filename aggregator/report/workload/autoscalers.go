package workload

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A utilizationTarget is the share of a request at which a HorizontalPodAutoscaler keeps the mean usage.
type utilizationTarget struct {
	autoscaler string
	// resource is "cpu" or "memory".
	resource string
	// container is empty if the target is for whole pods.
	container string
	percent   float64
}

// noteAutoscalers adds a note for each current target that a recommendation would shift.
func (s *Source) noteAutoscalers(ctx context.Context, namespace string, all []apiv1.Workload) error {
	if s.Objects == nil {
		return nil
	}
	now := time.Now().Unix()
	f := state.Filter{Period: period.Period{From: now, To: now + 1}, Kinds: []state.Kind{state.KindAutoscaler}, Namespace: namespace}
	targets := map[name][]utilizationTarget{}
	unwatched, err := s.Objects.Current(ctx, f, func(log state.Log) {
		for i := range log.Histories {
			if h := &log.Histories[i]; h.Ended() == 0 {
				scaled, own := parseAutoscaler(h)
				targets[scaled] = append(targets[scaled], own...)
			}
		}
	})
	if err != nil {
		return fmt.Errorf("read the autoscalers: %w", err)
	}
	for i := range all {
		w := &all[i]
		if len(unwatched) > 0 && w.Patch != "" {
			w.Notes = append(w.Notes, "Autoscalers are not watched now, so check whether one has a target that is a share of these requests.")
		}
		for _, target := range targets[name{w.Namespace, state.Owner{Kind: state.Kind(w.Kind), Name: w.Name}}] {
			if note := target.note(w); note != "" {
				w.Notes = append(w.Notes, note)
			}
		}
	}
	return nil
}

// parseAutoscaler returns the workload of an autoscaler, and its targets that are shares of a request.
func parseAutoscaler(h *state.History) (scaled name, targets []utilizationTarget) {
	autoscaler := h.Last().Resource
	for _, t := range health.Targets(autoscaler) {
		if t.IsUtilization && slices.Contains([]string{"cpu", "memory"}, t.Metric) {
			targets = append(targets, utilizationTarget{h.Name, t.Metric, t.Container, t.Value})
		}
	}
	return name{h.Namespace, autoscaler.ScaleTarget()}, targets
}

// note describes what a workload's recommendation would do to the target. It returns "" if there is no effect.
func (t *utilizationTarget) note(w *apiv1.Workload) string {
	current, advised := t.requests(w)
	if current == 0 {
		return ""
	}
	equivalent := math.Round(t.percent * float64(current) / float64(advised))
	if equivalent == t.percent {
		return ""
	}
	request := "the memory request"
	if t.resource == "cpu" {
		request = "the CPU request"
	}
	if t.container != "" {
		request += " of container " + t.container
	}
	effect := "more"
	if advised > current {
		effect = "fewer"
	}
	return fmt.Sprintf("Autoscaler %s targets %.0f %% of %s. That would be %s per pod instead of %s, so it may run %s pods. "+
		"To scale as it does now, keep the request or set the target to %.0f %%.",
		t.autoscaler, t.percent, request, t.threshold(advised), t.threshold(current), effect, max(1, equivalent))
}

// requests returns the sums of the containers' requests that the target refers to. They are 0 if it refers to a
// pod-level request, or if a container has no request: the autoscaler then cannot compute a share.
func (t *utilizationTarget) requests(w *apiv1.Workload) (current, advised uint64) {
	if t.container == "" && t.amount(w.Requests) > 0 {
		return 0, 0
	}
	for _, c := range w.Containers {
		keepsRunning := c.Image != "" && c.Role != state.Init // Only the containers of the current pods have an image.
		isTargeted := t.container == "" || t.container == c.Name
		if !keepsRunning || !isTargeted {
			continue
		}
		request := t.amount(c.Requests)
		if request == 0 {
			return 0, 0
		}
		current += request
		advised += cmp.Or(t.amount(c.Recommended.Requests), request)
	}
	return current, advised
}

func (t *utilizationTarget) amount(a apiv1.Amounts) uint64 {
	if t.resource == "cpu" {
		return a.CPU
	}
	return a.Memory
}

// threshold formats the target's share of a request.
func (t *utilizationTarget) threshold(request uint64) string {
	share := math.Round(float64(request) * t.percent / 100)
	if t.resource == "cpu" {
		return cpuQuantity(uint64(share))
	}
	return obs.Bytes(int64(share))
}
