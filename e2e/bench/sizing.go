package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"runtime/debug"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/bench/container"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// largePods is the number of pods on each node of a large cluster. Kubernetes supports 150,000 pods on 5000 nodes.
const largePods = 30

// A listedCluster is a cluster in which a client lists all nodes and all pods once per slot.
type listedCluster struct {
	*cluster
	aggregator *pod
	agents     []*pod
	peer       *pod // metrics-server, or nil
	load       func(time.Duration) error
}

// measureLarge measures one aggregator, and one real agent among virtual ones.
func (b *bench) measureLarge(ctx context.Context, nodes int, withPeer bool) error {
	_, err := b.usageOfLarge(ctx, nodes, withPeer)
	return err
}

// compareInTurn measures Rollcall, and then metrics-server in a cluster of the same size. In one cluster, they would
// compete for the cores, and this process would need four file descriptors for each node.
func (b *bench) compareInTurn(ctx context.Context, nodes int) error {
	ours, err := b.usageOfLarge(ctx, nodes, false)
	if err != nil {
		return err
	}
	debug.FreeOSMemory()
	return b.withCluster(ctx, size{nodes: nodes, pods: largePods, agentless: true}, func(ctx context.Context, c *cluster) error {
		peer, err := c.startMetricsServer(ctx)
		if err != nil {
			return err
		}
		load, err := c.startLists(ctx, []*pod{peer}, warmUp)
		if err != nil {
			return err
		}
		c.log.Info("measuring metrics-server", "nodes", nodes)
		usage, err := container.Measure(func() error { return load(b.duration) }, peer.Container)
		if err != nil {
			return err
		}
		b.report.addComparison(listComparison(ours, usage[peer.Container]))
		return c.measureAges(ctx, []*pod{peer}, load)
	})
}

// listComparison compares Rollcall's usage under the load of lists with the usage of metrics-server.
func listComparison(ours rollcallUsage, theirs container.Usage) comparison {
	return comparison{
		work: fmt.Sprintf("metrics.k8s.io, %d nodes", ours.nodes), steady: true,
		rollcall: ours, peers: []peerUsage{{metricsServer, theirs}},
	}
}

// usageOfLarge is like measureLarge, and also returns Rollcall's usage.
func (b *bench) usageOfLarge(ctx context.Context, nodes int, withPeer bool) (usage rollcallUsage, err error) {
	s := size{nodes: nodes, pods: largePods, realAgents: 1, copies: b.clusterCopies}
	err = b.withCluster(ctx, s, func(ctx context.Context, c *cluster) error {
		aggregator, err := c.startAggregator(ctx, "aggregator")
		if err != nil {
			return err
		}
		l, err := c.startListed(ctx, aggregator, withPeer)
		if err != nil {
			return err
		}
		result, err := l.measure(b.duration)
		if err != nil {
			return err
		}
		b.report.addSizing(result)
		usage = result.rollcallUsage
		if err := c.measureAges(ctx, l.servers(), l.load); err != nil {
			return err
		}
		return l.measureProblems(ctx)
	})
	return usage, err
}

// startListed starts the agents and optionally metrics-server, and warms up all programs.
func (c *cluster) startListed(ctx context.Context, aggregator *pod, withPeer bool) (_ *listedCluster, err error) {
	l := &listedCluster{cluster: c, aggregator: aggregator}
	l.agents, err = c.startAgents(ctx)
	if err != nil {
		return nil, err
	}
	if err := c.awaitCopies(ctx, aggregator); err != nil {
		return nil, err
	}
	if withPeer {
		l.peer, err = c.startMetricsServer(ctx)
		if err != nil {
			return nil, err
		}
	}
	l.load, err = c.startLists(ctx, l.servers(), warmUp)
	return l, err
}

func (l *listedCluster) servers() []*pod {
	if l.peer == nil {
		return []*pod{l.aggregator}
	}
	return []*pod{l.aggregator, l.peer}
}

// measure returns Rollcall's usage under the load. If metrics-server runs, it also reports the comparison with it.
func (l *listedCluster) measure(duration time.Duration) (sizing, error) {
	l.log.Info("measuring metrics.k8s.io", "nodes", l.nodes, "pods", l.nodes*l.pods)
	usage, err := container.Measure(func() error { return l.load(duration) }, containers(l.servers(), l.agents)...)
	if err != nil {
		return sizing{}, err
	}
	ours := rollcallUsage{nodes: l.nodes, aggregator: usage[l.aggregator.Container], agent: meanUsage(usage, l.agents)}
	if l.peer != nil {
		l.report.addComparison(listComparison(ours, usage[l.peer.Container]))
	}
	result := sizing{pods: l.pods, rollcallUsage: ours}
	if l.realAgents == l.nodes { // A real agent holds no copies of virtual ones.
		result.heldCopies = l.copies
	}
	for _, agent := range l.agents {
		bytes, err := diskUsage(l.dataDir(agent.name))
		if err != nil {
			return sizing{}, err
		}
		result.disk += float64(bytes) / (1 << 20) / float64(len(l.agents))
	}
	return result, nil
}

// measureProblems measures the first request for /api/v1/problem, which searches the last hour of all containers for leaks.
func (l *listedCluster) measureProblems(ctx context.Context) error {
	// The agents share this machine's cores, and need more than the default timeout.
	url := "http://" + hostPort(l.aggregator.addr, apiPort) + "/api/v1/problem?timeout=1m"
	var body []byte
	usage, err := container.Measure(func() (err error) {
		body, err = send(ctx, &http.Client{}, http.MethodGet, url, nil, nil)
		return err
	}, containers([]*pod{l.aggregator}, l.agents)...)
	if err != nil {
		return err
	}
	var list problems.List
	if err := json.Unmarshal(body, &list); err != nil {
		return fmt.Errorf("parse the problems: %w", err)
	}
	search := "complete"
	for _, unchecked := range list.Unchecked {
		if slices.Contains(unchecked.Types, problems.MemoryLeak) {
			search = unchecked.Why
		}
	}
	aggregator := usage[l.aggregator.Container]
	l.report.addTable(
		[]string{"first /api/v1/problem", "aggregator, ms", "aggregator, MiB", "agent, ms", "search for leaks"},
		[][]string{{fmt.Sprint(l.nodes, " nodes"), number(aggregator.Milliseconds()), number(aggregator.MiB()), number(meanUsage(usage, l.agents).Milliseconds()), search}},
	)
	return nil
}

// diskUsage returns the size of the files below dir, in bytes.
func diskUsage(dir string) (int64, error) {
	var total int64
	err := filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if info, err := d.Info(); err == nil { // A compaction may have removed the file.
			total += info.Size()
		}
		return nil
	})
	return total, err
}
