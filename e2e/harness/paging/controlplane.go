package paging

import (
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/harness/kubemodel"
)

// stallPatience is how long the scheduler and the controllers may not act, with the interval of Rollcall's checks.
const stallPatience = 4*time.Minute + 10*time.Second

// controlPlaneEvents leave the API server reachable, at least most of the time.
var controlPlaneEvents = []event{
	{"update of a managed control plane", func(s *scene) {
		delay := s.opening()
		for _, c := range []kubemodel.Component{kubemodel.Storage, kubemodel.APIServer, kubemodel.ControllerManager, kubemodel.Scheduler} {
			s.stop(delay, c)
			s.start(s.seconds(5, 50), c)
			delay = s.minutes(1, 3)
		}
	}},
	{"full etcd", func(s *scene) {
		s.stop(s.minutes(3, 25), kubemodel.Storage)
		s.start(s.minutes(6, 12), kubemodel.Storage)
	}},
	{"scheduler that hangs", func(s *scene) { s.neglect(kubemodel.Scheduler) }},
	{"controller manager that hangs", func(s *scene) { s.neglect(kubemodel.ControllerManager) }},
	{"API server that keeps crashing", func(s *scene) {
		delay := s.opening()
		down, up := s.seconds(40, 60), s.seconds(60, 140)
		for range 8 {
			s.stop(delay, kubemodel.APIServer)
			s.start(down, kubemodel.APIServer)
			delay = up
		}
	}},
}

func (s *scene) stop(delay time.Duration, c kubemodel.Component) {
	s.steps = append(s.steps, step{delay: delay, text: fmt.Sprint("loses ", c), withoutAPI: true, do: func() { s.Cluster.Stopped[c] = true }})
}

func (s *scene) start(delay time.Duration, c kubemodel.Component) {
	s.steps = append(s.steps, step{delay: delay, text: fmt.Sprint("has ", c, " again"), withoutAPI: true, do: func() { s.Cluster.Stopped[c] = false }})
}

// neglect stops a component, and deletes the only pod of a workload meanwhile.
func (s *scene) neglect(c kubemodel.Component) {
	a := s.plan(deployment, statefulSet)
	a.spec.Replicas = 1
	s.create(a)
	s.stop(s.minutes(3, 20), c)
	s.after(s.seconds(5, 120), a.subject, "loses its pod", a.deleteOldestPod)
	s.after(s.minutes(2, 9), a.subject, "has a pod deleted, if it has one", a.deleteOldestPod)
	s.start(s.minutes(4, 8), c)
}

// observeControlPlane records the faults of the control plane. A scheduler or a controller that has nothing to do
// cannot be told from a healthy one.
func (o *observer) observeControlPlane() {
	stopped := o.Cluster.Stopped
	if stopped[kubemodel.APIServer] {
		f := o.fault(faultID{Kind: apiServerDown})
		f.allowFor(apiCheckTime + apiServerDown.pendingFor)
		if o.apiServer.hasFailedAgain(o.Length) { // Evaluations may miss each recovery.
			f.setGrade(suspect)
		}
	}
	o.observeFlapping(&o.apiServer, stopped[kubemodel.APIServer], faultID{Kind: apiServerFlapping})
	if stopped[kubemodel.Storage] {
		o.fault(faultID{Kind: writesRefused}).allowFor(writesRefused.pendingFor)
	}
	if stopped[kubemodel.Scheduler] {
		o.observeStall(schedulerStalled, func(w *kubemodel.Workload) bool { return slices.ContainsFunc(w.LivePods(), (*kubemodel.Pod).IsIgnored) })
	}
	if stopped[kubemodel.ControllerManager] {
		began := o.Cluster.Now.Add(-o.fault(faultID{Kind: controllersStalled}).lasted())
		o.observeStall(controllersStalled, func(w *kubemodel.Workload) bool {
			h := o.workloads[w]
			hasLostPods := h != nil && h.wasUp && h.outage != nil && h.outage.began.After(began) && len(w.Pods) == 0
			return hasLostPods && (w.Kind == deployment || w.Kind == statefulSet)
		})
	}
}

// observeStall records that a component is stopped. That is overdue once a workload has needed it for long enough.
func (o *observer) observeStall(kind *FaultKind, needsIt func(*kubemodel.Workload) bool) {
	f := o.fault(faultID{Kind: kind})
	if !slices.ContainsFunc(o.Cluster.Workloads, needsIt) {
		o.unneeded[kind] = o.Length
	}
	needed := o.Length - max(f.From, o.unneeded[kind])
	f.setGrade(max(min(suspect, gradeBy(f.lasted(), stallPatience)), gradeBy(needed, stallPatience)))
}
