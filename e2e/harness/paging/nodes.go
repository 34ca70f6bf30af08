package paging

import (
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/harness/kubemodel"
)

// nodeEvents each have a node of their own. Its pods move to node-1, which never fails.
var nodeEvents = []event{
	{"maintenance", func(s *scene) {
		n, subject := s.node(false)
		s.monitor(s.existing(daemonSet))
		remove := s.silence(s.minutes(3, 6), 2*time.Hour, subject, n.Annotate)
		s.after(s.seconds(5, 60), subject, "is drained", n.Drain)
		s.after(s.minutes(1, 2), subject, "is turned off", n.PowerOff)
		s.after(s.minutes(5, 25), subject, "is turned on", n.PowerOn)
		s.after(s.minutes(1, 2), subject, "is uncordoned", n.Uncordon)
		s.after(s.minutes(1, 2), subject, "is no longer silenced", remove)
	}},
	{"scaling down", func(s *scene) {
		n, subject := s.node(false)
		s.after(s.opening(), subject, "is drained", n.Drain)
		s.after(s.minutes(1, 2), subject, "is turned off", n.PowerOff)
		s.after(s.seconds(5, 300), subject, "is deleted", n.Delete)
	}},
	{"spot node that vanishes", func(s *scene) {
		n, subject := s.node(true)
		s.after(s.opening(), subject, "is a spot node, and vanishes", n.PowerOff)
		s.after(s.minutes(1, 7), subject, "is deleted", n.Delete)
	}},
	{"spot node that is not deleted", func(s *scene) {
		n, subject := s.node(true)
		s.after(s.opening(), subject, "is a spot node, and vanishes", n.PowerOff)
		s.after(s.minutes(18, 25), subject, "is deleted", n.Delete)
	}},
	{"dead node that returns", func(s *scene) {
		n, subject := s.node(false)
		s.after(s.opening(), subject, "loses power", n.PowerOff)
		if s.oneIn(3) {
			s.silence(s.minutes(1, 4), s.minutes(3, 20), subject, n.Annotate)
		}
		s.after(s.minutes(4, 20), subject, "is turned on", n.PowerOn)
	}},
	{"dead node that is deleted", func(s *scene) {
		n, subject := s.node(false)
		s.after(s.opening(), subject, "loses power", n.PowerOff)
		s.after(s.minutes(4, 15), subject, "is deleted", n.Delete)
	}},
	{"node that keeps failing", func(s *scene) {
		n, subject := s.node(false)
		delay := s.opening()
		for range 6 {
			s.after(delay, subject, "loses its network", n.PowerOff)
			s.after(s.seconds(65, 140), subject, "has its network again", n.Reconnect)
			delay = s.seconds(70, 120)
		}
	}},
	{"silenced node", func(s *scene) {
		n, subject := s.node(false)
		s.silence(s.opening(), s.minutes(10, 30), subject, n.Annotate)
		a := s.plan(deployment, statefulSet)
		a.spec.Prefers = n
		s.monitor(s.create(a))
		d := pick(s, s.crash(a), defect{"serves no metrics", kubemodel.Behaviour{NoMetrics: true}})
		s.after(s.minutes(1, 2), a.subject, d.text, func() { a.Behave(d.Behaviour) })
	}},
}

// node adds a node that has the only pods of a Deployment, of a StatefulSet and of a custom workload.
func (s *scene) node(spot bool) (*kubemodel.Node, Subject) {
	n := s.Cluster.AddNode(kubemodel.NodeSpec{Name: fmt.Sprint("node-", len(s.Cluster.Nodes)+1), Spot: spot, Reserved: true})
	for _, kind := range []kubemodel.Kind{deployment, statefulSet, pick(s, database, rollout)} {
		a := s.plan(kind)
		a.spec.Replicas = 1
		a.spec.Prefers = n
		s.create(a)
	}
	return n, subjectOfNode(n)
}
