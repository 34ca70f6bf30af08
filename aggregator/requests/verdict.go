package requests

import (
	"fmt"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
)

// The names of the symptoms.
const errorsSymptom, latencySymptom = "errors", "latency"

// verdict describes the rollout from one revision to another. Their traffic may be nil.
func (j judgement) verdict(before, after *apiv1.Traffic) string {
	hasEnough := before != nil && after != nil && min(before.Count, after.Count) >= minRequests
	switch {
	case j.outcome == tooEarly && !hasEnough, j.outcome == tooBrief && !hasEnough:
		return j.conclusion(nil)
	case j.outcome == inseparable:
		return "Errors and latency cannot be compared, because the times of the revisions overlap, and their metrics do not tell them apart."
	case before == nil:
		return "Errors and latency cannot be compared, because the earlier revision has no samples of them."
	case after == nil:
		return "Errors and latency cannot be compared, because the later revision has no samples of them."
	case j.outcome == tooFew:
		return fmt.Sprintf("There are too few requests to compare errors and latency: %d before the rollout and %d after it, where each side needs %d.",
			before.Count, after.Count, minRequests)
	}
	var compared []string
	if before.ErrorRatio != nil && after.ErrorRatio != nil {
		compared = append(compared, errorsSymptom)
	}
	if before.Mean != nil && after.Mean != nil {
		compared = append(compared, latencySymptom)
	}
	if len(compared) == 0 {
		return changes(before, after)
	}
	return j.conclusion(compared) + " " + changes(before, after)
}

// conclusion returns a sentence. compared names the symptoms that both revisions report.
func (j judgement) conclusion(compared []string) string {
	raised := strings.Join(j.symptoms, " and ")
	switch j.outcome {
	case tooEarly:
		return fmt.Sprintf("It is too early to judge the rollout, which takes %d minutes.", (warmUp+minJudged)/60)
	case tooBrief:
		return "The previous revision's metrics cover too little of this period to judge the rollout."
	case tooSparse:
		return "There are too few samples around the rollout to judge it."
	case unsteady:
		return "The rise in " + raised + " did not begin with the rollout, or has not been steady."
	case busier:
		return "The rise in " + raised + " may be due to the load, which rose too."
	case recovering:
		return "The rise in " + raised + " is fading, as in a warm-up."
	case worse:
		return "The rollout raised " + raised + "."
	default:
		return "The rollout did not clearly raise " + strings.Join(compared, " or ") + "."
	}
}

// changes returns a sentence with the figures that both revisions have, or "".
func changes(before, after *apiv1.Traffic) string {
	var clauses []string
	add := func(figure, was, is string) {
		verb := " "
		if len(clauses) == 0 {
			figure = "The " + figure
			verb = " went "
		}
		clauses = append(clauses, figure+verb+"from "+was+" to "+is)
	}
	if before.ErrorRatio != nil && after.ErrorRatio != nil {
		add("error ratio", apiv1.FormatRatio(*before.ErrorRatio), apiv1.FormatRatio(*after.ErrorRatio))
	}
	hasP95 := before.P95 != nil && after.P95 != nil
	if hasP95 {
		add("p95", before.P95Bound+apiv1.FormatSeconds(*before.P95), after.P95Bound+apiv1.FormatSeconds(*after.P95))
	}
	needsMean := !hasP95 || before.P95Bound != "" || after.P95Bound != ""
	if needsMean && before.Mean != nil && after.Mean != nil {
		add("mean latency", apiv1.FormatSeconds(*before.Mean), apiv1.FormatSeconds(*after.Mean))
	}
	if before.CPUPerRequest != nil && after.CPUPerRequest != nil {
		add("CPU per request", apiv1.FormatSeconds(*before.CPUPerRequest), apiv1.FormatSeconds(*after.CPUPerRequest))
	}
	if len(clauses) == 0 {
		return ""
	}
	if last := len(clauses) - 1; last > 0 {
		clauses[last] = "and " + clauses[last]
	}
	return strings.Join(clauses, ", ") + "."
}
