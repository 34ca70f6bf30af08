package memory

import (
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"sigs.k8s.io/yaml"

	"github.com/rollcall-metrics/rollcall/agent/holder"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/agents"
	"github.com/rollcall-metrics/rollcall/e2e/bench/container"
	"github.com/rollcall-metrics/rollcall/e2e/fleet/standin"
	"github.com/rollcall-metrics/rollcall/e2e/harness/child"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/member/identity/identitytest"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/process/cli"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

const (
	// root is the repository's directory.
	root = "../../.."
	// maxResponse is the client's limit in bytes. The default would reject a month of chunks.
	maxResponse = 512 << 20
)

func nodeName(n int) string { return fmt.Sprint("node-", n) }

// hostOf returns a loopback address for a node that no other test uses.
func hostOf(node string) string { return "127.85.0." + strings.TrimPrefix(node, "node-") }

// An installation has what the members of a test share.
type installation struct {
	dir, program, gossipKey string
	authority               *identitytest.Authority
	client                  *agents.Client
	// limit is the agents' memory limit, in bytes.
	limit int64
}

// install builds the agent. It ends the test if it cannot create a memory cgroup.
func install(t *testing.T) *installation {
	dir := t.TempDir()
	in := &installation{dir: dir, program: filepath.Join(dir, "agent"), gossipKey: filepath.Join(dir, "gossip.key"), limit: manifestLimit(t)}
	requireCgroups(t, in.limit)
	must(t, child.BuildIn(t.Context(), root, in.program, "./agent"))
	must(t, identitytest.WriteGossipKey(in.gossipKey))
	var err error
	in.authority, err = identitytest.New(dir)
	must(t, err)
	in.client = newClient(t, in.authority)
	return in
}

func (in *installation) dataDir(node string) string { return filepath.Join(in.dir, node, "data") }

// memberFlags returns the flags that agents and aggregators have in common.
func (in *installation) memberFlags(t *testing.T, self identity.Peer, host string) []string {
	files, err := in.authority.Issue(self)
	must(t, err)
	return []string{
		"--tls-cert-file=" + files.Cert, "--tls-key-file=" + files.Key, "--tls-ca-file=" + files.CA,
		"--gossip-bind=" + host, "--gossip-key-file=" + in.gossipKey, "--metrics-listen=" + host + ":9812",
	}
}

// An agent is a running agent, and an aggregator's client for it.
type agent struct {
	*container.Container
	client  *agents.Client
	history *history
	// log is the path of the agent's output.
	log string
}

// manifestLimit returns the memory limit of the agent's container, in bytes.
func manifestLimit(t *testing.T) int64 {
	text, err := os.ReadFile(filepath.Join(root, "manifests/base/agent.yaml"))
	must(t, err)
	type podSpec struct {
		Containers []struct {
			Resources struct{ Limits map[string]string }
		}
	}
	var daemonSet struct {
		Spec struct{ Template struct{ Spec podSpec } }
	}
	must(t, yaml.Unmarshal(text, &daemonSet))
	var limit cli.Bytes
	must(t, limit.Set(daemonSet.Spec.Template.Spec.Containers[0].Resources.Limits["memory"]))
	return int64(limit)
}

// requireCgroups ends the test if it cannot create a memory cgroup.
func requireCgroups(t *testing.T, limit int64) {
	probe, err := container.Start(container.Config{Dir: t.TempDir(), Program: "/bin/true", MemoryLimit: limit})
	if err != nil {
		testenv.Missing(t, err)
	}
	must(t, probe.Stop())
}

// startAgent starts the agent of a history's node. It kills the agent and removes its cgroup when the test ends.
func (in *installation) startAgent(t *testing.T, h *history, flags ...string) *agent {
	host := hostOf(h.node)
	args := []string{"--node-name=" + h.node, "--data-dir=" + in.dataDir(h.node), "--peer-listen=" + host + ":9810", "--local-listen=" + host + ":9811"}
	args = append(args, in.memberFlags(t, identity.Peer{Role: identity.Agent, Name: h.node}, host)...)
	args = append(args, serveKubelet(t, in.authority, h.node)...)
	args = append(args, flags...)
	dir := filepath.Join(in.dir, h.node)
	c, err := container.Start(container.Config{Dir: dir, Program: in.program, Args: args, MemoryLimit: in.limit})
	must(t, err)
	t.Cleanup(func() { must(t, c.Kill()) })
	return &agent{Container: c, client: in.client, history: h, log: filepath.Join(dir, "log")}
}

// serveKubelet serves a full node until the test ends, and returns the agent's flags for it. Its pods
// are not those of the history.
func serveKubelet(t *testing.T, authority *identitytest.Authority, node string) []string {
	token := rand.Text()
	tokenFile := filepath.Join(t.TempDir(), "token")
	must(t, os.WriteFile(tokenFile, []byte(token), 0o600))
	kubelet, err := standin.New(standin.Config{Node: node, Pods: podCount, Resolution: resolution, Token: token})
	must(t, err)

	server := httptest.NewUnstartedServer(kubelet)
	t.Cleanup(server.Close)
	address := server.Listener.Addr().(*net.TCPAddr)
	files, err := authority.IssueServer(node, address.IP)
	must(t, err)
	certificate, err := tls.LoadX509KeyPair(files.Cert, files.Key)
	must(t, err)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
	server.StartTLS()
	return []string{
		"--kubelet-address=" + address.IP.String(), fmt.Sprint("--kubelet-port=", address.Port),
		"--kubelet-certificate-authority=" + authority.CA(), "--kubelet-token-file=" + tokenFile,
	}
}

// newClient returns a client with an aggregator's certificate, whose roster has all agents.
func newClient(t *testing.T, authority *identitytest.Authority) *agents.Client {
	log := slog.New(slog.DiscardHandler)
	reg := prometheus.NewRegistry()
	files, err := authority.Issue(identity.Peer{Role: identity.Aggregator, Name: "aggregator"})
	must(t, err)
	id, err := identity.Load(files, log, reg)
	must(t, err)
	lookup := func(_ identity.Role, node string) (roster.Departure, roster.State) {
		member := roster.Member{Name: node, Role: identity.Agent, Addr: netip.MustParseAddr(hostOf(node)), PeerPort: 9810, Capabilities: holder.Capabilities}
		return roster.Departure{Member: member}, roster.Alive
	}
	client := agents.New(agents.Config{NodeBudget: maxResponse}, agents.RosterFunc(lookup), id, log, reg)
	t.Cleanup(client.Close)
	return client
}

// goMemLimit returns the GOMEMLIMIT that the agent has logged at its start, in bytes.
func (a *agent) goMemLimit() (limit int64, _ error) {
	text, err := os.ReadFile(a.log)
	if err != nil {
		return 0, err
	}
	_, value, _ := strings.Cut(string(text), "GOMEMLIMIT")
	if _, err := fmt.Sscanf(strings.TrimLeft(value, `":=`), "%d", &limit); err != nil {
		return 0, fmt.Errorf("read GOMEMLIMIT from the agent's log: %w", err)
	}
	return limit, nil
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
