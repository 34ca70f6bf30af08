package state

import "slices"

// Completed is the reason of a termination with the exit code 0.
const Completed = "Completed"

// IsHealthyPod reports whether o is a running pod that is not being deleted, has no unmet condition, and has no
// container that waits, has restarted or has ended. Its init containers may have completed. o may be nil.
func (o *Object) IsHealthyPod() bool {
	if o == nil || o.Pod == nil || o.Deleting != 0 || o.Pod.Phase != "Running" {
		return false
	}
	for _, c := range o.Pod.Conditions {
		if c.Status != "True" {
			return false
		}
	}
	for _, c := range o.Pod.Containers {
		if c.Restarts != 0 || c.Last != nil || c.Waiting != "" {
			return false
		}
		if c.Terminated != nil && (c.Terminated.Reason != Completed || o.Pod.Spec.isMain(c.Name)) {
			return false
		}
	}
	return true
}

func (s *PodSpec) isMain(container string) bool {
	return slices.ContainsFunc(s.Containers, func(c Container) bool { return c.Name == container && c.Role == Main })
}
