package simulated

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// retentionProblems returns the first aggregator's warnings about the retention.
func (c *churn) retentionProblems() []problems.Problem {
	c.t.Helper()
	var list problems.List
	if err := json.Unmarshal(c.all[0].respond("/api/v1/problem").Body.Bytes(), &list); err != nil {
		c.t.Fatal(err)
	}
	return slices.DeleteFunc(list.Problems, func(p problems.Problem) bool { return p.Type != problems.Retention })
}

func TestSmallBudgetIsReportedBeforeItIsFull_Slow(t *testing.T) {
	testenv.Slow(t, "evaluates the built-in alerts for 85 minutes")
	t.Parallel()
	withChurn(t, 2, 1, func(c *churn) {
		if got := c.retentionProblems(); len(got) > 0 {
			c.t.Errorf("a new installation has the problems %+v", got)
		}
		c.wait(85 * time.Minute)
		got := c.retentionProblems()
		if len(got) != 1 || !strings.Contains(got[0].Detail, "--max-copies-disk") || !slices.Equal(got[0].Alerts, []string{"RollcallRetentionAtRisk"}) {
			c.t.Errorf("got %+v, want one problem about copies, with its alert", got)
		}
		if held := c.report("node-1").Copies[0]; held.EvictedBefore != 0 {
			c.t.Errorf("blocks were evicted at %d bytes", held.Bytes)
		}
	}, func(c *churn) {
		c.apis = c.apis[:1] // one aggregator
		c.budget = 160 << 10
		c.flags = append(c.flags, "--alerts")
	})
}

// setRetention restarts agents with another retention. They keep their disks.
func (c *churn) setRetention(retention time.Duration, nodes ...string) {
	for _, name := range nodes {
		c.nodes[name].retention = retention
		c.nodes[name].restart(true)
	}
}

// wantExpired checks that queries about a period report exactly these nodes, and only as expired.
func (c *churn) wantExpired(from, to int64, nodes ...string) {
	c.t.Helper()
	for _, path := range []string{"node", "pod", "pod/shop", "namespace", "workload/shop"} {
		response := c.all[0].respond(fmt.Sprintf("/api/v1/%s?start=%s&end=%s", path, c.at(from), c.at(to)))
		var result struct{ Coverage coverage.Coverage }
		if err := json.Unmarshal(response.Body.Bytes(), &result); err != nil || response.Code != http.StatusOK {
			c.t.Fatalf("%s: %d %s: %v", path, response.Code, response.Body, err)
		}
		var got []string
		for _, l := range result.Coverage.Lost {
			got = append(got, l.Node)
			if l.Why != coverage.Expired || l.From > c.epoch+from || l.To <= c.epoch+to {
				c.t.Errorf("%s: got %+v, want the whole period with the cause %s", path, l, coverage.Expired)
			}
		}
		if !slices.Equal(got, nodes) {
			c.t.Errorf("%s from %d to %d s: got the coverage %+v, want %v as expired", path, from, to, result.Coverage, nodes)
		}
	}
	status, part := http.StatusOK, ""
	if len(nodes) > 0 {
		status, part = http.StatusServiceUnavailable, coverage.Expired
	}
	for _, query := range []string{`sum(container_memory_working_set_bytes{namespace="shop"})`, `up{metrics_path="/metrics"}`} {
		c.wantResponse(status, part, strictRangePath, "query", query, "start", c.at(from), "end", c.at(to), "step", "60")
	}
}

func TestDifferentRetentionsAreReported(t *testing.T) {
	t.Parallel()
	const short, long = 20 * time.Minute, 3 * time.Hour
	all := []string{"node-1", "node-2", "node-3"}
	for name, change := range map[string]struct {
		before  time.Duration
		early   func(c *churn) // before anything has expired
		late    func(c *churn)
		expired []string
	}{
		"equal":               {before: short},
		"shorter on one node": {before: long, early: func(c *churn) { c.setRetention(short, "node-2") }, expired: all[1:2]},
		"raised on all nodes": {before: short, late: func(c *churn) { c.setRetention(long, all...) }, expired: all},
		"lowered, and one left": {
			before: long,
			early: func(c *churn) {
				c.destroy("node-3")
				c.wait(repairWithin)
				c.setRetention(short, "node-1", "node-2")
			},
			expired: all[:2],
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withChurn(t, len(all), 1, func(c *churn) {
				c.launch("node-2", ownedBy(oldPod, "ReplicaSet", "web-1"), "64Mi")
				c.advance(500)
				c.edit("shop/"+oldPod, func(p *core.Pod) {
					s := &p.Status.ContainerStatuses[0]
					s.LastTerminationState.Terminated = &core.ContainerStateTerminated{Reason: state.OOMKilled, FinishedAt: metav1.Now()}
					s.RestartCount++
				})
				c.advance(800)
				if change.early != nil {
					change.early(c)
				}
				c.advance(6100) // The ring deletes several blocks at a time.
				if change.late != nil {
					change.late(c)
				}
				c.advance(6300)
				c.wantExpired(420, 720, change.expired...)
				c.wantExpired(5700, 6000)
				const everDown = `min_over_time(up{node="node-2",metrics_path="/metrics"}[90m])`
				c.wantResponse(http.StatusOK, `,"1"]`, instantPath, "query", everDown, "time", c.at(6000))

				// A change log may expire a little later than the samples.
				events := c.all[0].respond("/api/v1/event/shop?start=" + c.at(420) + "&end=" + c.at(720)).Body.String()
				if len(change.expired) > 0 && !strings.Contains(events, `"oom_kill"`) && !strings.Contains(events, `"why":"expired"`) {
					t.Errorf("the events have neither the OOM kill nor an expired period: %s", events)
				}
			}, func(c *churn) { c.retention, c.apis = change.before, c.apis[:1] })
		})
	}
}

// The pod index has forgotten the node, so only the pod locations show which namespaces it had.
func TestExpiredNodeCountsForItsNamespaces(t *testing.T) {
	t.Parallel()
	withChurn(t, 3, 1, func(c *churn) {
		c.setRetention(3*time.Hour, "node-1")
		c.launch("node-3", ownedBy(oldPod, "ReplicaSet", "web-1"), "64Mi")
		c.advance(1500)
		c.destroy("node-3")
		c.advance(6300)
		for namespace, want := range map[string]bool{"shop": true, "other": false} {
			query := fmt.Sprintf(`container_memory_working_set_bytes{namespace=%q}`, namespace)
			body := c.all[0].respond(instantPath + "?time=" + c.at(720) + "&query=" + url.QueryEscape(query)).Body.String()
			if got := strings.Contains(body, "node-3 from"); got != want {
				t.Errorf("%s reports node-3: got %t, want %t: %s", query, got, want, body)
			}
		}
		c.wantValue("count(machine_memory_bytes)", 720, "3")
	}, func(c *churn) { c.retention, c.apis = 20*time.Minute, c.apis[:1] })
}
