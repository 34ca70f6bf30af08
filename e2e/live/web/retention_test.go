package web

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// holdRankings makes the page's queries for rankings wait until window.release is called. It counts
// the queries for current values.
const holdRankings = `{
	const send = window.fetch, held = new Promise(resolve => { window.release = resolve; });
	window.refreshes = 0;
	window.fetch = (url, options) => {
		if (url.includes("node?latest") && location.hash.includes("14d")) window.refreshes++;
		return url.includes("top/") ? held.then(() => send(url, options)) : send(url, options);
	};
}; 0`

func TestLongRetention_Slow(t *testing.T) {
	testenv.Slow(t, "runs a browser and a fleet in real time")
	b := openTab(t)
	f := runFleet(t, retentionNetwork, "--nodes=1", "--pods=5", "--retention=14d", "--backfill=24h")
	u := visit(b, f.page)
	await(b, `[...document.querySelectorAll("#ranges a")].map(a => a.innerText).join(" ")`, "15m 1h 6h 24h 3d 7d 14d")

	eval[int](b, holdRankings)
	b.press("7")
	await(b, `document.getElementById("progress").hidden`, false)
	b.shows("#progress", "queries done")
	b.pictures("long-loading")
	await(b, `refreshes > 1`, true)
	eval[int](b, `release(); 0`)
	b.drawn()
	await(b, `document.getElementById("progress").hidden`, true)
	b.shows("#ranges [aria-current]", "14d")
	b.shows("#coverage", "the history begins at")
	b.shows("#nodes", "The means, peaks and trends are from")
	b.pictures("long-cluster")

	u.follow("#ranges a", "1h")
	u.follow("main a", "Requests and usage by workload")
	b.shows("#ranges [aria-current]", "14d")
	b.shows("#verdict", "The recommendations rest on", "24 h", "Updated at")
	b.pictures("long-workloads")
}
