package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/pkg/member/identity"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// scrapingMemoryLimit is an agent's limit with the component scrape, in bytes.
const scrapingMemoryLimit = 256 << 20

// scrapingFlags are the agent's flags of the component scrape.
var scrapingFlags = []string{"--scrape", "--max-series-disk", "288Mi", "--max-copies-disk", "768Mi"}

// A scrapingFleet is the agents of a cluster. All get the same targets, so their copies are as large as their own history.
type scrapingFleet struct {
	agents []*pod
	// sender is the identity of an aggregator, with which the benchmark sends targets.
	sender *identity.Source
}

// startScrapingFleet starts an agent with --scrape on each node, and waits for their copies.
func (c *cluster) startScrapingFleet(ctx context.Context) (*scrapingFleet, error) {
	files, err := c.ca.Issue(identity.Peer{Role: identity.Aggregator, Name: "bench"})
	if err != nil {
		return nil, err
	}
	sender, err := identity.Load(files, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		return nil, err
	}
	// These aggregators run without --scrape, so they send no targets.
	aggregator, err := c.startAggregators(ctx)
	if err != nil {
		return nil, err
	}
	f := &scrapingFleet{sender: sender}
	for i := range c.nodes {
		agent, err := c.startScrapingAgent(ctx, i)
		if err != nil {
			return nil, err
		}
		f.agents = append(f.agents, agent)
	}
	for _, agent := range f.agents {
		if err := agent.await(ctx, agent.readiness.run); err != nil {
			return nil, err
		}
	}
	return f, c.awaitCopies(ctx, aggregator)
}

// startScrapingAgent starts the agent of the i-th node, with --scrape.
func (c *cluster) startScrapingAgent(ctx context.Context, i int, more ...string) (*pod, error) {
	spec, err := c.agentSpec(i, c.agentSources)
	if err != nil {
		return nil, err
	}
	spec.args = append(spec.args, scrapingFlags...)
	spec.args = append(spec.args, more...)
	spec.memoryLimit = scrapingMemoryLimit
	return c.startPod(ctx, spec)
}

func (f *scrapingFleet) sendUpdate(ctx context.Context, u targets.Update) error {
	body, err := json.Marshal(u)
	if err != nil {
		return err
	}
	for _, agent := range f.agents {
		if _, err := f.requestTargets(ctx, agent, http.MethodPost, body); err != nil {
			return err
		}
	}
	return nil
}

// requestTargets sends a request to an agent's [targets.Path], as an aggregator.
func (f *scrapingFleet) requestTargets(ctx context.Context, agent *pod, method string, body []byte) ([]byte, error) {
	config := f.sender.ClientConfig(identity.Peer{Role: identity.Agent, Name: agent.name})
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: true}}
	defer client.CloseIdleConnections()
	return send(ctx, client, method, "https://"+hostPort(agent.addr, peerPort)+targets.Path, nil, bytes.NewReader(body))
}

// checkTargets returns an error unless each agent has scraped all series of all current targets.
func (f *scrapingFleet) checkTargets(ctx context.Context) error {
	for _, agent := range f.agents {
		body, err := f.requestTargets(ctx, agent, http.MethodGet, nil)
		if err != nil {
			return err
		}
		var statuses []targets.Status
		if err := json.Unmarshal(body, &statuses); err != nil {
			return err
		}
		complete := 0
		for _, status := range statuses {
			if status.Health == targets.HealthUp && status.Series == seriesPerPod {
				complete++
			}
		}
		if complete != scrapedPods {
			return fmt.Errorf("%s has scraped %d of %d targets: %.1000s", agent.name, complete, scrapedPods, body)
		}
	}
	return nil
}
