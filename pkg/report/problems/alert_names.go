package problems

import "slices"

// AlertsOf returns the alerts that report a type of problem, or its direct effect. Each case lists the built-in alerts
// first, and then those of kube-prometheus-stack. Any other alert gets an entry of its own.
func AlertsOf(t Type) []string {
	lackOfPods := []string{
		WorkloadDownAlert, "DeploymentReplicasMissing", "StatefulSetReplicasMissing", "DaemonSetPodsMissing",
		"KubePodNotReady", "KubeDeploymentReplicasMismatch", "KubeStatefulSetReplicasMismatch", "KubeDaemonSetRolloutStuck",
	}
	switch t {
	case NodeNotReady:
		return append(notReadyAlerts(), "KubeletInstanceUnreachable")
	case NodeFlapping:
		return []string{runningAlerts[t], "KubeNodeReadinessFlapping"}
	case PodsRefused:
		return slices.Concat([]string{runningAlerts[t]}, AlertsOf(NoReadyPod))
	case CronJobOverdue:
		return []string{runningAlerts[t]}
	case NodeMissing:
		return []string{"KubeNodeUnreachable", "KubeletInstanceUnreachable"}
	case NodeHot:
		return []string{"NodeCPUSaturated", "NodeMemorySaturated", "NodeCPUHighUsage", "NodeMemoryHighUtilization", "NodeSystemSaturation"}
	case CrashLoop:
		return append(lackOfPods, "ContainerCrashLooping", "KubePodCrashLooping")
	case OOMKill:
		return []string{"ContainerOOMKilled", "ContainerNearMemoryLimit"}
	case NearMemoryLimit:
		return []string{"ContainerNearMemoryLimit"}
	case Throttled:
		return []string{"ContainerCPUThrottled", "CPUThrottlingHigh"}
	case CannotStart:
		return append(lackOfPods, "ContainerCannotStart", "KubeContainerWaiting")
	case Pending:
		return append(lackOfPods, "PodsUnschedulable", "PodStuckStarting", "KubeContainerWaiting")
	case NoReadyPod:
		return slices.Concat(lackOfPods, stuckRollouts(), []string{"KubeDeploymentRolloutStuck"})
	case VolumeFull:
		return []string{
			"VolumeAlmostFull", "VolumeAlmostOutOfInodes", "VolumeFillingUp", "VolumeRunningOutOfInodes",
			"NodeDiskAlmostFull", "NodeDiskAlmostOutOfInodes", "NodeDiskFillingUp", "NodeDiskRunningOutOfInodes",
			"KubePersistentVolumeFillingUp", "KubePersistentVolumeInodesFillingUp", "NodeFilesystemSpaceFillingUp",
			"NodeFilesystemFilesFillingUp", "NodeFilesystemAlmostOutOfSpace", "NodeFilesystemAlmostOutOfFiles",
		}
	case FailingRequests:
		return []string{RequestsFailingAlert}
	case BadRollout:
		return []string{RolloutRegressedAlert}
	case AutoscalerFailing:
		return []string{AutoscalerFailingAlert}
	case AutoscalerAtMaximum:
		return []string{"AutoscalerAtMaximum", "KubeHpaMaxedOut"}
	default:
		return nil
	}
}

// notReadyAlerts returns the built-in alert about a node that is not ready, and its twins.
func notReadyAlerts() []string {
	return []string{"NodeNotReady", "KubeNodeNotReady", "KubeNodeUnreachable"}
}

// stuckRollouts returns the built-in alerts about a rollout that makes no progress.
func stuckRollouts() []string {
	return []string{"DeploymentRolloutStuck", "StatefulSetRolloutStuck", "DaemonSetRolloutStuck"}
}

// isAbout reports whether an alert reports any of some types of problems.
func isAbout(alert string, types []Type) bool {
	return slices.ContainsFunc(types, func(t Type) bool { return slices.Contains(AlertsOf(t), alert) })
}
