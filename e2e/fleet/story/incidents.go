package story

import (
	"fmt"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// addIncidents adds the workloads that have an incident. None runs on the node that dies, so the
// incidents do not depend on each other.
func (s *Story) addIncidents() {
	s.addSpike()
	s.addLeak()
	s.addRollout()
	s.addNightlyJob()
	s.addCrashLoop()
	s.addPending()
	s.addThrottling()
	s.addFailingRequests()
	s.addStuckAutoscaler()

	p := s.deploy(state.KindDeployment, "shop", "recommender", []int{1, 3},
		template{"recommender", "v0.9.4", size{1, 3 * gi}, size{2, 4 * gi}, s.serving(0.04, 310*mi)}).pods[0]
	s.report(p, Incident{Name: "overprovisioned", At: s.Now, From: s.Begin, Summary: "recommender requests a core and 3 GiB per pod, and uses a tenth of that at most."})

	p = s.deploy(state.KindStatefulSet, "data", "redis", []int{2},
		template{"redis", "8.0.2", size{0.1, gi}, size{0, gi}, steady(0.045, 0.975*gi)}).pods[0]
	s.report(p, Incident{Name: "near_limit", At: s.Now, From: s.Begin, Summary: "redis uses over 95 % of its memory limit."})

	p = s.deploy(state.KindStatefulSet, "data", "postgres", []int{1},
		template{"postgres", "17.5", size{0.4, 3 * gi}, size{0, 4 * gi}, s.serving(0.2, 2300*mi)}).pods[0]
	p.volume = &volume{claim: "data-postgres-0", capacity: 50 * gi, used: 0.96, perDay: 0.03, at: s.Now}
	s.report(p, Incident{Name: "volume_full", At: s.Now, From: s.Begin, Claim: p.volume.claim, Summary: "The volume of postgres is 96 % full."})

	p = s.deploy(state.KindDeployment, "media", "transcoder", []int{2},
		template{"transcoder", "v2.0.1", size{2, gi}, size{0, 2 * gi}, steady(0.1, 350*mi)}).pods[0]
	hot := s.Now - 150*minute
	p.burst(burst{from: hot, full: hot + 2*minute, until: never, end: never, cores: 3.35, bytes: 600 * mi})
	s.report(p, Incident{Name: "hot_node", At: hot, From: hot, Summary: "transcoder keeps node-2 at over 90 % of its CPU."})
}

// addSpike adds a short spike in the last hour. Its pod is among the smallest before and after it.
func (s *Story) addSpike() {
	p := s.deploy(state.KindDeployment, "shop", "search-indexer", []int{1},
		template{"indexer", "v1.6.0", size{0.1, 256 * mi}, size{0, 6 * gi}, steady(0.004, 30*mi)}).pods[0]
	b := burst{from: s.Now - 24*minute, full: s.Now - 22*minute, until: s.Now - 18*minute, end: s.Now - 17*minute, cores: 2, bytes: 4 * gi}
	p.burst(b)
	s.report(p, Incident{Name: "spike", At: s.Now - 20*minute, From: b.from, To: b.end, Summary: "search-indexer used 2 cores and 4 GiB for a few minutes."})
}

// addLeak adds two pods whose memory grows until they are killed, again and again.
func (s *Story) addLeak() {
	const usual, limit = 140 * mi, 512 * mi
	w := s.deploy(state.KindDeployment, "shop", "cart", []int{1, 3},
		template{"cart", "v2.3.1", size{0.1, 256 * mi}, size{0.5, limit}, s.serving(0.07, usual)})
	killed := s.Now - 38*minute
	for i, cycle := range []struct{ last, every int64 }{{killed, 190 * minute}, {s.Now - 110*minute, 230 * minute}} {
		p := w.pods[i]
		// The first run must be as long as the others, so the pod is a whole number of cycles old.
		p.created = cycle.last - (cycle.last-w.created)/cycle.every*cycle.every
		c := p.containers[0]
		c.runs[0].start, c.load.leak = p.created+slot, (limit-usual)/float64(cycle.every-slot)
		for at := p.created + cycle.every; at < s.Now+horizon; at += cycle.every {
			c.exit(at, state.OOMKilled, 137)
			c.restart(at + slot)
		}
	}
	s.report(w.pods[0], Incident{Name: "leak", At: killed, From: s.Begin, Summary: "cart leaks memory, and is killed at its limit every few hours."})
}

// addRollout replaces the pods of a Deployment in turn, with a version that needs twice the CPU. One of its handlers
// is slower, and fails more often.
func (s *Story) addRollout() {
	t := template{"checkout", "v1.41.0", size{0.25, 384 * mi}, size{1, 768 * mi}, steady(0.15, 290*mi)}
	w := s.deploy(state.KindDeployment, "shop", "checkout", []int{1, 3, 3}, t)
	address := handler{path: "/address", perSecond: 7, failing: 0.002, median: 0.04}
	order := handler{path: "/order", perSecond: 12, failing: 0.002, median: 0.06}
	payment := handler{path: "/payment", perSecond: 6, failing: 0.002, median: 0.09}
	w.serve(address, order, payment)
	at := s.Now - 5*hour
	t.version, t.load.cores = "v1.42.0", 2*t.load.cores
	w.revise(at, t)
	payment.failing = 0.16
	payment.median = 0.3
	w.serve(address, order, payment)
	for i, old := range w.pods {
		created := at + int64(i)*3*slot
		w.addPod(old.node, created)
		old.stop(created+2*slot, created+3*slot)
	}
	s.report(w.pods[w.replicas], Incident{Name: "rollout", At: at, From: at, Summary: "checkout v1.42.0 uses twice the CPU of v1.41.0. Its endpoint /payment takes three times as long, and fails 4 % of all requests."})
}

// addNightlyJob adds a CronJob whose Jobs are deleted an hour after they finish.
func (s *Story) addNightlyJob() {
	const duration, m = 25 * minute, 30
	h := 1
	if s.lastAt(h, m, s.Now+hour) > s.Now-hour-duration {
		h = 22 // The Job must not compete with the spike of the last hour.
	}
	w := s.addWorkload(state.KindCronJob, "analytics", "nightly-report", s.Now-20*day)
	w.schedule = fmt.Sprintf("%d %d * * *", m, h)
	last := s.lastAt(h, m, s.Now)
	// A day is up to 25 hours long.
	for at := s.lastAt(h, m, s.Begin); at < s.Now+horizon; at = s.lastAt(h, m, at+day+2*hour) {
		job := w.revise(at, template{"report", "v4.1.0", size{0.5, 7 * gi}, size{0, 8 * gi}, steady(0.6, 200*mi)})
		p, end := w.addPod(s.Nodes[2], at), at+duration
		p.burst(burst{from: at + minute, full: at + 10*minute, until: end - 3*minute, end: end, bytes: 6 * gi})
		job.deleted = end + hour
		p.stop(end, job.deleted)
		if at == last {
			s.report(p, Incident{Name: "nightly_job", At: at + 15*minute, From: at, To: end, Summary: "nightly-report needs 6 GiB each night."})
		}
	}
}

// crashLoopAge is the time since the first crash. With it, the container has just failed again when the demo starts.
const crashLoopAge = 93*minute + slot

// addCrashLoop adds a container that has begun to fail soon after each start.
func (s *Story) addCrashLoop() {
	const maxBackoff, runs = 5 * minute, 2 * slot
	p := s.deploy(state.KindDeployment, "shop", "mailer", []int{3},
		template{"mailer", "v1.3.7", size{0.05, 128 * mi}, size{0, 256 * mi}, steady(0.02, 85*mi)}).pods[0]
	p.workload.serve(handler{path: "/send", perSecond: 2, failing: 0.001, median: 0.1})
	c, first := p.containers[0], s.Now-crashLoopAge
	var times []int64
	for at, wait := first, int64(slot); at < s.Now+horizon; at, wait = at+wait+runs, min(2*wait, maxBackoff) {
		c.exit(at, "Error", 1)
		c.restart(at + wait)
		times = append(times, at)
	}
	s.warn(p.Ref, c.name, "BackOff", fmt.Sprintf("Back-off restarting failed container %s in pod %s_%s(%s)", c.name, p.Name, p.Namespace, p.UID), times[1:]...)
	s.report(p, Incident{Name: "crash_loop", At: first, From: first, Summary: "mailer exits with an error 30 s after each start. Its target is down."})
}

// addThrottling adds a container whose demand has outgrown its CPU limit.
func (s *Story) addThrottling() {
	p := s.deploy(state.KindDeployment, "media", "thumbnailer", []int{3},
		template{"thumbnailer", "v1.2.0", size{0.1, 128 * mi}, size{0.2, 256 * mi}, steady(0.03, 90*mi)}).pods[0]
	from := s.Now - 200*minute
	p.burst(burst{from: from, full: from + 5*minute, until: never, end: never, cores: 0.16, throttled: 0.76})
	s.report(p, Incident{Name: "throttled", At: from, From: from, Summary: "thumbnailer reaches its CPU limit of 200m in 80 % of the scheduler's periods."})
}

// addFailingRequests adds an application whose dependency has failed. Its pods stay ready, and it has had no rollout.
func (s *Story) addFailingRequests() {
	w := s.deploy(state.KindDeployment, "shop", "shipping", []int{1},
		template{"shipping", "v2.7.0", size{0.05, 96 * mi}, size{0, 192 * mi}, steady(0.03, 75*mi)})
	from := s.Now - 14*minute
	w.serve(
		handler{path: "/rates", perSecond: 8, failing: 0.001, median: 0.08, outage: from, failingInOutage: 0.9},
		handler{path: "/track", perSecond: 5, failing: 0.001, median: 0.03},
	)
	s.report(w.pods[0], Incident{Name: "failing_requests", At: from, From: from, Summary: "The endpoint /rates of shipping fails 90 % of its requests, without a rollout."})
}

// addPending adds a pod that fits on no node.
func (s *Story) addPending() {
	created := s.Now - 47*minute
	w := s.addWorkload(state.KindJob, "analytics", "train-model", created)
	w.revise(created, template{"trainer", "v0.3.0", size{64, 8 * gi}, size{64, 8 * gi}, load{}}).spec.QOS = "Guaranteed"
	p := w.addPod(nil, created)
	var times []int64
	for at := created; at < s.Now+horizon; at += 5 * minute {
		times = append(times, at)
	}
	s.warn(p.Ref, "", "FailedScheduling", "0/4 nodes are available: 4 Insufficient cpu.", times...)
	s.report(p, Incident{Name: "pending", At: created, From: created, Summary: "train-model requests 64 cores, and the nodes have 4."})
}
