package simulated

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	core "k8s.io/api/core/v1"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

const (
	// namespaceSeries is the agents' limit of series for a namespace.
	namespaceSeries = 100
	// agentless is a node that cannot run the agent.
	agentless = "windows"
	// pollEvery is the time between two queries.
	pollEvery = 2 * time.Second
	// A dashboard follows one in dashboardOdds queries.
	dashboardOdds = 4
)

// While nodes, agents, aggregators and pods come and go, a result of scraped series is incomplete if, and only if, it lacks
// a scrape that could have changed it.
func TestScrapedResultsAreTrueAndAvailable(t *testing.T) {
	withFirstSeeds(t, testScrapedResultsAreTrueAndAvailable)
}

func TestScrapedResultsAreTrueAndAvailable_Slow(t *testing.T) {
	withMoreSeeds(t, testScrapedResultsAreTrueAndAvailable)
}

func testScrapedResultsAreTrueAndAvailable(t *testing.T, seed uint64) {
	s := &turnover{
		daemon:   &scrapedJob{namespace: "system", name: "daemon", interval: 30 * time.Second, gauge: "load", counter: "requests_total"},
		web:      &scrapedJob{namespace: "shop", name: "web", interval: 30 * time.Second, gauge: "queue", counter: "requests_total"},
		database: &scrapedJob{namespace: "bank", name: "db", interval: 15 * time.Second, gauge: "connections", counter: "commits_total"},
		exporter: &scrapedJob{namespace: trustedNamespace, name: "gpu", interval: 30 * time.Second, gauge: "gpu_used", counter: "gpu_seconds_total", reportsOn: "shop"},
	}
	withChurn(t, 0, seed, func(*churn) {
		s.begin()
		// Each seed has every event, in its own order.
		events := []func(){
			func() { s.addNode(true) }, func() { s.addNode(false) }, func() { s.addNode(true) },
			s.scaleDown, s.loseNode, s.destroyNode,
			func() { s.updateAgents(true) }, func() { s.updateAgents(false) },
			s.stopAgent, s.crashAgent, s.updateAggregators, s.useAgentlessNode, s.exceedLimit,
			s.editMonitor, s.stallWatch, s.stopAggregators,
		}
		for _, i := range s.random.Perm(len(events)) {
			events[i]()
			s.poll(repairWithin + s.between(0, resolution))
		}
		s.conclude()
		s.requireSharedRequests()
		t.Logf("routing has ruled out nodes for %d queries", s.ruledOut)
		if s.large != nil && s.ruledOut == 0 {
			t.Error("the test has not reached the routing of large clusters")
		}
	}, s.prepare, func(c *churn) { c.actLargeFor(seed) })
}

// The pods have different offsets in their interval, so the agent scrapes some of them at once, and others not before it stops.
func TestPodsThatBeginJustBeforeAnOutage(t *testing.T) {
	t.Parallel()
	web := &scrapedJob{namespace: "shop", name: "web", interval: 30 * time.Second, gauge: "queue", counter: "requests_total"}
	s := &turnover{daemon: web, web: web, database: web, exporter: web}
	withChurn(t, 0, 1, func(*churn) {
		node := s.schedulable[0]
		for range 24 {
			s.startPod(web, node)
		}
		s.wait(24 * time.Second)
		s.nodes[node].terminate()
		s.wait(32 * time.Second)
		s.restartAgent(node, true)
		restarted := s.now().Truncate(time.Second)
		s.wait(time.Minute)
		for _, target := range s.targets {
			for _, after := range []time.Duration{-5 * time.Second, 3 * time.Second, 8 * time.Second} {
				at := restarted + after
				s.judge(s.all[0], &scrapeQuery{metric: web.gauge, label: "pod", value: target.pod, from: at, to: at, step: time.Second})
			}
		}
		s.conclude()
	}, s.prepare)
}

// A turnover is a fleet whose nodes and applications change while a judge queries it.
type turnover struct {
	scrapeJudge
	// daemon runs on every node with an agent, and web has three replicas. The others have one.
	daemon, web, database, exporter *scrapedJob
	// schedulable has the nodes that get new pods.
	schedulable []string
	// outdated has the pods that the current rollout has yet to replace.
	outdated []*trueTarget
	// ruledOut counts the queries for which routing has omitted a node because of the metrics of its jobs.
	ruledOut int
	// stalled is an aggregator whose watches stall, or nil. It cannot know that yet, and so gets no queries.
	stalled *aggregator
}

func (s *turnover) jobs() []*scrapedJob {
	return []*scrapedJob{s.daemon, s.web, s.database, s.exporter}
}

// prepare adds the monitors and the first nodes.
func (s *turnover) prepare(c *churn) {
	s.churn = c
	s.enableScraping()
	s.scraping.maxNamespaceSeries = namespaceSeries
	for _, j := range s.jobs() {
		s.applyMonitor(j)
	}
	for range 5 {
		s.newNode().start()
	}
	s.join(agentless)
	s.expected.set(agentless, false)
	s.setReady(agentless, core.ConditionTrue)
}

func (s *turnover) applyMonitor(j *scrapedJob) {
	const endpoint = `{"port": "http", "interval": "%v", "honorLabels": %t, "relabelings": [{"targetLabel": "edits", "replacement": "%d"}]}`
	s.monitor(j.namespace, j.name, `{"selector": {}, "podMetricsEndpoints": [`+fmt.Sprintf(endpoint, j.interval, j.reportsOn != "", j.edits)+`]}`)
}

// begin starts the applications, and waits for their first scrapes.
func (s *turnover) begin() {
	for _, node := range s.schedulable {
		s.startPod(s.daemon, node)
	}
	for _, j := range []*scrapedJob{s.web, s.web, s.web, s.database, s.exporter} {
		s.startPod(j, pickOne(s, s.schedulable...))
	}
	s.wait(time.Minute)
}

func pickOne[T any](s *turnover, all ...T) T { return all[s.random.IntN(len(all))] }

// between returns a random duration of whole seconds.
func (s *turnover) between(shortest, longest time.Duration) time.Duration {
	return (shortest + time.Duration(s.random.Int64N(int64(longest-shortest)))).Truncate(time.Second)
}

// poll lets time pass. Meanwhile, the judge queries the aggregators that are ready, and applications roll out.
func (s *turnover) poll(d time.Duration) {
	for end := s.now() + d; s.now() < end; {
		s.wait(min(pollEvery, max(end-s.now(), time.Second)))
		a := pickOne(s, s.all...)
		if a != s.stalled && a.isReady() {
			s.judgeAndCount(a, s.randomQuery())
			if s.random.IntN(dashboardOdds) == 0 {
				s.judgeTogether(a, s.randomDashboard())
			}
		}
		s.continueRollout()
	}
}

// judgeAndCount judges a query, and notes whether it has omitted a node that was being scraped. Without a matcher, only the
// metric can rule out such a node.
func (s *turnover) judgeAndCount(a *aggregator, q *scrapeQuery) {
	mayBeCached := q.from < q.to
	if s.large == nil || q.label != "" || mayBeCached {
		s.judge(a, q)
		return
	}
	s.large.queried.Clear()
	s.judge(a, q)
	isOmitted := func(t *trueTarget) bool {
		scrapes := t.served()
		isScraped := len(scrapes) > 0 && scrapes[0].at < q.to && s.network.isListening(t.node)
		_, isQueried := s.large.queried.Load(t.node)
		return isScraped && !isQueried
	}
	if len(s.podsWhere(isOmitted)) > 0 {
		s.ruledOut++
	}
}

func (s *turnover) randomQuery() *scrapeQuery {
	j := pickOne(s, s.jobs()...)
	q := &scrapeQuery{byPod: pickOne(s, true, false), pulled: pickOne(s, true, false), step: pickOne(s, 15*time.Second, time.Minute, 37*time.Second)}
	q.metric = pickOne(s, j.gauge, j.gauge, j.counter, "up")
	switch q.metric {
	case j.counter:
		q.function = "rate"
	case j.gauge:
		q.function = pickOne(s, "", "count_over_time")
	}
	if q.function != "" {
		q.window = pickOne(s, time.Minute, 2*time.Minute, 5*time.Minute)
	}

	if s.random.IntN(8) == 0 { // The result is often empty.
		j = pickOne(s, s.jobs()...)
	}
	switch s.random.IntN(4) {
	case 0:
		q.label, q.value = "job", j.label()
	case 1:
		q.label, q.value = "namespace", pickOne(s, j.namespace, cmp.Or(j.reportsOn, j.namespace))
	default:
		if q.metric == "up" { // Kubelets have that metric too.
			q.label, q.value = "container", "app"
		}
	}

	now := s.now().Truncate(time.Second)
	q.to = now - pickOne(s, 0, 0, s.between(0, 2*time.Minute), s.between(0, now))
	q.from = q.to
	if s.random.IntN(3) == 0 {
		q.to = q.to.Truncate(q.step) // Aligned ranges are served from the result cache.
		q.from = max(0, q.to-s.between(time.Minute, 10*time.Minute).Truncate(q.step))
	}
	return q
}

func (s *turnover) randomDashboard() (panels []*scrapeQuery) {
	for range dashboardPanels {
		panels = append(panels, s.randomQuery())
	}
	return panels
}

// podsWhere returns the targets that have not been deleted and that meet a condition.
func (s *turnover) podsWhere(condition func(*trueTarget) bool) []*trueTarget {
	return slices.DeleteFunc(slices.Clone(s.targets), func(t *trueTarget) bool { return t.deleted != notYet || !condition(t) })
}

func (s *turnover) podsOn(node string) []*trueTarget {
	return s.podsWhere(func(t *trueTarget) bool { return t.node == node })
}

func (s *turnover) startPod(j *scrapedJob, node string) *trueTarget {
	pod := fmt.Sprintf("%s-%03d", j.name, len(s.targets))
	return s.addTarget(j, pod, node, s.deploy(node, j.namespace, pod))
}

// addTarget adds a target that serves the requests of an application from now on.
func (s *turnover) addTarget(j *scrapedJob, pod, node string, app *application) *trueTarget {
	t := &trueTarget{scrapedJob: j, app: app, pod: pod, node: node, born: s.now(), edits: j.edits}
	t.deleted = notYet
	t.died = notYet
	t.reported = notYet
	t.app.serves(t.serve)
	s.targets = append(s.targets, t)
	return t
}

// deletePod deletes a pod. It serves until its agent can have noticed that, so none of its scrapes fails.
func (s *turnover) deletePod(t *trueTarget) {
	if t.deleted != notYet {
		return
	}
	t.deleted = s.now()
	for _, other := range s.podsWhere(func(other *trueTarget) bool { return other.scrapedJob == t.scrapedJob }) {
		t.replacedBy = max(t.replacedBy, other.born+watchDelay+firstScrapeWithin*t.interval+rounding)
	}
	t.app.end()
	s.forget(t.app.pod)
	time.AfterFunc(watchDelay, func() { _ = t.app.server.Close() })
}

// replacePod replaces a pod by one on a random node.
func (s *turnover) replacePod(t *trueTarget) {
	if t.deleted == notYet {
		s.startPod(t.scrapedJob, pickOne(s, s.schedulable...))
		s.deletePod(t)
	}
}

// continueRollout replaces a pod about every 10 s during a rollout, and begins one about every 90 s.
func (s *turnover) continueRollout() {
	switch {
	case len(s.outdated) == 0 && s.random.IntN(45) == 0:
		j := pickOne(s, s.web, s.web, s.database, s.exporter)
		s.log("roll out " + j.name)
		s.outdated = s.podsWhere(func(t *trueTarget) bool { return t.scrapedJob == j && t.node != agentless })
	case len(s.outdated) > 0 && s.random.IntN(5) == 0:
		s.replacePod(s.outdated[0])
		s.outdated = s.outdated[1:]
	}
}

// evict replaces the pods of a node, except for that of the DaemonSet.
func (s *turnover) evict(node string) {
	for _, t := range s.podsOn(node) {
		if t.scrapedJob != s.daemon {
			s.replacePod(t)
		}
	}
}

// newNode adds a node whose agent has not started.
func (s *turnover) newNode() *node {
	s.named++
	name := fmt.Sprint("node-", s.named)
	s.schedulable = append(s.schedulable, name)
	return s.joinListed(name)
}

// someNode returns a node with an agent. Those with more pods are more likely.
func (s *turnover) someNode() string {
	return pickOne(s, s.podsWhere(func(t *trueTarget) bool { return t.node != agentless })...).node
}

// retireNode returns a node that gets no more pods.
func (s *turnover) retireNode() string {
	node := s.someNode()
	s.schedulable = slices.DeleteFunc(s.schedulable, func(name string) bool { return name == node })
	return node
}

// addNode lets a node join. Its first pods start before its agent, or after it.
func (s *turnover) addNode(podsFirst bool) {
	n := s.newNode()
	s.log(fmt.Sprint("join, with pods before the agent: ", podsFirst), n.name)
	startPods := func() {
		s.startPod(s.daemon, n.name)
		moved := pickOne(s, s.podsWhere(func(t *trueTarget) bool { return t.scrapedJob == s.web })...)
		s.startPod(s.web, n.name)
		s.deletePod(moved)
	}
	s.poll(s.between(0, 20*time.Second))
	if podsFirst {
		startPods()
		s.poll(s.between(0, 90*time.Second))
	}
	s.log("start the agent", n.name)
	n.start()
	if !podsFirst {
		s.poll(s.between(0, 20*time.Second))
		startPods()
	}
}

// scaleDown drains a node, shuts it down and deletes it.
func (s *turnover) scaleDown() {
	node := s.retireNode()
	s.cordon(node)
	s.evict(node)
	s.poll(s.between(5*time.Second, 40*time.Second))
	s.terminateAgent(node)
	s.noteDeath(node)
	s.poll(s.between(0, 40*time.Second))
	s.deleteNode(node)
}

// loseNode powers a node off. Kubernetes reports it, evicts its pods, and deletes it.
func (s *turnover) loseNode() {
	node := s.retireNode()
	s.noteCrash(node)
	s.noteDeath(node)
	s.powerOff(node)
	s.poll(reportAfter)
	s.log("not ready", node)
	s.setReady(node, core.ConditionUnknown)
	s.noteReport(node)
	s.poll(s.between(30*time.Second, 90*time.Second))
	s.evict(node)
	s.poll(s.between(0, time.Minute))
	s.deleteNode(node)
}

// destroyNode powers a node off, and deletes it at once.
func (s *turnover) destroyNode() {
	node := s.retireNode()
	s.noteCrash(node)
	s.noteDeath(node)
	s.powerOff(node)
	s.deleteNode(node)
}

func (s *turnover) deleteNode(node string) {
	s.noteReport(node)
	s.evict(node)
	for _, t := range s.podsOn(node) {
		s.deletePod(t)
	}
	s.remove(node)
}

func (s *turnover) noteCrash(node string) {
	for _, t := range s.targets {
		if t.node == node {
			t.noteCrash(s.now())
		}
	}
}

func (s *turnover) noteDeath(node string) {
	for _, t := range s.targets {
		if t.node == node {
			t.died = s.now()
		}
	}
}

func (s *turnover) noteReport(node string) {
	for _, t := range s.targets {
		if t.node == node {
			t.reported = min(t.reported, s.now())
		}
	}
}

// terminateAgent is like [churn.terminate], and polls until the agent has exited.
func (s *turnover) terminateAgent(node string) {
	s.log("terminate", node)
	exited := make(chan bool, 1)
	go func() {
		s.nodes[node].terminate()
		exited <- true
	}()
	for synctest.Wait(); len(exited) == 0; {
		s.poll(time.Second)
	}
	<-exited
}

// restartAgent starts a new pod of the agent.
func (s *turnover) restartAgent(node string, keepDisk bool) {
	s.log(fmt.Sprint("start the agent, with its disk: ", keepDisk), node)
	n := s.nodes[node]
	n.at = s.newAddress()
	n.restart(keepDisk)
}

// updateAgents replaces all agents in turn. On a real cluster, each pauses for 6 to 13 s.
func (s *turnover) updateAgents(keepDisks bool) {
	for _, node := range s.schedulable {
		s.terminateAgent(node)
		s.poll(s.between(4*time.Second, 13*time.Second))
		s.restartAgent(node, keepDisks)
		s.poll(s.between(5*time.Second, 15*time.Second))
	}
}

// stopAgent stops an agent for longer, while its node is ready.
func (s *turnover) stopAgent() {
	node := s.someNode()
	s.terminateAgent(node)
	s.poll(s.between(30*time.Second, 150*time.Second))
	s.restartAgent(node, pickOne(s, true, false))
}

// crashAgent kills an agent, which restarts after a back-off.
func (s *turnover) crashAgent() {
	n := s.nodes[s.someNode()]
	s.log("crash", n.name)
	s.noteCrash(n.name)
	address := n.at.Addr()
	n.kill()
	time.AfterFunc(noticeAfter, func() { s.network.depart(n.name, address, roster.Dead) })
	s.poll(s.between(time.Second, 80*time.Second))
	s.restartAgent(n.name, true)
}

func (s *turnover) updateAggregators() {
	for _, a := range s.all {
		s.log("restart " + a.name)
		a.restart()
		s.poll(s.between(15*time.Second, 40*time.Second))
	}
}

// stopAggregators stops all aggregators just after they have confirmed the lists, and too briefly for agents to notice. A pod
// starts meanwhile.
func (s *turnover) stopAggregators() {
	const confirmedAt = 25 * time.Second
	s.poll(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute + confirmedAt)))
	s.withoutAggregators(func() {
		s.wait(s.between(time.Second, 10*time.Second))
		s.startPod(s.web, pickOne(s, s.schedulable...)).unwatched = true
		s.wait(s.between(25*time.Second, 50*time.Second))
	})
}

// stallWatch stalls the watches of one aggregator, while a pod comes and goes.
func (s *turnover) stallWatch() {
	s.stalled = pickOne(s, s.all...)
	s.log("stall the watches of " + s.stalled.name)
	resume := s.stall(s.stalled)
	brief := s.startPod(s.database, pickOne(s, s.schedulable...))
	s.poll(s.between(20*time.Second, 80*time.Second))
	s.deletePod(brief)
	s.poll(s.between(0, 10*time.Second))
	resume()
	s.wait(watchDelay)
	s.stalled = nil
}

// editMonitor changes a label of a job's targets.
func (s *turnover) editMonitor() {
	j := pickOne(s, s.jobs()...)
	s.log("edit the monitor of " + j.name)
	j.edits++
	s.applyMonitor(j)
	s.wait(time.Second) // The agents then have the new targets.
	for _, t := range s.podsWhere(func(t *trueTarget) bool { return t.scrapedJob == j }) {
		t.deleted = s.now()
		t.heir = s.addTarget(j, t.pod, t.node, t.app)
		t.heir.age = t.age + s.now() - t.born
	}
}

// useAgentlessNode runs a replica on the node without an agent for a while.
func (s *turnover) useAgentlessNode() {
	t := s.startPod(s.web, agentless)
	s.log("start "+t.pod, agentless)
	s.poll(s.between(time.Minute, 2*time.Minute))
	s.deletePod(t)
}

// exceedLimit lets a target have too many series for a while.
func (s *turnover) exceedLimit() {
	j := pickOne(s, s.web, s.database)
	t := pickOne(s, s.podsWhere(func(t *trueTarget) bool { return t.scrapedJob == j })...)
	s.log("enlarge "+t.pod, t.node)
	t.setOversized(true)
	s.poll(s.between(30*time.Second, 90*time.Second))
	t.setOversized(false)
}
