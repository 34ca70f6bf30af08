package rule

import "slices"

// APIServerDown names the built-in alert for an outage of the API server.
const APIServerDown = "APIServerDown"

// A Twin is an alert of kube-prometheus-stack, with the built-in alerts that together report the same faults.
type Twin struct {
	Stack   string
	Builtin []string
}

// Twins returns all twins. It omits the alerts of the stack that cover more than built-in ones, such as
// KubePodNotReady. If a built-in alert is in several entries, the first is the closest.
func Twins() []Twin {
	return []Twin{
		{"Watchdog", []string{"Watchdog"}},
		{"KubeAPIDown", []string{APIServerDown}},
		{"TargetDown", []string{"ScrapeTargetDown"}},
		{"KubePodCrashLooping", []string{"ContainerCrashLooping"}},
		{"KubeContainerWaiting", []string{"ContainerCannotStart", "PodStuckStarting"}},
		{"KubeDeploymentReplicasMismatch", []string{"DeploymentReplicasMissing"}},
		{"KubeDeploymentRolloutStuck", []string{"DeploymentRolloutStuck"}},
		{"KubeStatefulSetReplicasMismatch", []string{"StatefulSetReplicasMissing", "StatefulSetRolloutStuck"}},
		{"KubeDaemonSetRolloutStuck", []string{"DaemonSetRolloutStuck", "DaemonSetPodsMissing"}},
		{"KubeJobFailed", []string{"JobFailed", "CronJobFailing"}},
		{"KubeHpaMaxedOut", []string{"AutoscalerAtMaximum"}},
		{"CPUThrottlingHigh", []string{"ContainerCPUThrottled"}},
		{"KubePersistentVolumeFillingUp", []string{"VolumeFillingUp", "VolumeAlmostFull"}},
		{"KubePersistentVolumeInodesFillingUp", []string{"VolumeRunningOutOfInodes", "VolumeAlmostOutOfInodes"}},
		{"KubeNodeNotReady", []string{"NodeNotReady"}},
		{"KubeletInstanceUnreachable", []string{"NodeNotReady", "RollcallNodesMissing"}},
		{"KubeNodeReadinessFlapping", []string{"NodeFlapping"}},
		{"KubeNodePressure", []string{"NodeUnderPressure"}},
		{"NodeCPUHighUsage", []string{"NodeCPUSaturated"}},
		{"NodeMemoryHighUtilization", []string{"NodeMemorySaturated"}},
		{"NodeFilesystemSpaceFillingUp", []string{"NodeDiskFillingUp"}},
		{"NodeFilesystemAlmostOutOfSpace", []string{"NodeDiskAlmostFull"}},
		{"NodeFilesystemFilesFillingUp", []string{"NodeDiskRunningOutOfInodes"}},
		{"NodeFilesystemAlmostOutOfFiles", []string{"NodeDiskAlmostOutOfInodes"}},
	}
}

// ReplacingTwinOf is like [StackTwinOf], but returns "" for an alert that must always be evaluated. KubeAPIDown waits for
// 15 minutes, and needs the API server as a target.
func ReplacingTwinOf(builtin string) string {
	if builtin == APIServerDown {
		return ""
	}
	return StackTwinOf(builtin)
}

// StackTwinOf returns the alert of kube-prometheus-stack that reports the same as a built-in alert, or "".
func StackTwinOf(builtin string) string {
	for _, twin := range Twins() {
		if slices.Contains(twin.Builtin, builtin) {
			return twin.Stack
		}
	}
	return ""
}

// BuiltinTwinsOf returns the built-in alerts that together can replace an alert of kube-prometheus-stack, or nil.
func BuiltinTwinsOf(stack string) []string {
	for _, twin := range Twins() {
		if twin.Stack == stack {
			return twin.Builtin
		}
	}
	return nil
}

// TwinsOf returns the other alerts that report the same faults as a built-in alert or one of kube-prometheus-stack.
func TwinsOf(name string) []string {
	all := append(BuiltinTwinsOf(name), StackTwinOf(name))
	return slices.DeleteFunc(all, func(twin string) bool { return twin == "" || twin == name })
}

// SilencingTwins returns a function that lists the other names whose silences cover an alert. It is the inverse of [TwinsOf],
// except that the silence of a built-in warning does not cover a critical alert of the stack, which may have both under one name.
func SilencingTwins() func(name, severity string) []string {
	severities := map[string]string{}
	for _, g := range slices.Concat(Builtin(), BuiltinOfScraping()) {
		for _, r := range g.Rules {
			severities[r.Alert] = r.Labels["severity"]
		}
	}
	var names []string
	for _, twin := range Twins() {
		names = append(append(names, twin.Stack), twin.Builtin...)
	}
	slices.Sort(names)
	ofAny, ofCritical := map[string][]string{}, map[string][]string{}
	for _, name := range slices.Compact(names) {
		severity, isBuiltin := severities[name]
		for _, twin := range TwinsOf(name) {
			ofAny[twin] = append(ofAny[twin], name)
			if !isBuiltin || severity == "critical" {
				ofCritical[twin] = append(ofCritical[twin], name)
			}
		}
	}
	return func(name, severity string) []string {
		if severity == "critical" {
			return ofCritical[name]
		}
		return ofAny[name]
	}
}
