package paging

import (
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/harness/kubemodel"
)

const (
	deployment  = kubemodel.Deployment
	statefulSet = kubemodel.StatefulSet
	daemonSet   = kubemodel.DaemonSet
	database    = kubemodel.Database
	rollout     = kubemodel.Rollout
)

// ordinaryEvents happen in a healthy cluster.
var ordinaryEvents = []event{
	{"rollouts", func(s *scene) {
		a := s.existing(deployment, statefulSet, daemonSet, database, rollout)
		s.monitor(a)
		for range 3 {
			s.after(s.minutes(3, 12), a.subject, "is rolled out", a.rollOutHealthy)
		}
	}},
	{"rollout that stops the only pod for minutes", func(s *scene) {
		a := s.plan(deployment, statefulSet, database)
		a.spec.Replicas = 1
		a.spec.Recreate = a.spec.Kind == deployment
		a.healthy.Start = s.minutes(3, 8)
		s.after(s.opening(), a.subject, "is rolled out", s.create(a).rollOutHealthy)
	}},
	{"scaling to zero", func(s *scene) {
		a := s.plan(deployment, statefulSet, database, rollout)
		a.healthy.Start = s.seconds(5, 480)
		s.create(a)
		s.after(s.opening(), a.subject, "is scaled to 0", func() { a.Scale(0) })
		s.after(s.seconds(20, 900), a.subject, "is scaled to 2", func() { a.Scale(2) })
	}},
	{"first start", func(s *scene) {
		a := s.plan(deployment, statefulSet, daemonSet, database, rollout)
		a.healthy.Start = s.seconds(5, 480)
		s.after(s.opening(), a.subject, "is created", func() { s.create(a) })
	}},
	{"slow first start", func(s *scene) {
		a := s.plan(deployment)
		a.declareSlowStart()
		a.healthy.Start = s.minutes(12, 25)
		s.after(s.opening(), a.subject, "is created", func() { s.create(a) })
	}},
	{"eviction of a pod that starts slowly", func(s *scene) {
		a := s.plan(deployment, statefulSet)
		a.spec.Replicas = 1
		a.declareSlowStart()
		a.healthy.Start = s.minutes(4, 13)
		s.after(s.opening(), a.subject, "loses its pod", s.create(a).deleteOldestPod)
	}},
	{"preempted placeholder", func(s *scene) {
		a := s.plan(deployment)
		a.spec.Replicas = 1
		a.spec.Priority = -10
		s.create(a)
		s.after(s.opening(), a.subject, "is preempted, with a negative priority", func() {
			a.Behave(kubemodel.Behaviour{NoRoom: true})
			a.deleteOldestPod()
		})
		s.after(s.minutes(3, 9), a.subject, "gets a node", func() { a.Behave(a.healthy) })
	}},
	{"Jobs that retry", func(s *scene) {
		s.cronJob(s.random.IntN(kubemodel.BackoffLimit + 1))
	}},
	{"suspended CronJob", func(s *scene) {
		a := s.cronJob(0)
		s.after(s.opening(), a.subject, "is suspended", func() { a.Suspend(true) })
		s.after(s.minutes(10, 30), a.subject, "is resumed", func() { a.Suspend(false) })
	}},
	{"Job that is meant to run long", func(s *scene) {
		a := s.planCronJob(0)
		work := s.minutes(12, 20)
		if s.oneIn(2) {
			a.spec.JobDeadline = 2 * time.Hour
			work = time.Hour
		}
		s.create(a)
		s.after(s.minutes(1, 3), a.subject, fmt.Sprint("takes ", work), func() { a.Behave(kubemodel.Behaviour{Work: work}) })
	}},
	{"pods that a queue holds back", func(s *scene) {
		a := s.plan(database, rollout)
		a.spec.Scheduler = pick(s, "", "volcano")
		s.after(s.opening(), a.subject, "is created, and is queued", func() { s.create(a).Behave(kubemodel.Behaviour{Queued: true}) })
	}},
	{"turnover of targets", func(s *scene) {
		// At most two pods are starting, which is less than a tenth.
		a := s.plan(deployment)
		a.spec.Replicas = 21
		a.healthy.Start = 80 * time.Second
		s.monitor(s.create(a))
		s.after(s.opening(), a.subject, "loses a pod every 45 s, for 20 minutes", a.deleteOldestPod)
		for range 26 {
			s.after(45*time.Second, a.subject, "", a.deleteOldestPod)
		}
	}},
}

// cronJob draws a CronJob of which so many attempts of each run fail.
func (s *scene) cronJob(failedAttempts int) *app { return s.create(s.planCronJob(failedAttempts)) }

func (s *scene) planCronJob(failedAttempts int) *app {
	a := s.plan(kubemodel.CronJob)
	a.spec.Every = pick(s, 5*time.Minute, 10*time.Minute)
	a.healthy = kubemodel.Behaviour{Work: s.seconds(5, 60), FailedAttempts: failedAttempts}
	return a
}
