package simulated

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"
)

// A listPage is a page of nodes or pods, with each series as its JSON.
type listPage struct {
	Nodes, Pods     []json.RawMessage
	Total           int
	TotalIsEstimate bool
	Continue        string
	Coverage        struct {
		Asked    int
		Complete bool
	}
}

func (p *listPage) series() (all []string) {
	for _, s := range slices.Concat(p.Nodes, p.Pods) {
		all = append(all, string(s))
	}
	return all
}

func (a *aggregator) getPage(path string) (page listPage) {
	a.fleet.t.Helper()
	w := a.respond(path)
	if err := json.Unmarshal(w.Body.Bytes(), &page); err != nil || w.Code != http.StatusOK {
		a.fleet.t.Fatalf("%s: status %d, %v: %s", path, w.Code, err, w.Body)
	}
	return page
}

// checkPages reads a list from all aggregators in turn, and calls between after each page. The pages must equal the list
// that one response had before.
func (c *churn) checkPages(path string, between func()) {
	c.t.Helper()
	whole := c.all[0].getPage(path + "&limit=1000")
	if whole.Continue != "" || !whole.Coverage.Complete {
		c.t.Fatalf("%s: got %+v", path, whole)
	}
	if unpaged := c.all[0].getPage(path); !slices.Equal(unpaged.series(), whole.series()) {
		c.t.Fatalf("%s: got\n%s\nwith a limit, and without it\n%s", path, whole.series(), unpaged.series())
	}
	limit := 1 + c.random.IntN(1+whole.Total/2)
	var got []string
	for n, next := 0, ""; n == 0 || next != ""; n++ {
		page := c.all[n%len(c.all)].getPage(fmt.Sprintf("%s&limit=%d&continue=%s", path, limit, next))
		next = page.Continue
		hasTotal := n > 0 || page.TotalIsEstimate || page.Total == whole.Total
		isFull := next == "" || len(page.series()) == limit
		if !hasTotal || !isFull || !page.Coverage.Complete {
			c.t.Fatalf("%s with a limit of %d: page %d of %d series is %+v", path, limit, n, whole.Total, page)
		}
		got = append(got, page.series()...)
		between()
	}
	if !slices.Equal(got, whole.series()) {
		c.t.Fatalf("%s with a limit of %d: got\n%s\nwant\n%s", path, limit, got, whole.series())
	}
}

func TestPagesWhileNodesComeAndGo(t *testing.T) { withFirstSeeds(t, testPagesWhileNodesComeAndGo) }

func TestPagesWhileNodesComeAndGo_Slow(t *testing.T) { withMoreSeeds(t, testPagesWhileNodesComeAndGo) }

func testPagesWhileNodesComeAndGo(t *testing.T, seed uint64) {
	withChurn(t, 6, seed, func(c *churn) {
		c.advance(400)
		disturb := func() {
			switch c.random.IntN(6) {
			case 0:
				nodes := c.expected.Nodes()
				c.destroy(nodes[c.random.IntN(len(nodes))])
				c.grow(1)
				c.wait(repairWithin + noticeAfter)
			case 1:
				c.restartAggregators()
				c.wait(resolution)
			}
		}
		for _, list := range []string{"node?", "pod?", "pod/batch?", "pod?q=job&sum=true&step=1m&", "node?sort=memory&", "pod?sort=cpu&"} {
			start := c.random.Int64N(c.second() - 120)
			c.checkPages("/api/v1/"+list+"start="+c.at(start)+"&end="+c.at(start+75), disturb)
			for c.second()%slotSeconds != 11 { // The slot is visible, and no kubelet is being read.
				c.wait(time.Second)
			}
			c.checkPages("/api/v1/"+list+"window=1m", func() {})
		}
		c.checkPagesOfATeam()
		c.wait(resolution)
		c.checkPages("/api/v1/pod?latest=true", func() {})
		c.checkPages("/api/v1/node?latest=true&sort=memory&metrics=memory", func() { c.wait(resolution) })
	}, func(c *churn) { c.actLargeFor(seed) })
}

// checkPagesOfATeam checks that neither the pages of a team, their tokens nor their total reveal the pods of others.
func (c *churn) checkPagesOfATeam() {
	want := c.all[0].getPage("/api/v1/pod/shop?window=2m&limit=1000")
	var got []string
	for next := ""; got == nil || next != ""; {
		body := c.getAs("shop", "/api/v1/pod", url.Values{"window": {"2m"}, "limit": {"2"}, "continue": {next}})
		var page listPage
		err := json.Unmarshal([]byte(body), &page)
		token, _ := base64.RawURLEncoding.DecodeString(page.Continue)
		if err != nil || len(page.Pods) == 0 || strings.Contains(body+string(token), "job") || page.Total > c.named {
			c.t.Fatalf("a team got %s, with the token %s", body, token)
		}
		got = append(got, page.series()...)
		next = page.Continue
	}
	if !slices.Equal(got, want.series()) {
		c.t.Errorf("a team got\n%s\nwant\n%s", got, want.series())
	}
}

// checkPageWithSilentNode checks that a page is filled with later nodes, and reports the silent one.
func (j *judge) checkPageWithSilentNode() {
	silent := j.nodes["node-1"]
	silent.delay.Store(int64(3 * time.Second))
	defer j.awaitRetry()
	defer silent.delay.Store(0)
	for _, list := range []string{"node", "pod"} {
		page := j.all[0].getPage("/api/v1/" + list + "?limit=10&timeout=4s")
		if len(page.series()) != 10 || page.Coverage.Complete || page.Coverage.Asked > 20 {
			j.t.Errorf("%s: got %d series with %+v", list, len(page.series()), page.Coverage)
		}
	}
}

// checkPagesQueryFewNodes checks a fleet in which each node has one pod.
func (j *judge) checkPagesQueryFewNodes() {
	const limit = 10
	for _, list := range []string{"node", "pod", "pod/shop"} {
		series := 0
		for next := ""; series == 0 || next != ""; {
			page := j.all[0].getPage(fmt.Sprintf("/api/v1/%s?limit=%d&continue=%s", list, limit, next))
			if page.Coverage.Asked != len(page.series()) || (next == "" && page.Total != len(j.names)) {
				j.t.Errorf("%s: a page of %d has queried %d nodes, and has the total %d", list, len(page.series()), page.Coverage.Asked, page.Total)
			}
			series += len(page.series())
			next = page.Continue
		}
		if series != len(j.names) {
			j.t.Errorf("%s: the pages have %d series, want %d", list, series, len(j.names))
		}
	}
}
