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
	apiServer failureLog
	nodes     map[*kubemodel.Node]*failureLog
	// missing is the last time in which any ready node had no samples.
	missing Span
	// unneeded has the last time at which a component that is stopped had nothing to do.
	unneeded map[*FaultKind]time.Duration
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
	// hadPod is when it last had a pod that was wanted.
	hadPod time.Duration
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
	o.observeControlPlane()
	if o.isRestarting() {
		o.fault(faultID{Kind: restart})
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

func (o *observer) isRestarting() bool {
	return slices.ContainsFunc(o.Aggregators, func(s AggregatorState) bool { return s != Running })
}

func (o *observer) observeNode(n *kubemodel.Node) {
	if o.nodes[n] == nil {
		o.nodes[n] = new(failureLog)
	}
	marks := o.nodes[n]
	o.observeFlapping(marks, n.IsMarked(), faultID{Kind: nodeFlapping, Subject: subjectOfNode(n)})
	switch {
	case !n.Exists():
	case n.Off && n.IsMarked():
		patience := nodeDown.pendingFor
		switch {
		case n.Cordoned:
			patience = never
		case n.Spot:
			patience = spotPatience
		}
		marked := o.Length - marks.starts[len(marks.starts)-1]
		o.fault(faultID{Kind: nodeDown, Subject: subjectOfNode(n)}).setGrade(gradeBy(marked, patience))
	case n.Off: // Without a control plane, it goes on looking ready.
		o.fault(faultID{Kind: nodeDown, Subject: subjectOfNode(n)})
		o.observeMissing(n)
	case o.SilentKubelets[n]:
		o.observeMissing(n).allowFor(missingAfter + silentKubelet.pendingFor)
	}
}

// observeMissing records that a ready node has no samples. One alert counts all such nodes, so their times add up.
func (o *observer) observeMissing(n *kubemodel.Node) *Fault {
	f := o.fault(faultID{Kind: silentKubelet, Subject: subjectOfNode(n)})
	f.setGrade(min(suspect, gradeBy(o.missing.extend(o.Length), silentKubelet.pendingFor)))
	return f
}

// extend adds a moment to a span, and returns its length. It begins anew after a break that evaluations cannot miss.
func (s *Span) extend(now time.Duration) time.Duration {
	if now-s.To > earlyMargin {
		s.From = now
	}
	s.To = now
	return s.To - s.From
}
