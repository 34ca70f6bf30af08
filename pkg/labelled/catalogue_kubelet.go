package labelled

// cadvisorFamilies returns the metrics that agents keep from [Cadvisor]. It omits those that the
// kubelet's summary has.
func cadvisorFamilies() []Family {
	// Only the node's series have id, and only containers' have container and image.
	cgroup := []string{"container", "id", "image", "namespace", "pod"}
	limited := []string{"container", "image", "namespace", "pod"}
	disk := []string{"container", "device", "id", "image", "namespace", "pod"}
	network := []string{"id", "interface", "namespace", "pod"}
	return []Family{
		{"container_cpu_cfs_periods_total", Counter, Cadvisor, "Scheduler periods in which the container had work, while it had a CPU limit.", limited},
		{"container_cpu_cfs_throttled_periods_total", Counter, Cadvisor, "Scheduler periods in which the container reached its CPU limit.", limited},
		{"container_cpu_cfs_throttled_seconds_total", Counter, Cadvisor, "Seconds for which the CPU limit stopped the container, summed over the cores.", limited},
		{"container_fs_reads_bytes_total", Counter, Cadvisor, "Bytes read from the block device.", disk},
		{"container_fs_reads_total", Counter, Cadvisor, "Completed reads from the block device.", disk},
		{"container_fs_writes_bytes_total", Counter, Cadvisor, "Bytes written to the block device.", disk},
		{"container_fs_writes_total", Counter, Cadvisor, "Completed writes to the block device.", disk},
		{"container_memory_cache", Gauge, Cadvisor, "Page cache, in bytes.", cgroup},
		{"container_network_receive_packets_dropped_total", Counter, Cadvisor, "Incoming packets that the interface dropped.", network},
		{"container_network_receive_packets_total", Counter, Cadvisor, "Packets that the interface received.", network},
		{"container_network_transmit_packets_dropped_total", Counter, Cadvisor, "Outgoing packets that the interface dropped.", network},
		{"container_network_transmit_packets_total", Counter, Cadvisor, "Packets that the interface sent.", network},
		{"container_oom_events_total", Counter, Cadvisor, "Out-of-memory events that cAdvisor saw. It usually misses those that end the container.", cgroup},
	}
}

// kubeletFamilies returns the metrics that agents keep from [Kubelet].
func kubeletFamilies() []Family {
	operation := []string{"operation_type"}
	build := []string{"build_date", "compiler", "git_commit", "git_tree_state", "git_version", "go_version", "major", "minor", "platform"}
	return []Family{
		{"go_goroutines", Gauge, Kubelet, "Goroutines of the kubelet.", nil},
		{"kubelet_certificate_manager_client_expiration_renew_errors", Counter, Kubelet, "Failed renewals of the kubelet's client certificate.", nil},
		{"kubelet_certificate_manager_client_ttl_seconds", Gauge, Kubelet, "Seconds until the kubelet's client certificate expires, if the kubelet rotates it.", nil},
		{"kubelet_certificate_manager_server_ttl_seconds", Gauge, Kubelet, "Seconds until the kubelet's serving certificate expires, if the kubelet rotates it.", nil},
		{"kubelet_cgroup_manager_duration_seconds", Histogram, Kubelet, "Time to create, update or destroy a cgroup.", operation},
		{"kubelet_evictions", Counter, Kubelet, "Pods that the kubelet evicted.", []string{"eviction_signal"}},
		{"kubelet_pleg_relist_duration_seconds", Histogram, Kubelet, "Time to list the pods of the container runtime.", nil},
		{"kubelet_pleg_relist_interval_seconds", Histogram, Kubelet, "Time between two listings of the container runtime's pods.", nil},
		{"kubelet_pod_start_duration_seconds", Histogram, Kubelet, "Time from the kubelet's first sight of a pod until the pod runs.", nil},
		{"kubelet_pod_worker_duration_seconds", Histogram, Kubelet, "Time to synchronize one pod.", operation},
		{"kubelet_running_containers", Gauge, Kubelet, "Containers of the container runtime, by state.", []string{"container_state"}},
		{"kubelet_running_pods", Gauge, Kubelet, "Pods with a running sandbox.", nil},
		{"kubelet_runtime_operations_duration_seconds", Histogram, Kubelet, "Duration of calls to the container runtime.", operation},
		{"kubelet_runtime_operations_errors_total", Counter, Kubelet, "Failed calls to the container runtime.", operation},
		{"kubelet_runtime_operations_total", Counter, Kubelet, "Calls to the container runtime.", operation},
		{"kubelet_server_expiration_renew_errors", Counter, Kubelet, "Failed renewals of the kubelet's serving certificate.", nil},
		{"kubernetes_build_info", Gauge, Kubelet, "Always 1. The labels describe the kubelet's version.", build},
		{"process_cpu_seconds_total", Counter, Kubelet, "CPU time of the kubelet, in seconds.", nil},
		{"process_resident_memory_bytes", Gauge, Kubelet, "Resident memory of the kubelet.", nil},
		{"process_start_time_seconds", Gauge, Kubelet, "Start of the kubelet, in Unix seconds.", nil},
		{"rest_client_request_duration_seconds", Histogram, Kubelet, "Duration of the kubelet's requests to the API server.", []string{"host", "verb"}},
		{"rest_client_requests_total", Counter, Kubelet, "Requests of the kubelet to the API server.", []string{"code", "host", "method"}},
		{"storage_operation_duration_seconds", Histogram, Kubelet, "Duration of operations on volumes, such as mounts.", []string{"migrated", "operation_name", "status", "volume_plugin"}},
		{"volume_manager_total_volumes", Gauge, Kubelet, "Volumes that the kubelet has mounted, and that it should have.", []string{"plugin_name", "state"}},
	}
}
