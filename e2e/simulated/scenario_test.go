package simulated

import (
	"bytes"
	"fmt"
	"iter"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/aggregator/kubectl-rollcall/kubectl"
	"github.com/rollcall-metrics/rollcall/e2e/harness/truth"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

// The capacity of every node.
const nodeCores, nodeMemory = 8, 32 << 30

// objects implements [hardware.Source] for an aggregator.
type objects struct{ fleet *fleet }

func (o objects) Nodes() iter.Seq[*hardware.Node] {
	var all []*hardware.Node
	for _, name := range o.fleet.expected.Nodes() {
		start, cores := o.fleet.epoch, int64(nodeCores)
		if n, ok := o.fleet.machines.Load(name); ok {
			start, cores = n.(*node).created, n.(*node).cores
		}
		all = append(all, &hardware.Node{
			Name: name, Start: start,
			Capacity: []hardware.Amount{{Resource: "cpu", Value: float64(cores)}, {Resource: "memory", Value: nodeMemory}},
		})
	}
	return slices.Values(all)
}

// A replay is a fleet whose kubelets and API server follow a scenario.
type replay struct {
	*fleet
	scenario *truth.Scenario
	history  *truth.History
	next     int64 // the first second whose events have not happened, in Unix seconds
}

// play adds the nodes of a scenario to an empty fleet, and starts it.
func (f *fleet) play(s *truth.Scenario, prepare ...func(*node, *truth.Scenario)) *replay {
	r := &replay{fleet: f, scenario: s, history: &truth.History{}, next: f.epoch}
	for _, n := range s.Nodes {
		f.join(n.Name).asks = &truth.Kubelet{Scenario: s, Node: n, History: r.history, Now: time.Now}
		for _, do := range prepare {
			do(f.nodes[n.Name], s)
		}
	}
	f.begin()
	return r
}

// advance creates and deletes the scenario's pods until so many seconds after the beginning.
func (r *replay) advance(second int64) {
	for ; r.next <= r.epoch+second; r.next++ {
		for _, p := range r.scenario.Pods {
			switch r.next {
			case p.From:
				var containers []string
				for _, c := range p.Containers {
					containers = append(containers, c.Name)
				}
				r.until(r.next - r.epoch)
				r.tell(r.nodes[p.Node], p.Namespace+"/"+p.Name+"/"+p.UID, containers...)
			case p.To:
				r.until(r.next - r.epoch)
				r.forget(p.Namespace + "/" + p.Name)
			}
		}
	}
	r.until(second)
}

// lose ends the agent of a node, and lets gossip report it.
func (r *replay) lose(node string) {
	r.nodes[node].kill()
	for _, a := range r.all {
		a.hear(node, roster.Dead)
	}
}

// judge returns a judge of the first aggregator.
func (r *replay) judge(random *rand.Rand) *truth.Judge {
	return &truth.Judge{
		History: r.history, Client: &http.Client{Transport: r.all[0]}, URL: "http://aggregator", Rand: random, Begin: r.epoch, Now: time.Now,
	}
}

// RoundTrip implements [http.RoundTripper] without a network.
func (a *aggregator) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	a.ServeHTTP(w, httptest.NewRequestWithContext(r.Context(), r.Method, r.URL.String(), r.Body))
	return w.Result(), nil
}

// plugin runs kubectl rollcall against the aggregator, and returns its standard output. The plugin
// needs a socket, which stops the simulated clock while it is open.
func (a *aggregator) plugin(args ...string) ([]byte, error) {
	server := httptest.NewServer(a)
	defer server.Close()
	var stdout, stderr bytes.Buffer
	argv := append([]string{"kubectl-rollcall", "--server", server.URL}, args...)
	if code := kubectl.Main(a.fleet.t.Context(), "test", argv, &stdout, &stderr); code != 0 {
		return nil, fmt.Errorf("exit code %d: %s", code, &stderr)
	}
	return stdout.Bytes(), nil
}
