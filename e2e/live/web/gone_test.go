package web

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// notFound is the console message for the current values of a node that is gone.
const notFound = "status of 404"

// TestGoneNode_Slow removes a node with its disk. The page shows its last minute from the copies.
func TestGoneNode_Slow(t *testing.T) {
	testenv.Slow(t, "runs a browser and a fleet in real time")
	b, f := openTab(t, notFound), startFleet(t, goneNetwork)
	f.awaitCopies(6)
	to := f.newest("node-2")
	// Agents sample a slot shortly before it is due, and rankings ignore it until then.
	time.Sleep(time.Until(model.Due(to, resolution*time.Second)))
	// A crash could precede the transfer of that slot. A stopping agent waits for it.
	f.order("/nodes/node-2/agent?action=stop")
	f.do(http.MethodDelete, f.admin+"/nodes/node-2", nil)
	last := f.truth("node-2", to, to)[0]
	address := fmt.Sprintf("?start=%d&end=%d", to-60, to)

	b.complete(f.page + "/#/" + address)
	b.reopenUntil(f.page+"/#/"+address, "node-2 gone")
	b.memory("node-2", b.rows("node-2")["node-2"]["memory"], last.Entities[0].Values["memory"])

	memory := map[string]uint64{}
	for _, e := range last.Entities {
		if e.Container != "" {
			memory[e.Pod] += e.Values["memory"]
		}
	}
	b.reopenUntil(f.page+"/#/node/node-2"+address, "gone from the cluster")
	await(b, status, "complete")
	for pod, used := range memory {
		b.memory(pod, b.rows(pod)[pod]["memory"], used)
	}

	b.reopenUntil(f.page+"/#/node/node-2", "Its last sample is from")
	b.rows(slices.Collect(maps.Keys(memory))...)
	b.pictures("gone-node")
	b.reopenUntil(f.page+"/#/", "node-2 gone")
	b.pictures("gone-fleet")
}

// TestLostHistory_Slow removes a node of which there is no copy.
func TestLostHistory_Slow(t *testing.T) {
	testenv.Slow(t, "runs a browser and a fleet in real time")
	b, f := openTab(t, notFound), startFleet(t, noCopiesNetwork, "--copies=0")
	f.do(http.MethodDelete, f.admin+"/nodes/node-2", nil)

	b.reopenUntil(f.page+"/#/", "Some history of 1 node is lost")
	await(b, status, "incomplete")
	await(b, `document.body.innerText.includes("node-2 gone")`, true)
	eval[any](b, `document.querySelector("#coverage summary").click()`)
	await(b, `/node-2 from .+ to .+: it was not copied/.test(`+coverage+`)`, true)
	b.pictures("lost-fleet")

	b.reopenUntil(f.page+"/#/node/node-2", "Pods are unknown because history is lost")
	b.pictures("lost-node")
}

// newest returns the newest slot that the aggregator has of a node.
func (f *fleet) newest(node string) int64 {
	f.t.Helper()
	var response struct {
		Nodes []struct{ Metrics []struct{ Timestamp int64 } }
	}
	f.do(http.MethodGet, f.page+"/api/v1/node/"+node+"?window=2m", &response)
	points := response.Nodes[0].Metrics
	return points[len(points)-1].Timestamp
}

// reopenUntil opens a page until it shows a text. Aggregators notice a change of the nodes only
// after some seconds.
func (b *tab) reopenUntil(address, text string) {
	b.t.Helper()
	for began := time.Now(); ; time.Sleep(time.Second) {
		b.open(address)
		await(b, `performance.getEntriesByName("drawn").length > 0 || !document.querySelector(".trouble").hidden`, true)
		shown := eval[string](b, `document.body.innerText`)
		if strings.Contains(shown, text) {
			return
		}
		if time.Since(began) > patience {
			b.t.Fatalf("%s lacks %q after %v:\n%s", address, text, patience, shown)
		}
	}
}
