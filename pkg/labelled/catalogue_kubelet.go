package labelled

// cadvisorFamilies returns the metrics that agents keep from [Cadvisor].
func cadvisorFamilies() []Family {
	container := []string{"namespace", "pod", "container", "image"}
	return []Family{
		{"container_cpu_cfs_periods_total", Counter, Cadvisor, "Scheduler periods in which the container had work, while it had a CPU limit.", container},
		{"container_cpu_cfs_throttled_periods_total", Counter, Cadvisor, "Scheduler periods in which the container reached its CPU limit.", container},
	}
}

// kubeletFamilies returns the metrics that agents keep from [Kubelet].
func kubeletFamilies() []Family {
	return []Family{
		{"kubelet_pleg_relist_duration_seconds", Histogram, Kubelet, "Time to list the pods of the container runtime.", nil},
	}
}
