package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// startResizable starts a fleet that notices failures, and returns a period that is over.
func startResizable(t *testing.T, third, copies int) (r *running, from, to int64) {
	testenv.Slow(t, "runs in real time")
	t.Parallel()
	r = startFleet(t, third, Config{Nodes: 3, Copies: copies, Pods: 5, Resolution: defaultSlots, Backfill: 10 * time.Minute}, func(f *Fleet) {
		a := &f.aggregators[0].cfg
		a.Fanout.NodeTimeout, a.Roster.Timing = 2*time.Second, roster.LocalTiming()
	})
	to = model.SlotOf(time.Now(), r.cfg.Resolution) - 60
	return r, to - 300, to
}

// remove removes a node through the admin API.
func (r *running) remove(n *node) {
	r.t.Helper()
	req, _ := http.NewRequestWithContext(r.t.Context(), http.MethodDelete, r.admin+"/nodes/"+n.name, nil)
	resp, err := client().Do(req)
	if err != nil {
		r.t.Fatal(err)
	}
	defer resp.Body.Close()
	if _, err := os.Stat(n.cfg.DataDir); resp.StatusCode != http.StatusOK || err == nil {
		r.t.Fatalf("removal of %s: %s, its directory: %v", n.name, resp.Status, err)
	}
}

// awaitCopies waits until the fleet has this number of complete copies.
func (r *running) awaitCopies(want int) {
	r.t.Helper()
	r.eventually(fmt.Sprint(want, " complete copies"), func() bool {
		var copies struct{ Complete int }
		_ = json.Unmarshal([]byte(body(r.t, "http://"+r.aggregators[0].cfg.DebugListen+"/debug/copies?format=json")), &copies)
		return copies.Complete >= want
	})
}

func TestReplaceNode_Slow(t *testing.T) {
	r, from, to := startResizable(t, 63, 2)
	r.awaitCopies(6)
	gone := r.nodes[1]
	r.remove(gone)
	r.order("/nodes")
	r.eventually("node-4 has replaced node-2", func() bool {
		_, a := ask(t, r.url()+"/api/v1/node?latest=true")
		return a.Coverage.Complete && len(a.Nodes) == 3 && a.Nodes[2].Name == "node-4"
	})
	if judgeNode(t, r.url(), gone, from, to, 30) == 0 {
		t.Error("no points were compared")
	}
}

// Every protocol reports the history of a removed node without copies as lost.
func TestLostInEveryProtocol_Slow(t *testing.T) {
	r, from, to := startResizable(t, 64, 0)
	r.remove(r.nodes[1])
	past := fmt.Sprintf("start=%d&end=%d", from, to)
	lost := fmt.Sprintf(`"lost":[{"node":"node-2","from":%d,`, from)
	for _, c := range []struct{ path, want string }{
		{"/api/v1/node?" + past, lost},
		{"/api/v1/node/node-2?" + past, lost},
		{"/api/v1/pod?" + past, lost},
		{"/api/v1/namespace?" + past, lost},
		{"/api/v1/workload?" + past, lost},
		{"/api/v1/workload?format=csv&" + past, ",0,1,"},
		{"/api/v1/node?partial=min:0.9&" + past, "history of 1 node is lost"},
		{"/api/v1/query_range?step=60&query=node_memory_working_set_bytes&" + past, "are lost"},
	} {
		r.eventually(c.path+" has "+c.want, func() bool { return strings.Contains(body(t, r.url()+c.path), c.want) })
	}
}
