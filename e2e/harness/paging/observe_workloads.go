package paging

import (
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/harness/kubemodel"
)

func (o *observer) observeWorkload(w *kubemodel.Workload) {
	pods := w.LivePods()
	for _, p := range pods {
		o.observePod(p)
	}
	if w.Stalled {
		o.faultOf(w, stalledRollout).reportAfter(stalledRollout.pendingFor)
	}
	if w.LastJobFailed {
		o.faultOf(w, failedJob).reportAfter(0)
	}
	if o.workloads[w] == nil {
		o.workloads[w] = &workloadHistory{}
	}
	h := o.workloads[w]
	o.observeRequests(w, pods, h)
	o.observeSource(w)
	if w.Kind == kubemodel.CronJob {
		o.observeRuns(w, pods)
		return
	}
	o.observeOutage(w, pods, h)
	// Rollcall cannot know how many pods a database should have.
	if w.Refused && w.Kind != database {
		delay := podsRefused.pendingFor
		if !w.Behaviour().Refused { // Only an old revision is refused.
			delay = never
		}
		o.faultOf(w, podsRefused).reportAfter(delay)
	}
	if !isCustom(w.Kind) {
		o.observeLack(w, pods, h)
	}
}

// observeRuns records that a CronJob waits for a Job. The earlier runs of each one in these stories take at most a third of hangTime.
func (o *observer) observeRuns(w *kubemodel.Workload, pods []*kubemodel.Pod) {
	const podPatience, hangTime = 10 * time.Minute, 30 * time.Minute
	running := o.Cluster.Since(w.RunBegan)
	switch {
	case w.Suspended:
	case o.Cluster.Stopped[kubemodel.ControllerManager]: // In a quiet cluster, nothing else shows that.
		o.faultOf(w, overdueCronJob).setGrade(suspect)
	case w.RunBegan.IsZero():
	case w.Refused && len(pods) == 0:
		o.faultOf(w, overdueCronJob).setGrade(gradeBy(running, podPatience))
	case w.JobDeadline == 0:
		o.faultOf(w, overdueCronJob).setGrade(gradeBy(running, hangTime))
	}
}

func (o *observer) faultOf(w *kubemodel.Workload, kind *FaultKind) *Fault {
	return o.fault(faultID{Kind: kind, Subject: subjectOfWorkload(w)})
}

func (o *observer) observePod(p *kubemodel.Pod) {
	if p.Behaviour.Queued {
		return
	}
	if p.Node == nil {
		patience := 10 * time.Minute
		if p.IsIgnored() { // The fault is the scheduler's.
			patience = never
		}
		o.fault(faultID{Kind: unscheduled, Subject: subjectOfWorkload(p.Workload), Pod: p.Name}).allowFor(patience + unscheduled.pendingFor)
		return
	}
	if p.Node.Off && !p.HasStarted() {
		o.fault(faultID{stranded, subjectOfWorkload(p.Workload), p.Name, p.Node.Name})
	}
	report := func(kind *FaultKind, delay time.Duration) {
		if p.Node.Off { // The pod has not recovered, but its node's fault comes first.
			delay = never
		}
		o.fault(faultID{kind, subjectOfWorkload(p.Workload), p.Name, p.Node.Name}).reportAfter(delay)
	}
	if p.Crashing {
		report(crashLoop, loopTime+crashLoop.pendingFor)
	}
	if p.LacksImage() {
		report(missingImage, missingImage.pendingFor)
	}
	failing := o.open[faultID{targetDown, subjectOfWorkload(p.Workload), p.Name, p.Node.Name}]
	staysDown := p.Node.Off && failing != nil && failing.To == o.Length-kubemodel.Tick
	switch {
	case !o.Monitored[subjectOfWorkload(p.Workload)]:
	case failsScrapes(p) && p.HasStarted():
		report(targetDown, targetDown.pendingFor)
	case p.Crashing, p.LacksImage(), p.Behaviour.LongLabel, staysDown: // Other alerts must report the pod, and a scrape may succeed between two crashes.
		report(targetDown, never)
	}
}

// observeRequests records that a workload fails its requests. The delay counts only while a pod serves any.
func (o *observer) observeRequests(w *kubemodel.Workload, pods []*kubemodel.Pod, h *workloadHistory) {
	isFaulty := func(p *kubemodel.Pod) bool { return p.Behaviour.ErrorShare > 0 }
	if !slices.ContainsFunc(pods, func(p *kubemodel.Pod) bool { return isFaulty(p) && p.IsServing() }) {
		h.withoutErrors = o.Length
	}
	if slices.ContainsFunc(pods, isFaulty) {
		kind := failingRequests
		if source := o.sources[w]; source != nil && source.CollectorOf != nil {
			kind = failingPushedRequests
		}
		o.faultOf(w, kind).setGrade(max(suspect, gradeBy(o.Length-h.withoutErrors, kind.pendingFor)))
	}
}

// observeLack records that a workload has fewer ready pods than it should.
func (o *observer) observeLack(w *kubemodel.Workload, pods []*kubemodel.Pod, h *workloadHistory) {
	const patience, patienceOfRollout = 15 * time.Minute, 10 * time.Minute
	needed := o.neededPods(w)
	isSettling := w.Kind != kubemodel.Deployment && o.Cluster.Since(w.Changed) < settleTime
	seemsReady := func(p *kubemodel.Pod) bool {
		return p.IsServing() || isOnUnmarkedNode(p)
	}
	if countPods(pods, seemsReady) >= needed || w.HasDeadline || isSettling {
		h.excused = o.Length
	}
	if countPods(pods, servesSteadily) >= needed {
		return
	}
	f := o.faultOf(w, lacksPods)
	lasted := h.lacked.extend(o.Length)
	switch {
	case o.Length-h.excused >= patience:
		f.setGrade(overdue)
	case w.HasDeadline:
	case w.RollingOut && w.Kind != kubemodel.Deployment:
		f.setGrade(min(suspect, gradeBy(lasted, patienceOfRollout)))
	default:
		f.setGrade(min(suspect, gradeBy(lasted, patience)))
	}
}

// neededPods returns how many ready pods a workload needs. A Deployment may lack a tenth, and a DaemonSet the pods of nodes that are off.
func (o *observer) neededPods(w *kubemodel.Workload) int {
	switch w.Kind {
	case kubemodel.Deployment:
		return w.Replicas - w.Replicas/10
	case kubemodel.DaemonSet:
		return len(slices.DeleteFunc(slices.Clone(o.Cluster.Nodes), func(n *kubemodel.Node) bool { return n.Off }))
	default:
		return w.Replicas
	}
}

// servesSteadily reports whether a pod serves, and not only until its next crash.
func servesSteadily(p *kubemodel.Pod) bool { return p.IsServing() && p.Behaviour.CrashAfter == 0 }

func countPods(pods []*kubemodel.Pod, counts func(*kubemodel.Pod) bool) (n int) {
	for _, p := range pods {
		if counts(p) {
			n++
		}
	}
	return n
}
