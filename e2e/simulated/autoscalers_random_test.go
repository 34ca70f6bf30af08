package simulated

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

// scalingTolerance is the controller's default.
const scalingTolerance = 0.1

// proposal returns the replicas that the controller proposes for a metric with a target for each replica.
func proposal(value, target float64, replicas int) int {
	if math.Abs(value/(target*float64(replicas))-1) <= scalingTolerance {
		return replicas
	}
	return int(math.Ceil(value / target))
}

// A broker is a pod of a StatefulSet. Its share of the queue stays while it is down. It handles 50 requests a second while it runs.
type broker struct {
	app        *application
	name, node string
	messages   int
	// state is how it responds.
	state atomic.Int32
}

const (
	responds = iota
	failsScrapes
	reportsNaN
)

func (b *broker) start(c *churn) {
	b.app = c.deployWorker(b.node, "jobs", b.name)
	b.app.serves(func(age time.Duration) string {
		const text = "# TYPE messages gauge\nmessages{queue=\"orders\"} %v\nhandled_total %v\n"
		switch b.state.Load() {
		case failsScrapes:
			return "<html>"
		case reportsNaN:
			return fmt.Sprintf(text, math.NaN(), 50*age.Seconds())
		}
		return fmt.Sprintf(text, b.messages, 50*age.Seconds())
	})
	c.edit(b.app.pod, func(p *core.Pod) { p.OwnerReferences = ownedBy(b.name, "StatefulSet", "broker").OwnerReferences })
}

// A scalingStory has brokers whose sums autoscalers read, while things fail. A platform shares an empty queue of the same name.
type scalingStory struct {
	*churn
	random  *rand.Rand
	brokers []*broker
	// replicas is the number that both autoscalers have.
	replicas int
	served   int
	// running has the number of running brokers at each poll.
	running []int
	// window covers the window of the rate, and the scrape before it.
	window time.Duration
}

const (
	messagesPerReplica, requestsPerReplica = 100, 25
	pollInterval                           = 5 * time.Second
)

// poll checks for some time that no value leads to fewer replicas than both the current and the right number.
func (s *scalingStory) poll(d time.Duration, running int) {
	messages := 0
	for _, b := range s.brokers {
		messages += b.messages
	}
	for range d / pollInterval {
		s.wait(pollInterval)
		s.running = append(s.running, running)
		s.check("jobs/messages queue=orders", float64(messages), messagesPerReplica)
		s.check("jobs/handled", s.trueRate(), requestsPerReplica)
	}
}

// trueRate returns the lower of the current rate of requests and its mean over the window.
func (s *scalingStory) trueRate() float64 {
	recent := s.running[max(0, len(s.running)-int(s.window/pollInterval)):]
	sum := 0
	for _, running := range recent {
		sum += running
	}
	return 50 * min(float64(sum)/float64(len(recent)), float64(recent[len(recent)-1]))
}

func (s *scalingStory) check(request string, truth, target float64) {
	text := s.customMetric(request)
	if strings.HasPrefix(text, "error: ") {
		return
	}
	s.served++
	quantity := resource.MustParse(text)
	value := quantity.AsApproximateFloat64()
	least := min(s.replicas, proposal(truth*(1-scalingTolerance), target, s.replicas))
	if got := proposal(value, target, s.replicas); got < least {
		s.t.Errorf("at %d s, %s is %v instead of %v, which takes %d replicas to %d", s.second(), request, value, truth, s.replicas, got)
	}
}

// fail runs one random failure, and its end.
func (s *scalingStory) fail() {
	b := s.brokers[s.random.IntN(len(s.brokers))]
	all := len(s.brokers)
	lasting := time.Duration(20+s.random.IntN(160)) * time.Second
	switch s.random.IntN(6) {
	case 0, 1:
		state := int32(failsScrapes + s.random.IntN(2))
		s.log(fmt.Sprint(b.name, " has the state ", state))
		b.state.Store(state)
		s.poll(lasting, all)
		b.state.Store(responds)
	case 2:
		s.log(b.name + " is deleted")
		s.undeploy(b.app)
		s.poll(lasting, all-1)
		b.start(s.churn)
	case 3:
		s.log("all brokers are deleted")
		for _, b := range s.brokers {
			s.undeploy(b.app)
		}
		s.poll(lasting, 0)
		for _, b := range s.brokers {
			b.start(s.churn)
		}
	case 4:
		s.log("the agent is down", b.node)
		s.nodes[b.node].kill()
		s.poll(lasting, all)
		s.nodes[b.node].start()
	default:
		s.restartAggregators()
	}
	s.poll(time.Duration(30+s.random.IntN(150))*time.Second, all)
}

func TestAutoscalersNeverScaleDownWrongly(t *testing.T) { withFirstSeeds(t, testScalingStory) }

func TestAutoscalersNeverScaleDownWrongly_Slow(t *testing.T) { withMoreSeeds(t, testScalingStory) }

func testScalingStory(t *testing.T, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	interval := []time.Duration{30, 90, 60, 15}[seed%4] * time.Second
	withScraping(t, func(c *churn) {
		s := &scalingStory{churn: c, random: random, replicas: 2 + random.IntN(8)}
		s.window = max(2*time.Minute, 2*interval+10*time.Second) + interval
		c.log(fmt.Sprint("the interval is ", interval, ", and the autoscalers have ", s.replicas, " replicas"))
		set := &apps.StatefulSet{ObjectMeta: c.oldInShop("broker"), Spec: apps.StatefulSetSpec{Replicas: new(int32(3))}}
		set.Namespace = "jobs"
		c.create(set)
		for i := range 3 {
			b := &broker{name: fmt.Sprint("broker-", i), node: fmt.Sprint("node-", 1+i), messages: 100 + random.IntN(500)}
			b.start(c)
			s.brokers = append(s.brokers, b)
		}
		c.deployWorker("node-3", "platform", "broker-0").serves(fixed("# TYPE messages gauge\nmessages{queue=\"orders\"} 0\n"))
		const external = `{external: {metric: {name: %s}, target: {type: AverageValue, averageValue: %d}}}`
		c.autoscaleIn("jobs", "queue", int32(s.replicas), fmt.Sprintf(external, "messages, selector: {matchLabels: {queue: orders}}", messagesPerReplica))
		c.autoscaleIn("jobs", "requests", int32(s.replicas), fmt.Sprintf(external, "handled", requestsPerReplica))
		c.advance(400)

		s.poll(time.Minute, len(s.brokers))
		if s.served != 2*12 {
			t.Errorf("only %d of 24 polls of healthy brokers get a value", s.served)
		}
		for range 5 {
			s.fail()
		}
		c.wait(4 * time.Minute)
		c.wantCustom("jobs/handled", "150")
		c.wantCustom("jobs/messages queue=orders", `\d+k?`)
	}, func(c *churn) {
		c.flags = append(c.flags, `--scrape-share=messages{namespace="platform"}`)
		c.monitor("platform", "all", `{"selector": {}, "podMetricsEndpoints": [{"port": "http"}]}`)
		c.monitor("jobs", "all", fmt.Sprintf(`{"selector": {}, "podMetricsEndpoints": [{"port": "http", "interval": %q}]}`, interval))
	})
}
