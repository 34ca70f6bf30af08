package kubestate

import (
	"maps"
	"strconv"
	"strings"
)

// podLabels returns the labels that identify a pod, followed by more.
func podLabels(p *Pod, more ...string) []string {
	labels := make([]string, 0, 6+len(more)) // including the job label, which is appended later
	return append(append(labels, "namespace", p.Namespace, "pod", p.Name), more...)
}

var podFamilies = []Family{
	{
		Name: "kube_pod_info", Job: StateMetrics, Help: "1 for each pod that has not ended.",
		Labels: []string{"uid", "host_network", "priority_class", "created_by_kind", "created_by_name"},
		ofPod: func(p *Pod, add add) {
			labels := podLabels(p, "node", p.Node, "uid", p.UID)
			if s := p.Spec; s != nil {
				labels = append(labels, "host_network", strconv.FormatBool(s.HostNetwork), "priority_class", s.PriorityClass,
					"created_by_kind", s.Owner.Kind, "created_by_name", s.Owner.Name)
			}
			add(1, labels...)
		},
	},
	{
		Name: "kube_pod_start_time", Job: StateMetrics, Help: "When the pod was started, in Unix seconds.",
		ofPod: func(p *Pod, add add) {
			if p.Start != 0 && p.Phase != "Pending" {
				add(float64(p.Start), podLabels(p)...)
			}
		},
	},
	{
		Name: "kube_pod_status_phase", Job: StateMetrics, Help: "1 for the pod's phase; pods that have ended have none.", Labels: []string{"phase"},
		ofPod: func(p *Pod, add add) { add(1, podLabels(p, "phase", p.Phase)...) },
	},
	{
		Name: "kube_pod_status_scheduled", Job: StateMetrics, Help: "1, with a condition that is true if the pod is scheduled.", Labels: []string{"condition"},
		ofPod: func(p *Pod, add add) { add(1, podLabels(p, "condition", strconv.FormatBool(p.Node != ""))...) },
	},
	{
		Name: "kube_pod_status_qos_class", Job: StateMetrics, Help: "1 for the pod's quality of service class.", Labels: []string{"qos_class"},
		ofPod: func(p *Pod, add add) {
			if p.Spec != nil && p.Spec.QOS != "" {
				add(1, podLabels(p, "qos_class", p.Spec.QOS)...)
			}
		},
	},
	{
		Name: "kube_pod_labels", Job: StateMetrics, Help: "1, with the pod's labels.",
		ofPod: func(p *Pod, add add) {
			if p.Spec != nil {
				add(1, labelsOf(maps.All(p.Labels), podLabels(p)...)...)
			}
		},
	},
	{
		Name: "kube_pod_owner", Job: StateMetrics, Help: "1, with the pod's controller.", Labels: []string{"owner_kind", "owner_name", "owner_is_controller"},
		ofPod: func(p *Pod, add add) {
			if p.Spec == nil {
				return
			}
			controlled := ""
			if p.Spec.Owner.Kind != "" {
				controlled = "true"
			}
			add(1, podLabels(p, "owner_kind", p.Spec.Owner.Kind, "owner_name", p.Spec.Owner.Name, "owner_is_controller", controlled)...)
		},
	},
	{
		Name: "kube_replicaset_owner", Job: StateMetrics, Help: "1, with the Deployment of a ReplicaSet that has running pods.", once: true,
		Labels: []string{"replicaset", "owner_kind", "owner_name", "owner_is_controller"},
		ofPod:  ownerOfOwner("ReplicaSet", "replicaset"),
	},
	{
		Name: "kube_job_owner", Job: StateMetrics, Help: "1, with the CronJob of a Job that has running pods.", once: true,
		Labels: []string{"job_name", "owner_kind", "owner_name", "owner_is_controller"},
		ofPod:  ownerOfOwner("Job", "job_name"),
	},
	{
		Name: "namespace_workload_pod:kube_pod_owner:relabel", Help: "1, with the workload that the pod belongs to.",
		Labels: []string{"workload", "workload_type"},
		ofPod: func(p *Pod, add add) {
			if p.Spec != nil {
				kind, name := p.workload()
				add(1, "namespace", p.Namespace, "pod", p.Name, "workload", name, "workload_type", kind)
			}
		},
	},
}

// ownerOfOwner returns a function that adds a series for a pod's owner, if that has the given
// kind and an owner of its own.
func ownerOfOwner(kind, label string) func(p *Pod, add add) {
	return func(p *Pod, add add) {
		if p.Spec == nil || p.Spec.Owner.Kind != kind {
			return
		}
		if owner := p.ownerOfOwner(); owner.Kind != "" {
			add(1, "namespace", p.Namespace, label, p.Spec.Owner.Name,
				"owner_kind", owner.Kind, "owner_name", owner.Name, "owner_is_controller", "true")
		}
	}
}

// scheduledDigits is the length of the suffix that a CronJob appends to the names of its Jobs.
// The suffix counts minutes since 1970.
const scheduledDigits = 8

// ownerOfOwner infers the controller of the pod's owner from the owner's name. A Deployment
// appends the pod-template-hash label to the name of a ReplicaSet. A CronJob appends the
// scheduled time to the name of a Job.
func (p *Pod) ownerOfOwner() Owner {
	owner := p.Spec.Owner
	i := strings.LastIndexByte(owner.Name, '-')
	if i <= 0 {
		return Owner{}
	}
	name, suffix := owner.Name[:i], owner.Name[i+1:]
	switch owner.Kind {
	case "ReplicaSet":
		if suffix == p.Labels["pod-template-hash"] {
			return Owner{"Deployment", name}
		}
	case "Job":
		if len(suffix) == scheduledDigits && strings.Trim(suffix, "0123456789") == "" {
			return Owner{"CronJob", name}
		}
	}
	return Owner{}
}

// Workload returns the top-level controller of the pod: a Deployment instead of its
// ReplicaSet, a CronJob instead of its Job. A pod without a controller is its own workload, of
// kind Pod. Static pods from the same manifest on several nodes form one workload of kind
// StaticPod. p.Spec must not be nil.
func (p *Pod) Workload() Owner {
	switch owner := p.Spec.Owner; owner.Kind {
	case "":
		return Owner{"Pod", p.Name}
	case "Node":
		return Owner{"StaticPod", strings.TrimSuffix(p.Name, "-"+owner.Name)}
	default:
		if above := p.ownerOfOwner(); above.Kind != "" {
			return above
		}
		return owner
	}
}

// workload returns the pod's workload as the recording rules of the Kubernetes mixin name it.
func (p *Pod) workload() (kind, name string) {
	switch of := p.Workload(); of.Kind {
	case "Pod", "StaticPod":
		return map[string]string{"Pod": "barepod", "StaticPod": "staticpod"}[of.Kind], p.Name
	case "Deployment", "DaemonSet", "StatefulSet", "Job", "ReplicaSet":
		return strings.ToLower(of.Kind), of.Name
	default:
		return of.Kind, of.Name
	}
}
