package kubectl

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// podReadiness returns the words that follow the phase of a pod. ready is nil if it is unknown.
func podReadiness(ready *bool) string {
	switch {
	case ready == nil:
		return ""
	case *ready:
		return " and ready"
	default:
		return " and not ready"
	}
}

// isUnreadyIn reports whether a running container keeps its pod from being ready.
func (s *podState) isUnreadyIn(c *apiv1.Container) bool {
	isUnready := s.Ready != nil && !*s.Ready
	serves := c.State == "running" && c.Role != state.Init
	return isUnready && serves && !c.Ready
}

// readyColumn returns the column READY. While all pods are ready, only wide output has room for it.
// It must be the last column, because scripts read the others by position.
func readyColumn[T any](items []T, readinessOf func(T) *health.Readiness) column {
	if slices.ContainsFunc(items, func(item T) bool { return readinessOf(item).Lacks() }) {
		return column{title: "READY", rank: withHeader}
	}
	return column{title: "READY", rank: onlyWide}
}

func readyCell(r *health.Readiness) string {
	if r == nil {
		return "-"
	}
	return fmt.Sprintf("%d/%d", r.Ready, r.Desired)
}

// readyFields returns the ready and the desired pods for CSV. They are empty if r is nil.
func readyFields(r *health.Readiness) []string {
	if r == nil {
		return []string{"", ""}
	}
	return []string{strconv.Itoa(r.Ready), strconv.Itoa(r.Desired)}
}

// workloadHealth returns sentences on the readiness and the autoscalers of a workload, or "" if they are unknown.
func workloadHealth(w *client.Workload) string {
	var sentences []string
	if w.Readiness != nil {
		sentences = append(sentences, fmt.Sprintf("The pods of %s: %v.", reference(state.Kind(w.Kind), w.Name), w.Readiness))
	}
	for _, a := range w.Autoscalers {
		if a.Trouble != "" {
			sentences = append(sentences, fmt.Sprintf("Its autoscaler %s %s.", a.Name, a.Trouble))
		} else {
			sentences = append(sentences, fmt.Sprintf("Its autoscaler %s allows %d to %d pods.", a.Name, a.MinReplicas, a.MaxReplicas))
		}
	}
	return strings.Join(sentences, " ")
}
