package paging

import "time"

// A FaultKind describes how the manual promises to report a kind of fault.
type FaultKind struct {
	name string
	// One of alerts must fire once the fault is overdue. effects may fire as well.
	alerts, effects []string
	critical        bool
	// problems has the types of entries that may report the fault. If it is empty, the list reports only the alert.
	problems []string
	// pendingFor is the time for which the alert's condition must hold anew after Rollcall has been blind.
	pendingFor time.Duration
	// keptFor is how long the alert outlasts the fault: keep_firing_for, and the window of its expression.
	keptFor time.Duration
	// measuredFor is how much longer the list may state the fault, because only samples show its end.
	measuredFor time.Duration
	// isCounted is set if one alert counts the faults of a namespace or of the cluster. No silence of an object covers it.
	isCounted bool
	// hasBreaks is set if the present state of the objects may not show how long the fault has lasted.
	hasBreaks bool
	// needsControllers is set if only what the controllers write shows the fault.
	needsControllers bool
	// isLearned is set if an aggregator must itself see the fault last, so that a restart delays the alert.
	isLearned bool
	// isInaction is set if a failure of the API server would look the same, so that the list too waits anew after one.
	isInaction bool
	// failures is how often something must fail to be flapping.
	failures int
	// needsSamples is set if the alert keeps its state while a node has no samples.
	needsSamples bool
	// isOfRequests is set if only the counters of requests show the fault.
	isOfRequests bool
}

func (k *FaultKind) String() string { return k.name }

// The kinds of faults, as in docs/reference/alerts.md and docs/reference/problems.md.
var (
	noReadyPod = &FaultKind{
		name: "has no ready pod", alerts: []string{"WorkloadDown"}, critical: true, problems: []string{"no_ready_pod"},
		pendingFor: 2 * time.Minute, keptFor: time.Minute + 80*time.Second, hasBreaks: true,
	}
	lacksPods = &FaultKind{
		name:       "lacks ready pods",
		alerts:     []string{"DeploymentReplicasMissing", "StatefulSetReplicasMissing", "StatefulSetRolloutStuck", "DaemonSetPodsMissing", "DaemonSetRolloutStuck"},
		pendingFor: 15*time.Minute + settleTime, keptFor: 10 * time.Minute, needsControllers: true,
	}
	stalledRollout = &FaultKind{
		name: "is past its progress deadline", alerts: []string{"DeploymentRolloutStuck"}, pendingFor: time.Minute, needsControllers: true,
	}
	podsRefused = &FaultKind{
		name: "has its pods refused", alerts: []string{"PodsRefused"}, problems: []string{"pods_refused"},
		pendingFor: stallPatience, keptFor: 2 * time.Minute, needsControllers: true, isLearned: true,
	}
	overdueCronJob = &FaultKind{
		name: "waits for its Job", alerts: []string{"CronJobOverdue"}, problems: []string{"cronjob_overdue"},
		pendingFor: stallPatience, keptFor: 2 * time.Minute, needsControllers: true, isInaction: true,
	}
	crashLoop = &FaultKind{
		name: "crashes", alerts: []string{"ContainerCrashLooping"}, critical: true, problems: []string{"crash_loop"},
		pendingFor: 2 * time.Minute, keptFor: 10*time.Minute + 90*time.Second,
	}
	missingImage = &FaultKind{
		name: "lacks its image", alerts: []string{"ContainerCannotStart"}, critical: true, problems: []string{"cannot_start"},
		pendingFor: 5 * time.Minute, keptFor: 2 * time.Minute,
	}
	unscheduled = &FaultKind{
		name: "waits for a node", alerts: []string{"PodsUnschedulable"}, problems: []string{"pending"}, isCounted: true,
		pendingFor: 2 * time.Minute, keptFor: 5 * time.Minute,
	}
	// stranded raises no alert, because the pod's node does.
	stranded  = &FaultKind{name: "waits on a node that is off", problems: []string{"pending"}}
	failedJob = &FaultKind{
		name: "has failed its last run", alerts: []string{"CronJobFailing"}, keptFor: 2 * time.Minute, needsControllers: true,
	}
	failingRequests = failingFor(3 * time.Minute)
	// failingPushedRequests are counted by a collector.
	failingPushedRequests = failingFor(5 * time.Minute)
	targetDown            = &FaultKind{
		name: "cannot be scraped", alerts: []string{"ScrapeTargetDown"}, needsSamples: true,
		pendingFor: 15 * time.Minute, keptFor: 5*time.Minute + 30*time.Second, measuredFor: 90 * time.Second,
	}
	nodeDown = &FaultKind{
		name: "is off", alerts: []string{"NodeNotReady"}, critical: true, problems: []string{"node_not_ready", "node_missing"},
		pendingFor: 2 * time.Minute, keptFor: 2 * time.Minute, needsControllers: true,
	}
	nodeFlapping = &FaultKind{
		name: "keeps failing", alerts: []string{"NodeFlapping"}, problems: []string{"node_flapping"}, failures: 3,
		pendingFor: 15 * time.Minute, keptFor: 5 * time.Minute, needsControllers: true, isLearned: true, isInaction: true,
	}
	silentKubelet = &FaultKind{
		name: "has a kubelet that serves no samples", alerts: []string{"RollcallNodesMissing"}, problems: []string{"node_missing"}, isCounted: true,
		pendingFor: 10 * time.Minute, keptFor: 5 * time.Minute, needsSamples: true,
	}
	apiServerDown = &FaultKind{
		name: "has no API server", alerts: []string{"APIServerDown"}, critical: true, problems: []string{"api_server_down"},
		pendingFor: 2 * time.Minute, keptFor: time.Minute,
	}
	apiServerFlapping = &FaultKind{
		name: "has an API server that keeps failing", alerts: []string{"APIServerFlapping"}, critical: true, problems: []string{"api_server_flapping"}, failures: 4,
		pendingFor: 15 * time.Minute, keptFor: 5 * time.Minute, measuredFor: apiCheckTime, isLearned: true,
	}
	writesRefused = &FaultKind{
		name: "refuses writes", alerts: []string{"APIServerRefusesWrites"}, critical: true, problems: []string{"writes_refused"},
		pendingFor: 3 * time.Minute, keptFor: 2*time.Minute + 30*time.Second, isLearned: true,
	}
	schedulerStalled = &FaultKind{
		name: "has no scheduler", alerts: []string{"SchedulerStalled"}, critical: true, problems: []string{"scheduler_stalled"},
		pendingFor: stallPatience, keptFor: 2 * time.Minute, isInaction: true,
	}
	controllersStalled = &FaultKind{
		name: "has no controllers", alerts: []string{"ControllersStalled"}, critical: true, problems: []string{"controllers_stalled"},
		pendingFor: stallPatience, keptFor: 2 * time.Minute, isLearned: true, isInaction: true,
	}
	// These raise no alert. They only delay the others.
	noAggregator = &FaultKind{name: "has no aggregator"}
	silentSource = &FaultKind{name: "has no source that counts its requests"}
	restart      = &FaultKind{name: "restarts an aggregator"}
)

// failingFor returns the kind of the requests whose errors are judged over some time.
func failingFor(window time.Duration) *FaultKind {
	return &FaultKind{
		name: "fails requests", alerts: []string{"WorkloadRequestsFailing"}, effects: []string{"WorkloadRolloutRegressed"}, critical: true,
		problems: []string{"failing_requests", "bad_rollout"}, needsSamples: true, isOfRequests: true,
		pendingFor: window, keptFor: window + 3*time.Minute, measuredFor: window,
	}
}
