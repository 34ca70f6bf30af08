package paging

import (
	"math"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/harness/kubemodel"
)

const (
	// never is later than any time of a story, and leaves room for additions.
	never = time.Duration(math.MaxInt64 / 2)
	// earlyMargin is how long before its delay a fault may raise an alert. Rules sample the states once a minute.
	earlyMargin = time.Minute
	// loopTime is how long the crashes of these stories take to cause three restarts: three runs, and the back-off.
	loopTime = 3*longestCrashRun + 35*time.Second
	// settleTime is how long the pods of a StatefulSet or a DaemonSet must not have been replaced for their lack to count.
	settleTime = 5 * time.Minute
	// spotPatience is how long a spot node may be not ready.
	spotPatience = 15 * time.Minute
	// missingAfter is how long a node has had no samples once it counts as missing.
	missingAfter = time.Minute
	// apiCheckTime is how long aggregators take to notice that the API server is down: two checks.
	apiCheckTime = 20 * time.Second
)

// A grade is what a fault demands at one moment.
type grade int

const (
	// ordinary faults must raise no alert.
	ordinary grade = iota
	// suspect faults may raise an alert.
	suspect
	// overdue faults must raise an alert.
	overdue
)

// gradeBy grades a fault that is ordinary if it ends in time.
func gradeBy(lasted, patience time.Duration) grade {
	switch {
	case lasted >= patience:
		return overdue
	case lasted >= patience-earlyMargin:
		return suspect
	default:
		return ordinary
	}
}

// An observer adds the faults of a story's cluster to its record.
type observer struct {
	*Story
	// open has the latest fault with each ID.
	open      map[faultID]*Fault
	workloads map[*kubemodel.Workload]*workloadHistory
}

// A workloadHistory holds what the grades of a workload's faults need from its past.
type workloadHistory struct {
	// wasUp is set if the workload has had a ready pod since its creation, or since it was scaled to zero.
	wasUp bool
	// outage is nil while the workload is up.
	outage *outage
	// excused is when the workload last had enough ready pods, or a reason to lack them.
	excused time.Duration
	// lacked is the last time in which it lacked ready pods, without breaks that evaluations may miss.
	lacked Span
	// withoutErrors is when no request last failed.
	withoutErrors time.Duration
}

// fault returns a fault that is present now. It begins a new one, unless the fault was present in the last step.
func (o *observer) fault(id faultID) *Fault {
	f := o.open[id]
	if f == nil || f.To < o.Length-kubemodel.Tick {
		f = &Fault{faultID: id, Span: Span{From: o.Length}, Suspect: never}
		o.open[id] = f
		o.Faults = append(o.Faults, f)
	}
	f.To = o.Length
	return f
}

func (f *Fault) lasted() time.Duration { return f.To - f.From }

// setGrade records the present grade of a fault.
func (f *Fault) setGrade(g grade) {
	if g >= suspect {
		f.Suspect = min(f.Suspect, f.To)
	}
	if g == overdue {
		f.Overdue = withMoment(f.Overdue, f.To)
	}
}

// withMoment adds the time of a step to some spans.
func withMoment(all []Span, at time.Duration) []Span {
	if last := len(all) - 1; last >= 0 && all[last].To == at-kubemodel.Tick {
		all[last].To = at
		return all
	}
	return append(all, Span{at, at})
}

// allowFor grades a fault that is ordinary if it ends in time.
func (f *Fault) allowFor(patience time.Duration) { f.setGrade(gradeBy(f.lasted(), patience)) }

// reportAfter grades a fault that is never ordinary.
func (f *Fault) reportAfter(delay time.Duration) {
	f.setGrade(max(suspect, gradeBy(f.lasted(), delay)))
}

// observe records the faults of the present step.
func (o *observer) observe() {
	if o.Cluster.Stopped[kubemodel.APIServer] {
		o.fault(faultID{Kind: apiServerDown}).allowFor(apiCheckTime + apiServerDown.pendingFor)
	}
	if !slices.Contains(o.Aggregators, Running) {
		o.fault(faultID{Kind: noAggregator})
	}
	for _, n := range o.Cluster.Nodes {
		o.observeNode(n)
	}
	for _, w := range o.Cluster.Workloads {
		o.observeWorkload(w)
	}
}

func (o *observer) observeNode(n *kubemodel.Node) {
	switch {
	case !n.Exists():
	case n.Off:
		patience := kubemodel.NodeGrace + nodeDown.pendingFor
		switch {
		case n.Cordoned:
			patience = never
		case n.Spot:
			patience = kubemodel.NodeGrace + spotPatience
		}
		o.fault(faultID{Kind: nodeDown, Subject: subjectOfNode(n)}).allowFor(patience)
	case o.SilentKubelets[n]:
		o.fault(faultID{Kind: silentKubelet, Subject: subjectOfNode(n)}).allowFor(missingAfter + silentKubelet.pendingFor)
	}
}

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
	// Rollcall does not judge the readiness of other kinds.
	if slices.Contains([]kubemodel.Kind{kubemodel.Deployment, kubemodel.StatefulSet, kubemodel.DaemonSet}, w.Kind) {
		o.observeOutage(w, pods, h)
		o.observeLack(w, pods, h)
	}
}

func (o *observer) faultOf(w *kubemodel.Workload, kind *FaultKind) *Fault {
	return o.fault(faultID{Kind: kind, Subject: subjectOfWorkload(w)})
}

func (o *observer) observePod(p *kubemodel.Pod) {
	if p.Node == nil {
		const patience = 10 * time.Minute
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
	scrapeFails := p.Behaviour.NoMetrics || kubemodel.UsualSamples+p.Behaviour.ExtraSeries > SampleLimit
	switch {
	case !o.Monitored[subjectOfWorkload(p.Workload)]:
	case scrapeFails && p.HasStarted():
		report(targetDown, targetDown.pendingFor)
	case p.Crashing, p.LacksImage(): // Other alerts must report the pod, and a scrape may succeed between two crashes.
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
		o.faultOf(w, failingRequests).setGrade(max(suspect, gradeBy(o.Length-h.withoutErrors, failingRequests.pendingFor)))
	}
}

// observeLack records that a workload has fewer ready pods than it should.
func (o *observer) observeLack(w *kubemodel.Workload, pods []*kubemodel.Pod, h *workloadHistory) {
	const patience, patienceOfRollout = 15 * time.Minute, 10 * time.Minute
	needed := o.neededPods(w)
	isSettling := w.Kind != kubemodel.Deployment && o.Cluster.Since(w.Changed) < settleTime
	if countPods(pods, (*kubemodel.Pod).IsServing) >= needed || w.HasDeadline || isSettling {
		h.excused = o.Length
	}
	if countPods(pods, servesSteadily) >= needed {
		return
	}
	f := o.faultOf(w, lacksPods)
	if o.Length-h.lacked.To > earlyMargin {
		h.lacked.From = o.Length
	}
	h.lacked.To = o.Length
	lasted := h.lacked.To - h.lacked.From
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
