package workload

import (
	"cmp"
	"fmt"
	"slices"

	"sigs.k8s.io/yaml"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
)

// A patchSpec is the spec of a workload or a pod in a strategic merge patch.
type patchSpec struct {
	JobTemplate    *patchObject     `json:"jobTemplate,omitempty"`
	Template       *patchObject     `json:"template,omitempty"`
	InitContainers []patchContainer `json:"initContainers,omitempty"`
	Containers     []patchContainer `json:"containers,omitempty"`
}

type patchObject struct {
	Spec patchSpec `json:"spec"`
}

type patchContainer struct {
	Name      string `json:"name"`
	Resources struct {
		Requests map[string]string `json:"requests,omitempty"`
		Limits   map[string]string `json:"limits,omitempty"`
	} `json:"resources"`
}

// injected lists the containers that common webhooks add. A pod's template lacks them, so the API server rejects their patch.
var injected = []string{"istio-proxy", "linkerd-proxy", "vault-agent", "daprd"}

// addPatch sets [apiv1.Workload.Patch] or [apiv1.Workload.PodSpec], if there is a recommendation.
func addPatch(w *apiv1.Workload) {
	pod := patchObject{podSpecOf(w.Containers)}
	if len(pod.Spec.Containers)+len(pod.Spec.InitContainers) == 0 {
		return
	}
	for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		if slices.Contains(injected, c.Name) {
			w.Notes = append(w.Notes, fmt.Sprintf("If a webhook injects the container %s, remove it from the patch, and set its resources through that webhook.", c.Name))
		}
	}
	owner := patchObject{patchSpec{Template: &pod}}
	switch w.Kind {
	case "Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "ReplicationController":
		w.Patch = toYAML(owner)
	case "CronJob":
		w.Patch = toYAML(patchObject{patchSpec{JobTemplate: &owner}})
	default: // The template of a Job is immutable, and a patch of a custom resource would replace all its containers.
		w.PodSpec = toYAML(pod.Spec)
	}
}

// podSpecOf lists the containers in the order of their pod, because a patch reorders them. It omits the limits that stay.
func podSpecOf(containers []apiv1.WorkloadContainer) (spec patchSpec) {
	containers = slices.SortedFunc(slices.Values(containers), func(a, b apiv1.WorkloadContainer) int {
		return cmp.Compare(a.Recommended.Position, b.Recommended.Position)
	})
	for _, c := range containers {
		p := patchContainer{Name: c.Name}
		p.Resources.Requests = quantities(c.Recommended.Requests, apiv1.Amounts{})
		p.Resources.Limits = quantities(c.Recommended.Limits, c.Limits)
		if len(p.Resources.Requests)+len(p.Resources.Limits) == 0 {
			continue
		}
		if c.Role == "" {
			spec.Containers = append(spec.Containers, p)
		} else {
			spec.InitContainers = append(spec.InitContainers, p)
		}
	}
	return spec
}

// quantities returns the amounts that are set and differ from omitted, in the notation of Kubernetes.
func quantities(of, omitted apiv1.Amounts) map[string]string {
	all := map[string]string{}
	if of.CPU != 0 && of.CPU != omitted.CPU {
		all["cpu"] = cpuQuantity(of.CPU)
	}
	if of.Memory != 0 && of.Memory != omitted.Memory {
		all["memory"] = memoryQuantity(of.Memory)
	}
	return all
}

func cpuQuantity(millicores uint64) string { return fmt.Sprintf("%dm", millicores) }

func memoryQuantity(bytes uint64) string {
	if bytes%mebibyte != 0 {
		return fmt.Sprint(bytes)
	}
	return fmt.Sprintf("%dMi", bytes/mebibyte)
}

func toYAML[T patchObject | patchSpec](v T) string {
	text, _ := yaml.Marshal(v) // cannot fail for strings
	return string(text)
}
