package simulated

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	core "k8s.io/api/core/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// databases is the number of remote targets in [withDatabases]. Their schedules differ, and each node gets some.
const databases = 12

// A remote is a fleet that scrapes databases outside the cluster.
type remote struct {
	*churn
	scrapes     atomic.Int64
	lastWarning string
}

// withDatabases is like [withScraping] at 400 s. Each database has a gauge of 1, another whose label
// changes every 100 s, and a counter that grows by 2 a second.
func withDatabases(t *testing.T, test func(r *remote), prepare ...func(*churn)) {
	t.Helper()
	withScraping(t, func(c *churn) {
		r := &remote{churn: c}
		var addresses []string
		for range databases {
			db := c.startExporter()
			db.serves(func(age time.Duration) string {
				r.scrapes.Add(1)
				const text = "db_open 1\nnode_load1 1\ndb_info{version=\"%d\"} 1\ndb_queries_total %v\n"
				return fmt.Sprintf(text, (c.second()+10)/100, 1000+2*age.Seconds())
			})
			addresses = append(addresses, strconv.Quote(db.address.String()))
		}
		r.configure(addresses...)
		c.advance(400)
		test(r)
	}, prepare...)
}

func (r *remote) configure(addresses ...string) {
	spec := `{"jobName": "db", "staticConfigs": [{"targets": [` + strings.Join(addresses, ",") + `]}]}`
	r.setMonitor(&monitor.Object{Kind: monitor.ScrapeConfig, Namespace: trustedNamespace, Name: "db", Spec: spec})
}

// isComplete reports whether the result of an aggregator has no warning. It then checks that each step has the number of databases.
func (r *remote) isComplete(a *aggregator, query string, from, to int64) bool {
	r.t.Helper()
	const step = 5
	form := url.Values{"query": {"round(" + query + ", 0.001)"}, "start": {r.at(from)}, "end": {r.at(to)}, "step": {strconv.Itoa(step)}}
	w := httptest.NewRecorder()
	a.ServeHTTP(w, httptest.NewRequestWithContext(r.t.Context(), http.MethodGet, "/api/v1/query_range?"+form.Encode(), nil))
	body := w.Body.String()
	if strings.Contains(body, `"warnings"`) {
		r.lastWarning = body[strings.Index(body, `"warnings"`):]
		return false
	}
	if strings.Count(body, fmt.Sprintf(`,"%d"]`, databases)) != int(to-from)/step+1 {
		r.t.Fatalf("at %d s, %s from %d to %d s is complete but wrong: %.2000s", r.second(), query, from, to, body)
	}
	return true
}

func databaseQueries() []string {
	return []string{`sum(db_open)`, `sum(up{job="db"})`, `sum(rate(db_queries_total[4m])) / 2`, `sum(rate(db_queries_total[1m]) * 0.5)`}
}

// poll checks the present for some time, and returns the last second in which the gauge was incomplete, or 0.
func (r *remote) poll(d time.Duration) (lastIncomplete int64) {
	r.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); r.wait(3 * time.Second) {
		for i, query := range databaseQueries() {
			now := r.second()
			if !r.isComplete(r.all[now%2], query, now, now) && i == 0 {
				lastIncomplete = now
			}
		}
	}
	return lastIncomplete
}

// wantComplete checks some queries from a time until now.
func (r *remote) wantComplete(from int64, queries ...string) {
	r.t.Helper()
	for _, a := range r.all {
		for _, query := range queries {
			if !r.isComplete(a, query, from, r.second()) {
				r.t.Errorf("at %d s, %s since %d s has %s", r.second(), query, from, r.lastWarning)
			}
		}
	}
}

// wantOneScraper checks that each database gets one request in an interval.
func (r *remote) wantOneScraper() {
	r.t.Helper()
	r.wait(time.Second)
	r.scrapes.Store(0)
	r.wait(30 * time.Second)
	if got := r.scrapes.Load(); got != databases {
		r.t.Errorf("at %d s, %d databases have had %d scrapes in an interval", r.second(), databases, got)
	}
}

func TestRemoteTargetsSurviveTheirAgent(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(r *remote){
		"the agent dies":      func(r *remote) { r.powerOff("node-2") },
		"the agent stops":     func(r *remote) { r.terminate("node-2") },
		"the node is deleted": func(r *remote) { r.destroy("node-2") },
		"the node is down": func(r *remote) {
			r.powerOff("node-2")
			r.setReady("node-2", core.ConditionUnknown)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withDatabases(t, func(r *remote) {
				r.wantComplete(350, databaseQueries()...)
				fail(r)
				deadline := r.second() + int64((noticeAfter+time.Minute)/time.Second)
				if last := r.poll(2 * time.Minute); last > deadline {
					t.Errorf("the gauge was incomplete at %d s, after %d s: %s", last, deadline, r.lastWarning)
				}
				r.wantComplete(deadline, `sum(db_open)`, `sum(rate(db_queries_total[4m])) / 2`, `sum(increase(db_queries_total[5m])) / 600`)
				r.wantOneScraper()
				r.wantResponse(http.StatusOK, `,"1"]`, "/api/v1/query", "query", `min(min_over_time(up{job="db"}[5m]))`)

				r.restartAggregators()
				r.wait(time.Minute)
				for second := int64(390); second < deadline; second += 4 {
					r.isComplete(r.all[0], `sum(db_open)`, second, second)
				}
				r.wantComplete(deadline, `sum(db_open)`, `sum(rate(db_queries_total[5m])) / 2`)
			})
		})
	}
}

func TestRemoteTargetsOfANodeThatDiesWithTheAggregators(t *testing.T) {
	t.Parallel()
	withDatabases(t, func(r *remote) {
		for _, a := range r.all {
			a.kill()
		}
		r.powerOff("node-2")
		time.Sleep(45 * time.Second)
		r.setReady("node-2", core.ConditionUnknown)
		time.Sleep(75 * time.Second)
		for _, a := range r.all {
			a.start()
		}
		r.wait(10 * time.Second)
		r.poll(2 * time.Minute)
		for second := int64(390); second < r.second(); second += 7 {
			r.isComplete(r.all[0], `sum(db_open)`, second, second)
		}
		r.wantComplete(r.second()-30, `sum(db_open)`)
	})
}

func TestRemoteTargetsMoveWithoutLoss(t *testing.T) {
	t.Parallel()
	withDatabases(t, func(r *remote) {
		for _, change := range []func(){
			func() { r.cordon("node-1") },
			func() { r.joinListed("node-4").start() },
			func() { // A drain ends the agent before its last series have ended.
				r.cordon("node-2")
				r.wait(5 * time.Second)
				r.terminate("node-2")
				r.remove("node-2")
			},
		} {
			change()
			if last := r.poll(time.Minute); last != 0 {
				t.Errorf("the gauge was incomplete at %d s: %s", last, r.lastWarning)
			}
		}
		r.wantOneScraper()
		r.advance(1800)
		r.wantComplete(350, databaseQueries()...)
		r.wantComplete(1800, `sum(node_load1{job="db"})`)

		r.flags = append(r.flags, "--promql-max-samples=1000") // These queries need several shards, or a search.
		r.restartAggregators()
		r.wait(30 * time.Second)
		r.wantComplete(r.second(), `sum(count_over_time(db_open[27m])) / 54`, `sum(increase(db_queries_total[27m])) / 3240`)
		r.wantComplete(r.second()-1200, `sum(rate(db_queries_total[4m])) / 2`)

		r.configure()
		r.wait(time.Minute)
		r.wantValue(`sum(db_open)`, r.second(), "")
	})
}

func TestMovedTargetDoesNotKeepItsEndedSeries(t *testing.T) {
	t.Parallel()
	withDatabases(t, func(r *remote) {
		for _, move := range []func(){func() { r.cordon("node-1") }, func() { r.powerOff("node-2") }} {
			move()
			for end := r.second() + 100; r.second() < end; r.wait(2 * time.Second) {
				r.isComplete(r.all[0], `sum(db_info)`, r.second(), r.second())
			}
			r.wantComplete(r.second(), `sum(db_info)`)
		}
	})
}

func TestRemoteTargetsStayThroughAnUpdate(t *testing.T) {
	t.Parallel()
	withDatabases(t, func(r *remote) {
		for _, node := range []string{"node-1", "node-2", "node-3"} {
			r.update(node)
			r.poll(30 * time.Second)
		}
		r.wantComplete(350, `sum(db_open)`)
		r.wantOneScraper()
	})
}

func TestRemoteTargetsReturnToTheirAgent(t *testing.T) {
	t.Parallel()
	withDatabases(t, func(r *remote) {
		r.terminate("node-2")
		r.advance(1800)
		r.nodes["node-2"].restart(true)
		if last := r.poll(time.Minute); last != 0 {
			t.Errorf("the gauge was incomplete at %d s: %s", last, r.lastWarning)
		}
		r.wantComplete(1500, databaseQueries()...)
		r.wantOneScraper()
	})
}

func TestRemoteTargetsWithoutAnyAgentAreReported(t *testing.T) {
	t.Parallel()
	withDatabases(t, func(r *remote) {
		r.wantRefusal("no agent can scrape it", `sum(db_open)`, r.second())
		r.wantResponse(http.StatusOK, "no agent can scrape it", "/api/v1/targets")
		r.wantValue(`sum(db_open{job="other"})`, r.second(), "")
		r.wantResponse(http.StatusOK, "may have series of yours", "/strict/api/v1/query", "query", `sum(db_open{namespace="shop"})`)
		r.joinListed("node-4").start()
		r.wait(time.Minute)
		r.wantComplete(r.second(), `sum(db_open)`)
	}, func(c *churn) {
		for _, n := range c.nodes {
			n.lacks = roster.CanScrapeRemote
			n.restart(true)
		}
	})
}

func TestPodsOfAnUnsupportedNodeAreScraped(t *testing.T) {
	t.Parallel()
	withQueues(t, func(c *churn) {
		c.cordon("node-1")
		b := c.deployQueue("windows", "b")
		c.wait(time.Minute)
		c.wantQueue("20")
		for _, node := range []string{"node-2", "node-3"} { // One of them has the pod.
			c.cutOff(node, true)
			c.network.depart(node, c.nodes[node].at.Addr(), roster.Dead)
		}
		c.wait(4 * time.Minute)
		for _, node := range []string{"node-2", "node-3"} {
			c.cutOff(node, false)
			c.network.enter(c.network.members[node], c.nodes[node].listener)
		}
		c.wait(time.Minute)
		c.wantValue(`sum(queue)`, c.second()-90, "20")
		c.undeploy(b)
		c.wait(time.Minute)
		c.wantQueue("10")
		c.wantRange(http.StatusOK, `sum(queue)`)
	}, func(c *churn) {
		c.join("windows")
		c.expected.set("windows", false)
		c.setNode("windows", true)
		c.expected.unsupported = []coverage.Unsupported{{Node: "windows"}}
	})
}
