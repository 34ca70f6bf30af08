package paging

import (
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/harness/kubemodel"
)

// The times of docs/reference/alerting.md for which a workload may have no ready pod.
const (
	outagePatience = 2 * time.Minute
	startPatience  = 10 * time.Minute
	// rolloutLag is how long after the start of an outage a rollout may begin, and still count as its cause.
	rolloutLag = time.Minute
	// replacementTime is how long a database may have no pod at all.
	replacementTime = 30 * time.Second
)

// An outage is a time in which no pod of a workload serves steadily. Its flags stay set until it ends.
type outage struct {
	began time.Time
	// downtime omits the moments in which a crashing pod is ready.
	downtime time.Duration
	// serving is the length of the present break, in which pods that will crash serve in turn.
	serving time.Duration
	// isStart is set for a creation, a start from zero, or a rollout that may stop all pods.
	isStart bool
	// lostNode is set if a pod's node is off, and mayMove if Kubernetes is then expected to replace the pod.
	lostNode, mayMove bool
	// isBroken is set if the workload cannot become ready by itself, and isNeglected if the control plane or Rollcall has failed during the outage.
	isBroken, isNeglected bool
	// hasFailed is set only while a container shows a defect.
	hasFailed bool
	// overdueFor is how long the outage has been overdue. Once its message is due, only a ready pod ends it.
	overdueFor time.Duration
}

func (o *observer) observeOutage(w *kubemodel.Workload, pods []*kubemodel.Pod, h *workloadHistory) {
	isWanted := w.Replicas > 0 || w.Kind == kubemodel.DaemonSet
	if slices.ContainsFunc(w.Pods, func(p *kubemodel.Pod) bool { return !p.IsDeleted() || (p.Node != nil && p.Node.Off) }) {
		h.hadPod = o.Length
	}
	if w.Kind == database && o.Length-h.hadPod > replacementTime { // It looks hibernated.
		isWanted = false
	}
	if !isWanted || slices.ContainsFunc(pods, servesSteadily) {
		h.wasUp = isWanted
		h.outage = nil
		return
	}
	if h.outage == nil {
		h.outage = &outage{began: o.Cluster.Now, isStart: !h.wasUp}
	}
	h.outage.update(w, o.Cluster)
	if isCustom(w.Kind) && o.isRestarting() {
		h.outage.forget()
	}
	f := o.faultOf(w, noReadyPod)
	// Without controllers, a lost node looks ready, and the desired number of these kinds stays as it was.
	f.needsControllers = h.outage.lostNode || (w.Prefers != nil && w.Prefers.Off) || w.Kind == daemonSet || w.Kind == rollout
	f.setGrade(h.outage.grade(w, pods, o.Cluster.Now))
	if slices.ContainsFunc(pods, (*kubemodel.Pod).IsServing) {
		f.Breaks = withMoment(f.Breaks, o.Length)
	}
}

func (o *outage) update(w *kubemodel.Workload, c *kubemodel.Cluster) {
	now := c.Now
	o.isNeglected = o.isNeglected || c.Stopped[kubemodel.Scheduler] || c.Stopped[kubemodel.ControllerManager]
	// Only its controller shows that such a workload should start.
	isUnseen := o.isStart && c.Stopped[kubemodel.ControllerManager] && (w.Kind == daemonSet || w.Kind == rollout)
	cannotMarkNodes := c.Stopped[kubemodel.ControllerManager] || !c.AcceptsWrites()
	if cannotMarkNodes && slices.ContainsFunc(w.Pods, isOnUnmarkedNode) {
		isUnseen = true
		o.isNeglected = true
	}
	if !slices.ContainsFunc(w.Pods, (*kubemodel.Pod).IsServing) && !isUnseen {
		o.downtime += kubemodel.Tick
	}
	o.noteBreak(slices.ContainsFunc(w.Pods, (*kubemodel.Pod).IsServing))
	hasReplicaSets := w.Kind == deployment || w.Kind == rollout
	mayStopAllPods := !hasReplicaSets || w.Recreate
	if w.RollingOut && mayStopAllPods && now.Sub(o.began) <= rolloutLag {
		o.isStart = true
	}
	o.isBroken = o.isBroken || w.Behaviour().Refused
	o.hasFailed = false
	for _, p := range w.Pods {
		b := p.Behaviour
		o.isBroken = o.isBroken || b.CrashAfter > 0 || b.Unready || b.BadImage
		o.hasFailed = o.hasFailed || p.Crashing || p.LacksImage()
		// Nothing shows why an operator has replaced a pod.
		isReplacement := p.Created.Sub(o.began).Abs() <= rolloutLag
		o.isStart = o.isStart || (w.Kind == database && isReplacement)
		if p.Node == nil || !p.Node.Off {
			continue
		}
		o.lostNode = true
		o.isBroken = o.isBroken || (w.Recreate && w.RollingOut) // The rollout waits for the end of this pod.
		isNodeGoing := p.Node.Spot || !p.Node.Exists()
		o.mayMove = o.mayMove || hasReplicaSets || (w.Kind != daemonSet && isNodeGoing)
	}
}

// noteBreak begins the wait anew if pods have served for so long that the outage looks over, before its message was due.
func (o *outage) noteBreak(isServing bool) {
	const longestBreak = 55 * time.Second
	o.serving += kubemodel.Tick
	if !isServing {
		o.serving = 0
	}
	if o.serving >= longestBreak && o.overdueFor <= messageDelay {
		o.downtime = 0
		o.overdueFor = 0
	}
}

// forget begins the wait anew, because a new aggregator knows only the present pods of a custom workload.
func (o *outage) forget() {
	o.downtime = 0
	o.isStart = true
	o.isNeglected = true
}

// isOnUnmarkedNode reports whether a pod's node is off, but still looks ready.
func isOnUnmarkedNode(p *kubemodel.Pod) bool {
	return p.Node != nil && p.Node.Off && !p.Node.IsMarked()
}

// grade returns the present grade. An early alert about a broken workload is no false alarm.
func (o *outage) grade(w *kubemodel.Workload, pods []*kubemodel.Pod, now time.Time) grade {
	g := gradeBy(o.downtime, o.patience(w, pods, now))
	switch {
	case g == overdue, o.overdueFor > messageDelay:
		o.overdueFor += kubemodel.Tick
		return overdue
	case o.isBroken, o.isNeglected:
		return suspect
	default:
		return g
	}
}

// patience returns the downtime that the manual allows.
func (o *outage) patience(w *kubemodel.Workload, pods []*kubemodel.Pod, now time.Time) time.Duration {
	isPlaceholder := w.Priority < 0 && !o.isBroken
	if isPlaceholder || w.Behaviour().Queued || o.awaitsStartupProbes(w, pods, now) {
		return never
	}
	patience := outagePatience
	switch {
	case o.isStart && !o.hasFailed:
		patience = max(startPatience, w.ProgressDeadline)
	case o.isStart, o.mayMove:
		patience = startPatience
	}
	if o.lostNode { // Kubernetes notices the loss only then.
		patience += kubemodel.NodeGrace
	}
	return patience
}

// awaitsStartupProbes reports whether all pods are new, and still within their startup probe.
func (o *outage) awaitsStartupProbes(w *kubemodel.Workload, pods []*kubemodel.Pod, now time.Time) bool {
	isStarting := func(p *kubemodel.Pod) bool {
		isNew := !p.Created.Before(o.began.Add(-rolloutLag))
		return isNew && !p.HasStarted() && now.Sub(p.Scheduled()) < w.StartupProbe
	}
	return !o.hasFailed && len(pods) > 0 && countPods(pods, isStarting) == len(pods)
}
