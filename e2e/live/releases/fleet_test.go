package releases

import (
	"crypto/rand"
	"fmt"
	mathrand "math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/harness/child"
	"github.com/rollcall-metrics/rollcall/e2e/harness/truth"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity/identitytest"
)

// A fleet is an aggregator and three agents, each a process with its own loopback address.
type fleet struct {
	t   *testing.T
	dir string
	// network is the first three bytes of the addresses, as in "127.84.1.".
	network    string
	authority  *identitytest.Authority
	token      string
	aggregator *version
	nodes      []*node
	// begin is the slot in which the processes were started, in Unix seconds.
	begin int64
	judge *truth.Judge
}

// A node has a stand-in kubelet and an agent.
type node struct {
	name, host string
	// load is the value of its series node_load1.
	load    float64
	version *version
	agent   *child.Process
}

// startFleet starts a fleet on the network 127.84.index.0/24, and kills it when the test ends.
func startFleet(t *testing.T, index int, agents, aggregator *version) *fleet {
	f := newFleet(t, index, aggregator)
	f.startAggregator()
	for _, n := range f.nodes {
		f.startAgent(n, agents, beforeRollback(aggregator)...)
	}
	return f
}

// newFleet is like startFleet, but starts only the kubelets.
func newFleet(t *testing.T, index int, aggregator *version) *fleet {
	f := &fleet{t: t, dir: t.TempDir(), network: fmt.Sprintf("127.84.%d.", index), token: rand.Text(), aggregator: aggregator}
	var err error
	f.authority, err = identitytest.New(f.dir)
	f.must(err)
	f.must(identitytest.WriteGossipKey(f.path("gossip.key")))
	f.write("token", f.token)

	// An agent samples as soon as it starts. At the end of a slot, its request could reach the kubelet in the next.
	f.begin = (time.Now().Unix()/truth.Slot + 1) * truth.Slot
	time.Sleep(time.Until(time.Unix(f.begin, 0)))
	f.judge = &truth.Judge{
		History: &truth.History{}, URL: "http://" + f.aggregatorHost() + ":8000", Rand: mathrand.New(mathrand.NewPCG(uint64(index), 0)),
		Client:    &http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}},
		NoPodSums: aggregator.lacks.podSums, NoNamespaceSums: aggregator.lacks.namespaceSums, NoNamespaceSteps: aggregator.lacks.namespaceSteps,
	}

	// Without staleness, PromQL returns wrong values after a pod has ended.
	scenario := newScenario(f.begin, aggregator.lacks.promQL || !aggregator.lacks.staleness)
	var expected strings.Builder
	for i, n := range scenario.Nodes {
		host := fmt.Sprint(f.network, i+1)
		f.nodes = append(f.nodes, &node{name: n.Name, host: host, load: float64(i) + 0.25})
		f.serveKubelet(scenario, n, host)
		fmt.Fprintln(&expected, n.Name, host)
	}
	f.write("expected-nodes", expected.String())
	return f
}

func (f *fleet) aggregatorHost() string { return f.network + "100" }

// startAggregator starts the aggregator. The flags replace its usual ones.
func (f *fleet) startAggregator(flags ...string) {
	host := f.aggregatorHost()
	args := []string{
		"--name=aggregator", "--listen=" + host + ":8000", "--debug-listen=" + host + ":9811", "--expected-nodes-file=" + f.path("expected-nodes"),
		// A busy machine must not make a node miss a query.
		"--request-timeout=1m", "--node-timeout=30s",
	}
	if !f.aggregator.lacks.compatPort {
		args = append(args, "--prometheus-compat-listen="+host+":9814") // The default is a port of all addresses.
	}
	if !f.aggregator.lacks.copies {
		args = append(args, "--copies=2")
	}
	f.start(identity.Peer{Role: identity.Aggregator, Name: "aggregator"}, host, f.aggregator.name, f.aggregator.aggregator, append(args, flags...))
}

// awaitGossip waits until agents can join the aggregator. An agent of ddd9cfb that fails to join tries again only
// after half a minute, and results then rightly report that it had no targets.
func (f *fleet) awaitGossip() {
	f.t.Helper()
	f.eventually("the aggregator's gossip port", func() error {
		conn, err := new(net.Dialer).DialContext(f.t.Context(), "tcp", f.aggregatorHost()+":7946")
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// startAgent starts the agent of a node. It continues with the data of the node's previous agent.
func (f *fleet) startAgent(n *node, v *version, flags ...string) {
	args := []string{
		"--node-name=" + n.name, "--data-dir=" + f.path(n.name+"-data"), "--peer-listen=" + n.host + ":9810", "--local-listen=" + n.host + ":9811",
		"--kubelet-address=" + n.host, "--kubelet-certificate-authority=" + f.authority.CA(), "--kubelet-token-file=" + f.path("token"),
	}
	if !v.lacks.sources {
		proc := n.name + "-proc"
		f.write(proc+"/loadavg", fmt.Sprintf("%.2f 0.00 0.00 1/100 1000\n", n.load))
		f.write(proc+"/stat", "cpu0 250 0 0 0\n")
		args = append(args, "--sources=proc", "--proc-dir="+f.path(proc), "--sys-dir="+f.path(proc))
	}
	n.version = v
	n.agent = f.start(identity.Peer{Role: identity.Agent, Name: n.name}, n.host, v.name, v.agent, append(args, flags...))
}

// start starts a member of the fleet. If the test fails, it prints the member's log.
func (f *fleet) start(member identity.Peer, host, version, program string, args []string) *child.Process {
	files, err := f.authority.Issue(member)
	f.must(err)
	args = append(args,
		"--metrics-listen="+host+":9812", "--tls-cert-file="+files.Cert, "--tls-key-file="+files.Key, "--tls-ca-file="+files.CA,
		"--gossip-bind="+host, "--gossip-key-file="+f.path("gossip.key"), "--join="+f.aggregatorHost()+":7946")
	var log strings.Builder // It is read only after the process has ended.
	cmd := exec.Command(program, args...)
	cmd.Stderr = &log
	name := member.Name + " of " + version
	p, err := child.Start(name, cmd)
	f.must(err)
	f.t.Cleanup(func() {
		_ = p.Kill() // The test may have stopped it.
		if f.t.Failed() {
			f.t.Logf("log of %s:\n%s", name, &log)
		}
	})
	return p
}

func (f *fleet) path(name string) string { return filepath.Join(f.dir, name) }

func (f *fleet) write(name, content string) {
	f.must(os.MkdirAll(filepath.Dir(f.path(name)), 0o700))
	f.must(os.WriteFile(f.path(name), []byte(content), 0o600))
}

func (f *fleet) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}
