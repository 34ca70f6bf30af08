package paging

import (
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/harness/kubemodel"
)

// troubles take data from Rollcall.
var troubles = []event{
	{"restart of the API server", func(s *scene) { s.stopAPIServer(s.seconds(10, 60)) }},
	{"outage of the API server", func(s *scene) { s.stopAPIServer(s.minutes(5, 10)) }},
	{"update of the aggregators", func(s *scene) {
		delay := s.minutes(3, 35)
		for i := range s.Aggregators {
			s.setAggregator(delay, i, Terminated)
			s.setAggregator(s.seconds(2, 10), i, Running)
			delay = s.seconds(20, 60)
		}
	}},
	{"killed aggregator", func(s *scene) {
		i := s.random.IntN(len(s.Aggregators))
		s.setAggregator(s.minutes(3, 35), i, Killed)
		s.setAggregator(s.seconds(2, 90), i, Running)
	}},
	{"silent kubelet", func(s *scene) {
		n := pick(s, s.Cluster.Nodes...)
		s.after(s.opening(), subjectOfNode(n), "has a kubelet that serves no samples", func() { s.SilentKubelets[n] = true })
		s.after(s.seconds(10, 1200), subjectOfNode(n), "serves samples again", func() { s.SilentKubelets[n] = false })
	}},
}

func (s *scene) stopAPIServer(length time.Duration) {
	s.stop(s.minutes(3, 33), kubemodel.APIServer)
	s.start(length, kubemodel.APIServer)
}

func (s *scene) setAggregator(delay time.Duration, i int, state AggregatorState) {
	verb := map[AggregatorState]string{Running: "starts", Terminated: "terminates", Killed: "kills"}[state]
	s.after(delay, Subject{}, fmt.Sprintf("%s aggregator %d of %d", verb, i+1, len(s.Aggregators)), func() { s.Aggregators[i] = state })
}
