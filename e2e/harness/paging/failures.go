package paging

import (
	"fmt"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/harness/kubemodel"
)

// longestCrashRun is how long a crashing container runs at most.
const longestCrashRun = 15 * time.Second

// A defect is a behaviour that fails.
type defect struct {
	text string
	kubemodel.Behaviour
}

func (s *scene) crash(a *app) defect {
	b := a.healthy
	b.CrashAfter = s.seconds(2, int(longestCrashRun.Seconds()))
	return defect{fmt.Sprint("crashes after ", b.CrashAfter), b}
}

func unready(a *app) defect {
	return defect{"fails its readiness probe", kubemodel.Behaviour{Start: a.healthy.Start, Unready: true}}
}

var (
	badImage = defect{"has a bad image", kubemodel.Behaviour{BadImage: true}}
	refusal  = defect{"is refused by admission", kubemodel.Behaviour{Refused: true}}
)

// failures break a workload, and mend it later.
var failures = []event{
	{"crash", func(s *scene) {
		a := s.victim()
		s.failInPlace(a, s.crash(a))
	}},
	{"failing readiness probe", func(s *scene) {
		a := s.victim()
		s.failInPlace(a, unready(a))
	}},
	{"bad rollout", func(s *scene) {
		a := s.victim()
		d := pick(s, s.crash(a), unready(a), badImage, refusal)
		s.after(s.opening(), a.subject, "gets a revision that "+d.text, func() { a.RollOut(d.Behaviour) })
		s.mend(a, s.react(a, s.crash(a), unready(a), badImage))
	}},
	{"pods that cannot be replaced", func(s *scene) {
		a := s.victim()
		d := pick(s, badImage, refusal)
		s.after(s.opening(), a.subject, "loses all pods, and "+d.text, func() {
			a.Behave(d.Behaviour)
			for _, p := range a.Pods {
				p.Delete()
			}
		})
		s.mend(a, s.react(a, s.crash(a), unready(a)))
	}},
	{"first start that fails", func(s *scene) {
		a := s.planVictim()
		d := pick(s, s.crash(a), unready(a), badImage)
		s.after(s.opening(), a.subject, "is created, and "+d.text, func() { s.create(a).Behave(d.Behaviour) })
		s.mend(a, s.react(a, s.crash(a), unready(a)))
	}},
	{"failing requests", func(s *scene) {
		a := s.victim()
		s.monitor(a)
		d := defect{"fails 60 % of its requests", kubemodel.Behaviour{Start: a.healthy.Start, ErrorShare: 0.6}}
		s.after(s.opening(), a.subject, d.text, func() { a.Behave(d.Behaviour) })
		s.mend(a, s.react(a, s.crash(a)))
	}},
	{"target that is down", func(s *scene) {
		a := s.victim()
		s.monitor(a)
		d := pick(s,
			defect{"serves no metrics", kubemodel.Behaviour{Start: a.healthy.Start, NoMetrics: true}},
			defect{"exceeds its sample limit", kubemodel.Behaviour{Start: a.healthy.Start, ExtraSeries: SampleLimit}},
		)
		s.after(s.minutes(3, 6), a.subject, d.text, func() { a.Behave(d.Behaviour) })
		s.mend(a, s.react(a)+10*time.Minute)
	}},
	{"silenced crash", func(s *scene) {
		a := s.existing(deployment, statefulSet, daemonSet)
		s.monitor(a)
		d := s.crash(a)
		s.after(s.opening(), a.subject, d.text, func() { a.Behave(d.Behaviour) })
		s.silence(s.minutes(1, 6), 2*time.Hour, a.subject, a.Annotate)
	}},
	{"failing CronJob", func(s *scene) {
		a := s.cronJob(0)
		failing := kubemodel.Behaviour{Work: a.healthy.Work, FailedAttempts: kubemodel.BackoffLimit + 1}
		s.after(s.opening(), a.subject, "fails each attempt", func() { a.Behave(failing) })
		s.after(s.minutes(10, 18), a.subject, "is mended", func() { a.Behave(a.healthy) })
	}},
	{"CronJob that stops running", func(s *scene) {
		a := s.cronJob(0)
		d := pick(s, refusal, defect{"hangs", kubemodel.Behaviour{Work: 24 * time.Hour}})
		s.after(s.seconds(5, 60), a.subject, d.text, func() { a.Behave(d.Behaviour) })
		s.after(s.minutes(20, 50), a.subject, "is mended", func() { a.Behave(a.healthy) })
	}},
}

// planVictim draws a workload that will fail. It may be on a node that has an event of its own.
func (s *scene) planVictim() *app {
	a := s.plan(deployment, deployment, deployment, statefulSet, daemonSet, database, rollout)
	if a.spec.Kind != daemonSet && s.oneIn(4) {
		a.spec.Prefers = pick(s, s.Cluster.Nodes...)
	}
	if s.oneIn(5) {
		a.declareSlowStart()
	}
	return a
}

func (s *scene) victim() *app { return s.create(s.planVictim()) }

// failInPlace lets all pods of a workload fail without a rollout.
func (s *scene) failInPlace(a *app, d defect) {
	s.after(s.opening(), a.subject, d.text, func() { a.Behave(d.Behaviour) })
	s.mend(a, s.react(a, s.crash(a), unready(a), badImage))
}

// react adds up to two things that people do during a failure. badFixes are the defects that a fix may have.
// It returns the delay from the last reaction until the failure should be mended.
func (s *scene) react(a *app, badFixes ...defect) time.Duration {
	reactions := []func(delay time.Duration){
		func(delay time.Duration) { s.after(delay, a.subject, "has a pod deleted", a.deleteOldestPod) },
	}
	if !isCustom(a.spec.Kind) {
		reactions = append(reactions, func(delay time.Duration) {
			remove := s.silence(delay, s.minutes(3, 20), a.subject, func(key, value string) { a.Annotate(key, value) })
			if s.oneIn(2) {
				s.after(s.minutes(2, 6), a.subject, "is no longer silenced", remove)
			}
		})
	}
	if len(badFixes) > 0 {
		d := pick(s, badFixes...)
		reactions = append(reactions, func(delay time.Duration) {
			s.after(delay, a.subject, "gets a fix that "+d.text, func() { a.RollOut(d.Behaviour) })
		})
	}
	count := min(s.random.IntN(3), len(reactions))
	for _, i := range s.random.Perm(len(reactions))[:count] {
		reactions[i](s.minutes(1, 8))
	}
	return s.minutes(4, 22-6*count)
}

// mend ends a failure.
func (s *scene) mend(a *app, delay time.Duration) {
	if s.oneIn(2) {
		s.after(delay, a.subject, "is mended by a rollout", a.rollOutHealthy)
		return
	}
	s.after(delay, a.subject, "is mended without a rollout", func() { a.Behave(a.healthy) })
}
