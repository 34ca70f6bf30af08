package health

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// causes has a sentence for each reason that the controller gives for a fault of an autoscaler.
var causes = map[string]string{
	"FailedGetScale":                   "Its scaleTargetRef may name a workload that does not exist, or a kind that cannot be scaled.",
	"FailedUpdateScale":                "The API server has refused the new number of pods.",
	"FailedGetResourceMetric":          resourceCause,
	"FailedGetContainerResourceMetric": resourceCause,
	"FailedGetPodsMetric":              customCause,
	"FailedGetObjectMetric":            customCause,
	"FailedGetExternalMetric":          "external.metrics.k8s.io returns no value. Check the metric's name and selector, and that its target is scraped.",
	"InvalidSelector":                  "The workload has no valid selector of pods.",
	"AmbiguousSelector":                "Another autoscaler selects the same pods.",
}

const (
	resourceCause = "metrics.k8s.io returns no usage of its ready pods."
	customCause   = "custom.metrics.k8s.io returns no value. Check the metric's name and selector, and that its target is scraped."
)

// Explain returns sentences on why an autoscaler has its number of pods. pods are the current pods of its workload.
func Explain(autoscaler *state.Object, pods []*state.Object) string {
	r := autoscaler.Resource
	minimum := int(r.Value(autoscalerPrefix + "spec_min_replicas"))
	maximum := int(r.Value(autoscalerPrefix + "spec_max_replicas"))
	current := int(r.Value(autoscalerPrefix + "status_current_replicas"))
	desired := int(r.Value(autoscalerPrefix + "status_desired_replicas"))
	failure := FailureOf(autoscaler)
	limit := state.ConditionOf(r.Conditions, "ScalingLimited").Reason
	switch {
	case failure.Fault != NoFault:
		return explainFailure(failure, r, pods)
	case hasCondition(r, "ScalingActive", "false"):
		return "It is inactive, because the workload was scaled to zero. Scale the workload up to resume it."
	case !hasCondition(r, "ScalingActive", "true"):
		return "The controller has not evaluated its metrics yet."
	case minimum == maximum:
		return "Its minimum equals its maximum, so it cannot scale."
	case limitOf(autoscaler).Fault != NoFault:
		return "Raise maxReplicas, or give each pod more capacity."
	case limit == "ScaleUpLimit", limit == "ScaleDownLimit":
		return "The policies in its behavior limit how fast it scales."
	case desired != current:
		return fmt.Sprintf("It is scaling from %d to %d pods.", current, desired)
	case slices.ContainsFunc(pods, isUnscheduled):
		return "It has scaled, but some pods have no node yet."
	case desired <= minimum:
		return "Its metrics do not call for more than its minimum." + targetsOf(r)
	}
	return "Its metrics are near their targets, or it is waiting out its stabilization window." + targetsOf(r)
}

func isUnscheduled(pod *state.Object) bool { return pod.Pod.Node == "" }

func explainFailure(failure Trouble, autoscaler *state.Resource, pods []*state.Object) string {
	const effect = "It keeps the current number of pods meanwhile."
	cause := causes[failure.Reason]
	if cause == resourceCause {
		if container, resource := withoutRequest(autoscaler, pods); container != "" {
			cause = fmt.Sprintf("Its target is a share of the %s request, which the container %s lacks.", resource, container)
		}
	}
	return strings.TrimSpace(cause + " " + effect)
}

// withoutRequest returns a container that lacks a request of which an autoscaler's target is a share, or "".
func withoutRequest(autoscaler *state.Resource, pods []*state.Object) (container, resource string) {
	for _, t := range Targets(autoscaler) {
		if !t.IsUtilization {
			continue
		}
		for _, pod := range pods {
			spec := pod.Pod.Spec
			if t.Container == "" && spec.Requests.Of(t.Metric) > 0 {
				continue
			}
			for _, c := range spec.Containers {
				isTargeted := c.Role != state.Init && (t.Container == "" || t.Container == c.Name)
				if isTargeted && c.Requests.Of(t.Metric) == 0 {
					return c.Name, t.Metric
				}
			}
		}
	}
	return "", ""
}

// A Target is the value at which an autoscaler keeps a metric.
type Target struct {
	// Metric is the name of a resource, or of a custom or external metric.
	Metric string
	// Container is empty unless the target is for the resource of one container.
	Container string
	// Value is a percentage of the request if IsUtilization is set. Otherwise, it is that of each pod if IsAverage is set.
	Value                    float64
	IsUtilization, IsAverage bool
}

// Targets returns the targets of an autoscaler.
func Targets(autoscaler *state.Resource) (all []Target) {
	for _, s := range autoscaler.Samples {
		if s.Metric != autoscalerPrefix+"spec_target_metric" {
			continue
		}
		metric, _ := s.Labels.Get("metric_name")
		container, _ := s.Labels.Get("container")
		kind, _ := s.Labels.Get("metric_target_type")
		all = append(all, Target{Metric: metric, Container: container, Value: s.Value, IsUtilization: kind == "utilization", IsAverage: kind == "average"})
	}
	return all
}

// targetsOf returns a sentence with a leading space on the first targets of an autoscaler, or "" if it has none.
func targetsOf(autoscaler *state.Resource) string {
	const maxNamed = 4
	all := Targets(autoscaler)
	if len(all) == 0 {
		return ""
	}
	var phrases []string
	for _, t := range all[:min(len(all), maxNamed)] {
		phrase := fmt.Sprintf("%.100s at %s", t.Metric, strconv.FormatFloat(t.Value, 'f', -1, 64))
		switch {
		case t.IsUtilization:
			phrase += " % of the request"
		case t.IsAverage:
			phrase += " per pod"
		}
		phrases = append(phrases, phrase)
	}
	if len(all) > maxNamed {
		phrases = append(phrases, "further metrics")
	}
	return " It targets " + strings.Join(phrases, " and ") + "."
}
