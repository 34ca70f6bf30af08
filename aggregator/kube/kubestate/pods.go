package kubestate

import "strings"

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
