package kubectl

import (
	"fmt"
	"strconv"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/report/health"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// problemCell returns the type of the worst problem, and the number of the others.
func problemCell(all []problems.Problem) string {
	if len(all) == 0 {
		return "-"
	}
	if len(all) == 1 {
		return string(all[0].Type)
	}
	return fmt.Sprintf("%s+%d", all[0].Type, len(all)-1)
}

// trafficCells returns the rate, the errors and the latency of a workload.
func trafficCells(w *apiv1.WorkloadHealth) []string {
	switch t := w.Traffic; {
	case t != nil:
		rate := perSecond(t.PerSecond)
		if w.TrafficOutage != "" {
			rate = ">" + rate
		}
		return []string{rate, figure(t.ErrorRatio, apiv1.FormatRatio), t.P95Bound + figure(t.P95, apiv1.FormatSeconds)}
	case w.TrafficUnread:
		return []string{"?", "?", "?"}
	}
	return []string{"-", "-", "-"}
}

// autoscalerCell returns the desired and the most pods of the first autoscaler.
func autoscalerCell(all []health.Autoscaler) string {
	switch {
	case len(all) == 0:
		return "-"
	case all[0].Desired != nil:
		return fmt.Sprintf("%d/%d", *all[0].Desired, all[0].MaxReplicas)
	case all[0].Trouble != "":
		return "failing"
	}
	return "inactive"
}

// versionOf returns the tag that a workload's pods run, and the next tag during a rollout, as a single word.
func versionOf(w *apiv1.WorkloadHealth) string {
	v := w.Version
	hasNoPod := w.Pods != nil && *w.Pods == 0
	switch {
	case v == nil && (hasNoPod || len(w.Images) == 0):
		return "-"
	case v == nil: // Releases up to 0.6 report only the template.
		return tag(w.Images[0])
	case v.Update != nil && v.Update.Image != "":
		return tag(v.Image) + "→" + tag(v.Update.Image)
	default:
		return tag(v.Image)
	}
}

// versionText returns a phrase such as "v1" or "v1 → v2, 0 of 3 updated".
func versionText(w *apiv1.WorkloadHealth) string {
	if w.Version == nil || w.Version.Update == nil {
		return versionOf(w)
	}
	update := w.Version.Update
	text := tag(w.Version.Image)
	if update.Image != "" {
		text += " → " + tag(update.Image)
	}
	return fmt.Sprintf("%s, %d of %d updated", text, update.Updated, update.Pods)
}

// countField returns "" for an unknown number.
func countField(n *int) string {
	if n == nil {
		return ""
	}
	return strconv.Itoa(*n)
}
