package simulated

import (
	"net/url"
	"testing"
	"time"
)

// Aggregators collect changes for 15 s. A graceful stop within that time must not lose them.
func TestShutdownKeepsCollectedChanges(t *testing.T) {
	t.Parallel()
	reboot := func(p *past) {
		nodes, _ := p.agents()
		p.terminate(nodes...)
		p.stopAggregators(0)
		for _, name := range nodes {
			p.powerOn(p.nodes[name])
		}
	}
	staggeredReboot := func(p *past) {
		nodes, _ := p.agents()
		for _, name := range nodes {
			p.terminate(name)
		}
		p.stopAggregators(0)
		for _, name := range nodes {
			p.powerOn(p.nodes[name])
		}
	}
	loseLog := func(p *past) {
		if err := p.nodes["node-1"].disk.RemoveAll("changes"); err != nil {
			p.t.Fatal(err)
		}
		p.stopAggregators(0)
	}
	for name, c := range map[string]struct {
		nodes int
		stop  func(*past)
	}{
		"reboot of the only node":    {1, reboot},
		"reboot of all nodes":        {3, reboot},
		"nodes stop in turn":         {3, staggeredReboot},
		"the agent has lost its log": {3, loseLog},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withPast(t, 1, c.nodes, func(p *past) {
				p.running["web"] = p.launch("node-1", ownedBy("web", "ReplicaSet", "web-1"), "64Mi")
				p.advance(149) // This change causes an update at 150 s.
				p.launch("node-1", ownedBy("other", "ReplicaSet", "web-1"), "64Mi")
				p.advance(153)
				p.endOrKill("web", false)
				p.rollOut()
				// The next list then shows neither the kill nor this generation.
				p.advance(155)
				p.endOrKill("web", true)
				p.rollOut()
				p.advance(157)
				c.stop(p)
				p.wait(closedAfter * time.Second)
				for _, query := range []string{"kube_pod_container_status_restarts_total == 1", "kube_deployment_metadata_generation == 2"} {
					r := p.all[0].fetch("/api/v1/query?" + url.Values{"query": {query}, "time": {p.at(154)}}.Encode())
					if len(r.Data.Result) != 1 || !r.complete() {
						p.t.Errorf("%s has %d series and the warnings %q, want one and none", query, len(r.Data.Result), r.Warnings)
					}
				}
			})
		})
	}
}
