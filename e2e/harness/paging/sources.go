package paging

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/e2e/harness/kubemodel"
)

// silentSources let requests fail, and then take away the source that counts them.
var silentSources = []event{
	{"failing requests whose target falls silent", func(s *scene) {
		a := s.existing(deployment)
		s.failUnseen(a, a)
	}},
	{"failing requests whose proxy falls silent", func(s *scene) {
		a := s.existing(deployment)
		s.Services = append(s.Services, a.subject)
		proxy := s.planReporter(a)
		proxy.spec.ProxyOf = a.Workload
		s.failUnseen(a, s.create(proxy))
	}},
	{"failing requests whose collector falls silent", func(s *scene) {
		a := s.existing(deployment)
		collector := s.planReporter(a)
		collector.spec.CollectorOf = a.Workload
		s.failUnseen(a, s.create(collector))
	}},
}

// planReporter draws a workload that counts the requests of another. Its node never fails.
func (s *scene) planReporter(of *app) *app {
	a := s.plan(deployment)
	a.subject.Namespace = of.subject.Namespace
	a.spec.Namespace = of.subject.Namespace
	a.spec.Replicas = 1
	a.spec.Prefers = s.Cluster.Nodes[0]
	return a
}

// failUnseen lets the requests of a workload fail. Their source is silent for a part of that time.
func (s *scene) failUnseen(a, source *app) {
	s.monitor(source)
	s.sources[a.Workload] = source.Workload
	failing := a.healthy
	failing.ErrorShare = 0.6
	working := source.healthy
	if source == a {
		working = failing
	}
	silent := defect{Behaviour: working}
	switch s.random.IntN(3) {
	case 0:
		silent.text = "serves no metrics"
		silent.NoMetrics = true
	case 1:
		silent.text = "exceeds its sample limit"
		silent.ExtraSeries = SampleLimit
	default:
		silent.text = "exceeds a limit of Rollcall"
		silent.LongLabel = true
	}
	s.after(s.minutes(3, 6), a.subject, "fails 60 % of its requests", func() { a.Behave(failing) })
	s.after(s.minutes(8, 10), source.subject, silent.text, func() { source.Behave(silent.Behaviour) })
	s.after(s.minutes(6, 13), source.subject, "can be scraped again", func() { source.Behave(working) })
	s.after(s.minutes(0, 4), a.subject, "is mended", func() { a.Behave(a.healthy) })
}

// observeSource records that nothing counts the requests of a workload.
func (o *observer) observeSource(w *kubemodel.Workload) {
	source := o.sources[w]
	if source != nil && slices.ContainsFunc(source.LivePods(), func(p *kubemodel.Pod) bool { return failsScrapes(p) || p.Behaviour.LongLabel }) {
		o.faultOf(w, silentSource)
	}
}

func failsScrapes(p *kubemodel.Pod) bool {
	return p.Behaviour.NoMetrics || kubemodel.UsualSamples+p.Behaviour.ExtraSeries > SampleLimit
}
