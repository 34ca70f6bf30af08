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
	node = "node-1"
	// host is a loopback address that no other test uses.
	host = "127.85.0.1"
	// maxResponse is the client's limit in bytes. The default would reject a month of chunks.
	maxResponse = 512 << 20
)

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

// startAgent starts an agent on dir/data, with a memory limit in bytes. It kills the agent and removes
// its cgroup when the test ends.
func startAgent(t *testing.T, dir string, h *history, limit int64) *agent {
	program := filepath.Join(t.TempDir(), "agent")
	must(t, child.BuildIn(t.Context(), root, program, "./agent"))
	authority, err := identitytest.New(dir)
	must(t, err)
	files, err := authority.Issue(identity.Peer{Role: identity.Agent, Name: node})
	must(t, err)
	gossipKey := filepath.Join(dir, "gossip.key")
	must(t, identitytest.WriteGossipKey(gossipKey))

	args := []string{
		"--node-name=" + node, "--data-dir=" + filepath.Join(dir, "data"), "--log-level=debug",
		fmt.Sprint("--metric-duration=", h.retention()), fmt.Sprint("--max-disk=", int64(maxDisk)), fmt.Sprint("--max-series-disk=", maxSeriesDisk),
		"--peer-listen=" + host + ":9810", "--local-listen=" + host + ":9811", "--metrics-listen=" + host + ":9812",
		"--tls-cert-file=" + files.Cert, "--tls-key-file=" + files.Key, "--tls-ca-file=" + files.CA,
		"--gossip-bind=" + host, "--gossip-key-file=" + gossipKey,
	}
	args = append(args, serveKubelet(t, authority)...)
	c, err := container.Start(container.Config{Dir: dir, Program: program, Args: args, MemoryLimit: limit})
	must(t, err)
	t.Cleanup(func() { must(t, c.Kill()) })
	return &agent{Container: c, client: newClient(t, authority), history: h, log: filepath.Join(dir, "log")}
}

// serveKubelet serves a full node until the test ends, and returns the agent's flags for it. Its pods
// are not those of the history.
func serveKubelet(t *testing.T, authority *identitytest.Authority) []string {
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

// newClient returns a client with an aggregator's certificate, whose roster has only the agent.
func newClient(t *testing.T, authority *identitytest.Authority) *agents.Client {
	log := slog.New(slog.DiscardHandler)
	reg := prometheus.NewRegistry()
	files, err := authority.Issue(identity.Peer{Role: identity.Aggregator, Name: "aggregator"})
	must(t, err)
	id, err := identity.Load(files, log, reg)
	must(t, err)
	member := roster.Member{Name: node, Role: identity.Agent, Addr: netip.MustParseAddr(host), PeerPort: 9810, Capabilities: holder.Capabilities}
	lookup := func(identity.Role, string) (roster.Departure, roster.State) {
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
