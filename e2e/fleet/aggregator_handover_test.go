package main

import (
	"encoding/json"
	"testing"
)

func TestChangesReachAgentsAndTheNextAggregator(t *testing.T) {
	t.Parallel()
	r := startFleet(t, 78, Config{Nodes: 2, Aggregators: 2, Pods: 5, Resolution: defaultSlots})
	second := r.aggregators[1]
	r.order("/aggregators/" + second.name + "?action=stop")
	r.order("/aggregators/" + second.name + "?action=start")
	r.eventually("the restarted aggregator has taken over, and the agents have confirmed its updates", func() bool {
		var page struct {
			Nodes, WaitingNodes int
			Handover            struct{ From, Error string }
		}
		if err := json.Unmarshal([]byte(body(t, "http://"+second.cfg.DebugListen+"/debug/changes")), &page); err != nil {
			t.Fatal(err)
		}
		return page.Handover.From == r.aggregators[0].name && page.Nodes == 2 && page.WaitingNodes == 0
	})
}
