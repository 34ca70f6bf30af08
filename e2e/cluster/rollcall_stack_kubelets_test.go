package main

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"k8s.io/client-go/rest"
)

// A kubeletRequest is a request that a system sends to each kubelet.
type kubeletRequest struct {
	path     string
	interval time.Duration
	gzip     bool
}

// agentRequests are those of an agent with all sources. One summary in four has the full form.
var agentRequests = []kubeletRequest{
	{"/stats/summary?only_cpu_and_memory=true", 20 * time.Second, false},
	{"/stats/summary", time.Minute, false},
	{"/metrics/cadvisor", time.Minute, false},
	{"/metrics", time.Minute, false},
}

// peerRequests returns the requests of metrics-server, and those of a Prometheus with some targets.
func (s *stack) peerRequests(targets []scrapeTarget) []kubeletRequest {
	requests := []kubeletRequest{{"/metrics/resource", slot, true}}
	for _, t := range targets {
		if t.address != s.c.Nodes[0].IP.String()+":10250" {
			continue
		}
		interval, err := time.ParseDuration(t.interval)
		if err != nil {
			s.Fatal(err)
		}
		requests = append(requests, kubeletRequest{t.path, interval, true})
	}
	return requests
}

// kubeletMillicores estimates the CPU that some requests cost all kubelets. The systems share the kubelets, so it
// sends each kind of request in a burst, and scales the cost to its interval.
func (s *stack) kubeletMillicores(requests []kubeletRequest) (sum float64) {
	for _, r := range requests {
		key := fmt.Sprint(r.path, r.gzip)
		if _, known := s.kubeletCosts[key]; !known {
			s.kubeletCosts[key] = s.kubeletCost(r)
			s.Logf("%+v costs the kubelets %v", r, s.kubeletCosts[key])
		}
		sum += 1000 * s.kubeletCosts[key].Seconds() / r.interval.Seconds()
	}
	return sum
}

// kubeletCost returns the CPU time of all kubelets for one request to each. It is the median of some bursts.
func (s *stack) kubeletCost(r kubeletRequest) time.Duration {
	cfg := rest.CopyConfig(s.c.REST)
	cfg.DisableCompression = !r.gzip
	client, err := rest.HTTPClientFor(cfg)
	if err != nil {
		s.Fatal(err)
	}
	requestAll := func() {
		for _, n := range s.c.Nodes {
			if err := expect(s.Context(), client, "https://"+n.IP.String()+":10250"+r.path, "", http.StatusOK); err != nil {
				s.Fatal(err)
			}
		}
	}
	requestAll() // It opens the connections.
	costs := make([]time.Duration, 5)
	for i := range costs {
		costs[i] = s.costInBurst(requestAll)
	}
	slices.Sort(costs)
	return costs[len(costs)/2]
}

// costInBurst returns the kubelets' mean CPU time for a call of request. It subtracts their other work, at the rate of
// a pause that follows.
func (s *stack) costInBurst(request func()) time.Duration {
	const calls = 8
	kubelets := program{name: "kubelet", processes: len(s.c.Nodes)}
	m := newMeter(s.T, []system{{programs: []program{kubelets}}})
	for range calls {
		request()
	}
	m.read()
	busy := m.cpu(kubelets)
	time.Sleep(m.elapsed)
	m.read()
	other := m.cpu(kubelets) - busy
	return (busy - other) / calls
}
