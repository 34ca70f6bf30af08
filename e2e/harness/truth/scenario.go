package truth

import (
	"fmt"
	"math"
	"math/rand/v2"
)

// Forever is the end of a [Span] that does not end.
const Forever = math.MaxInt32

// A Span is the time from From until before To, in Unix seconds.
type Span struct{ From, To int64 }

// Contains reports whether the span contains the second t.
func (s Span) Contains(t int64) bool { return s.From <= t && t < s.To }

// A Scenario is the past and the future of a cluster.
type Scenario struct {
	Nodes []*Node
	Pods  []*Pod
}

// A Node is a machine with a kubelet.
type Node struct {
	Name string
	Load
	Boot int64 // Unix seconds
	// Interval is the time between two measurements, in seconds.
	Interval int64
	// Outages are the times at which the kubelet fails. Its pods continue to run.
	Outages []Span
}

// A Pod exists on one node during its span.
type Pod struct {
	Namespace, Name, UID, Node string
	Span
	// Interval is the time between two measurements of the pod and its containers, in seconds.
	Interval   int64
	Containers []Container
}

// A Container has one run, and one more for each restart.
type Container struct {
	Name string
	Load
	Runs []Span
}

// A Load is the usage of a node or a container.
type Load struct {
	CPU    uint64 // nanocores
	Memory uint64 // bytes
	// Varies multiplies CPU by 1, 2 or 3, depending on the minute, and changes Memory every second.
	Varies bool
}

// memory returns the working set at the second t.
func (l Load) memory(t int64) uint64 {
	if !l.Varies {
		return l.Memory
	}
	return l.Memory + uint64(t*7919%1000)<<12
}

// used returns the CPU time that is used during s, in nanoseconds.
func (l Load) used(s Span) (total uint64) {
	for t := s.From; t < s.To; {
		end, factor := min(s.To, (t/60+1)*60), uint64(1)
		if l.Varies {
			factor += (uint64(t/60) + l.Memory>>12) % 3
		}
		total, t = total+uint64(end-t)*factor*l.CPU, end
	}
	return total
}

// The namespaces of a random scenario. Every node always has a pod of shop and of batch. The pods
// of jobs run only on the first two nodes, and at times there are none.
const shop, batch, jobs = "shop", "batch", "jobs"

// Random returns a cluster of at least three nodes, called node-1 and so on, with rollouts,
// restarts, moved pods and short Jobs during s. The kubelet of the last node fails once. s must
// be at least 15 minutes long.
func Random(r *rand.Rand, nodes int, s Span) *Scenario {
	g := generator{r: r, span: s}
	for i := range nodes {
		n := &Node{Name: fmt.Sprint("node-", i+1), Boot: s.From - 3600, Interval: g.between(10, 20), Load: g.load()}
		g.Nodes = append(g.Nodes, n)
		for _, namespace := range []string{shop, batch} {
			g.add(namespace, fmt.Sprint("daemon-", i), n, Span{s.From, Forever}, "app")
		}
	}
	failure := g.between(s.From+120, s.To-480)
	g.Nodes[nodes-1].Outages = []Span{{failure, failure + g.between(180, 360)}}

	g.rollouts()
	g.moves()
	for i, t := 0, s.From; t < s.To; i++ {
		t += g.between(5, 90)
		g.add(batch, fmt.Sprint("report-", i), g.node(nodes), Span{t, t + g.between(5, 100)}, "job")
		g.add(jobs, fmt.Sprint("backup-", i), g.node(2), Span{t, t + g.between(20, 70)}, "job")
	}
	g.restart(&g.add(shop, "cart", g.node(nodes), Span{s.From, Forever}, "app", "proxy").Containers[0])
	g.restart(&g.add(shop, "crash", g.node(nodes), Span{s.From, Forever}, "app").Containers[0])
	return &g.Scenario
}

// Life returns a cluster of one node that boots at the start of s. It has a pod of shop throughout,
// and one pod of batch or jobs after the other. The names of the pods contain the node's name and
// its boot time, so the lives of many nodes can form one cluster.
func Life(r *rand.Rand, node string, s Span) *Scenario {
	g := generator{r: r, span: s}
	n := &Node{Name: node, Boot: s.From - 60, Interval: g.between(10, 20), Load: g.load()}
	g.Nodes = []*Node{n}
	g.add(shop, fmt.Sprintf("web-%s-%d", node, s.From), n, Span{s.From, Forever}, "app")
	for t := s.From; t < s.To; {
		end := t + g.between(60, 400)
		g.add(pick(r, batch, batch, jobs), fmt.Sprintf("job-%s-%d", node, t), n, Span{t, end}, "job")
		t = end + g.between(1, 30)
	}
	for _, p := range g.Pods {
		p.UID = "uid-" + p.Name
	}
	return &g.Scenario
}

// A generator builds a random scenario.
type generator struct {
	Scenario
	r    *rand.Rand
	span Span
}

func (g *generator) between(from, to int64) int64 { return from + g.r.Int64N(to-from+1) }

// node returns one of the first n nodes.
func (g *generator) node(n int) *Node { return g.Nodes[g.r.IntN(n)] }

func (g *generator) load() Load {
	return Load{CPU: uint64(g.between(10, 300)) * 1e6, Memory: uint64(g.between(1<<12, 1<<20)) << 12, Varies: true}
}

func (g *generator) add(namespace, name string, n *Node, s Span, containers ...string) *Pod {
	p := &Pod{Namespace: namespace, Name: name, UID: fmt.Sprint("uid-", len(g.Pods)), Node: n.Name, Span: s, Interval: g.between(10, 20)}
	for _, c := range containers {
		p.Containers = append(p.Containers, Container{Name: c, Load: g.load(), Runs: []Span{s}})
	}
	g.Pods = append(g.Pods, p)
	return p
}

// rollouts adds a Deployment of three pods. Each pod ends shortly after its successor has started.
func (g *generator) rollouts() {
	for revision, t := 0, g.span.From; t < g.span.To; revision++ {
		next := t + g.between(120, 420)
		for replica := range int64(3) {
			s := Span{t + 20*replica, next + 20*replica + g.between(1, 30)}
			g.add(shop, fmt.Sprintf("web-%d-%d", revision, replica), g.node(len(g.Nodes)), s, "app", "proxy")
		}
		t = next
	}
}

// moves adds a pod of a StatefulSet, which returns under its name on any node.
func (g *generator) moves() {
	for t := g.span.From; t < g.span.To; {
		end := t + g.between(90, 300)
		g.add(shop, "db-0", g.node(len(g.Nodes)), Span{t, end}, "db")
		t = end + g.between(1, 20)
	}
}

// restart lets a container end every few minutes, and start again after a back-off.
func (g *generator) restart(c *Container) {
	c.Runs = nil
	for t := g.span.From; t < g.span.To; {
		end := t + g.between(60, 300)
		c.Runs = append(c.Runs, Span{t, end})
		t = end + g.between(0, 30)
	}
}
