package paging

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/harness/kubemodel"
)

const (
	// storyLength leaves most failures time to raise their slowest alert, and then to end.
	storyLength = 45 * time.Minute
	// prehistory is how long the cluster has run before Rollcall starts. Its nodes and containers then no longer count as new.
	prehistory = 20 * time.Minute
	// SampleLimit is the sampleLimit of each monitor.
	SampleLimit = 10
)

// An AggregatorState is whether an aggregator should run, or how it has ended.
type AggregatorState int

// The states of aggregators.
const (
	Running AggregatorState = iota
	Terminated
	Killed
)

// An event is something that may happen in a story. play adds the event's objects and steps to a scene.
type event struct {
	name string
	play func(*scene)
}

// A Story is a cluster in which several events happen independently. The caller keeps Rollcall in the state that its fields describe.
type Story struct {
	Record
	Cluster *kubemodel.Cluster
	// Monitored has the workloads that need a PodMonitor of the same name. It includes those that are created later.
	Monitored map[Subject]bool
	// Services has the workloads that need a Service of the same name.
	Services       []Subject
	SilentKubelets map[*kubemodel.Node]bool
	Aggregators    []AggregatorState

	random   *rand.Rand
	scenes   []*scene
	observer observer
	// sources has the workload that counts the requests of another, if that source falls silent.
	sources map[*kubemodel.Workload]*kubemodel.Workload
	// names counts the workloads that have been named.
	names int
}

// NewStory draws a story in which Rollcall starts at some time.
func NewStory(seed uint64, start time.Time) *Story {
	random := rand.New(rand.NewPCG(seed, 0))
	s := &Story{
		Record: Record{Receivers: drawReceivers(random)}, Cluster: kubemodel.New(start.Add(-prehistory)),
		Monitored: map[Subject]bool{}, SilentKubelets: map[*kubemodel.Node]bool{}, Aggregators: make([]AggregatorState, 1+random.IntN(2)), random: random,
		sources: map[*kubemodel.Workload]*kubemodel.Workload{},
	}
	s.observer = observer{
		Story: s, open: map[faultID]*Fault{}, workloads: map[*kubemodel.Workload]*workloadHistory{},
		nodes: map[*kubemodel.Node]*failureLog{}, unneeded: map[*FaultKind]time.Duration{},
	}
	s.Cluster.AddNode(kubemodel.NodeSpec{Name: "node-1"})
	s.draw(nodeEvents, 1+random.IntN(2))
	s.draw(ordinaryEvents, 6)
	s.draw(failures, 4)
	s.draw(failures, 2)
	s.draw(troubles, random.IntN(3))
	s.draw(controlPlaneEvents, random.IntN(2))
	s.draw(silentSources, 1)
	for s.Cluster.Now.Before(start) {
		s.Cluster.Step()
	}
	return s
}

// draw adds the scenes of different events of a table.
func (s *Story) draw(table []event, count int) {
	for _, i := range s.random.Perm(len(table))[:count] {
		added := &scene{Story: s, event: table[i].name}
		table[i].play(added)
		s.scenes = append(s.scenes, added)
	}
}

// IsOver reports whether the story has ended.
func (s *Story) IsOver() bool { return s.Length >= storyLength }

// Step lets one [kubemodel.Tick] pass.
func (s *Story) Step() {
	s.Length += kubemodel.Tick
	for _, sc := range s.scenes {
		sc.advance()
	}
	s.Cluster.Step()
	s.observer.observe()
}

// Metrics returns the metrics of the pod with an IP address, and whether it serves any.
func (s *Story) Metrics(ip string) (string, bool) {
	for _, w := range s.Cluster.Workloads {
		if i := slices.IndexFunc(w.Pods, func(p *kubemodel.Pod) bool { return p.IP.String() == ip }); i >= 0 {
			return w.Pods[i].Metrics()
		}
	}
	return "", false
}
