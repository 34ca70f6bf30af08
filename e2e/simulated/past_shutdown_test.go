package simulated

import (
	"net/http"
	"net/url"
	"sync"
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

// An agent that hangs delays the aggregators' exit after their watches have ended.
func TestSlowExitIsUnwatched(t *testing.T) {
	t.Parallel()
	withPast(t, 1, 3, func(p *past) {
		p.advance(170)
		p.nodes["node-1"].answering(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
		var exits sync.WaitGroup
		for _, a := range p.all {
			exits.Go(a.close)
		}
		p.advance(171)
		p.rollOut()
		exits.Wait()
		p.nodes["node-1"].answering(nil)
		p.advance(200)
		p.stopAggregators(0)
		p.wait(closedAfter * time.Second)
		for _, request := range []string{
			"query?query=kube_deployment_metadata_generation&time=" + p.at(172),
			"event?type=rollout&start=" + p.at(200) + "&end=" + p.at(210), // It has the rollout, with a wrong time.
		} {
			if r := p.all[0].fetch("/api/v1/" + request); !r.ok || r.complete() {
				p.t.Errorf("%s reports no gap", request)
			}
		}
	})
}

func TestHoldersWaitUntilTheClusterLogIsRestored(t *testing.T) {
	t.Parallel()
	withPast(t, 1, 3, func(p *past) {
		p.advance(150)
		p.rollOut()
		p.advance(170)
		for _, a := range p.all {
			a.close()
		}
		p.all[0].start()
		nodes, _ := p.agents()
		p.terminate(nodes...)
		for _, name := range nodes {
			p.nodes[name].restart(false)
		}
		p.wait(closedAfter * time.Second)
		r := p.all[0].fetch("/api/v1/query?query=kube_deployment_metadata_generation&time=" + p.at(160))
		if len(r.Data.Result) != 1 || !r.complete() {
			p.t.Errorf("got %d series and the warnings %q, want one and none", len(r.Data.Result), r.Warnings)
		}
	})
}

// The time of a deletion that no aggregator has seen is unknown, so the whole outage must be reported.
func TestDeletionWithoutAggregators(t *testing.T) {
	t.Parallel()
	for name, keepLog := range map[string]bool{"with the cluster log": true, "without it": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withPast(t, 1, 4, func(p *past) {
				p.advance(170)
				for _, a := range p.all {
					a.close()
				}
				p.powerOff("node-4")
				p.advance(260)
				p.deleteNode("node-4")
				if !keepLog {
					for _, n := range p.nodes {
						if err := n.disk.RemoveAll("cluster"); err != nil {
							p.t.Fatal(err)
						}
					}
				}
				p.advance(280)
				p.stopAggregators(0)
				p.advance(700)
				p.stopAggregators(0)
				p.wait(closedAfter * time.Second)
				isComplete := func(from, to int64) bool {
					r := p.all[0].fetch("/api/v1/event?node=node-4&start=" + p.at(from) + "&end=" + p.at(to))
					if !r.ok {
						p.t.Fatal("the request has failed")
					}
					return r.complete()
				}
				if isComplete(250, 270) {
					p.t.Error("the time of the deletion is complete")
				}
				if !isComplete(500, 600) {
					p.t.Error("a later time is incomplete")
				}
			})
		})
	}
}
