package simulated

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
)

// listsAlert reports whether an aggregator's API has an alert of a pod.
func (a *aggregator) listsAlert(pod string) bool {
	w := httptest.NewRecorder()
	a.ServeHTTP(w, httptest.NewRequestWithContext(a.fleet.t.Context(), http.MethodGet, "/api/v1/alerts", nil))
	return strings.Contains(w.Body.String(), fmt.Sprintf(`"pod":%q`, pod))
}

// wantStrictResult fails unless a strict query has a result at each aggregator.
func (c *churn) wantStrictResult(query string) {
	for _, a := range c.all {
		if body := a.respond("/strict/api/v1/query?query=" + url.QueryEscape(query)).Body.String(); !strings.Contains(body, `"value"`) {
			c.t.Errorf("at %d s, %s returns %s", c.second(), a.name, body)
		}
	}
}

// Two alerts end just after the API server has gone down, so both ConfigMaps still have them as firing when the
// restarted aggregator reads them. One alert fires again after the outage. Strict queries work a minute after it.
func TestRestartDuringOutageOfAPIServer(t *testing.T) {
	t.Parallel()
	withRule(t, "keep_firing_for: 2m", func(c *churn, direct *webhook, routed *alertmanager) {
		launch := func(pod string) *entity { return c.launch("node-1", ownedBy(pod, "ReplicaSet", "web-1"), "64Mi") }
		pods := map[string]*entity{"returns": launch("returns"), "gone": launch("gone")}
		c.advance(5*60 + 20)
		for name, pod := range pods {
			pod.end()
			c.forget("shop/" + name)
		}
		c.advance(8*60 + 20)
		c.setAPIDown(true)
		c.advance(10*60 + 35)
		if got := direct.changesOf("gone"); got != "firing resolved" {
			c.t.Fatalf("during the outage, the webhook has %q", got)
		}
		c.all[0].kill()
		c.all[0].start()
		c.advance(13*60 + 31)
		c.setAPIDown(false)
		returned := c.second()
		for at := returned + 25; at < 15*60; at += 5 {
			c.advance(at)
			if at >= returned+60 {
				c.wantStrictResult("count(kube_node_info) and count(node_memory_working_set_bytes)")
			}
			if c.all[0].listsAlert("gone") {
				c.t.Errorf("at %d s, the restarted aggregator lists a resolved alert", at)
				break
			}
		}
		c.advance(15*60 + 20)
		launch("returns")
		c.advance(30 * 60)
		for pod, want := range map[string]string{"returns": "firing resolved firing", "gone": "firing resolved", "": ""} {
			if got := direct.changesOf(pod); got != want {
				c.t.Errorf("for the pod %q, the webhook has %q, want %q", pod, got, want)
			}
		}
		if got := routed.of("gone"); got != "firing inactive" {
			c.t.Errorf("Alertmanager has %q", got)
		}
	})
}

// A timetable records for each minute whether the condition of an alert holds.
type timetable []bool

// randomTimetable returns a timetable whose phases last from 6 to 25 minutes.
func randomTimetable(random *rand.Rand, minutes int) timetable {
	table := make(timetable, 3+random.IntN(10))
	for holds := true; len(table) < minutes; holds = !holds {
		table = append(table, slices.Repeat([]bool{holds}, 6+random.IntN(20))...)
	}
	return table[:minutes]
}

// rule returns a rule whose alert follows the timetable. It needs no data, so it also changes during an outage.
func (table timetable) rule(name, pod string) string {
	var minutes []string
	for from := 0; from < len(table); from++ {
		if !table[from] {
			continue
		}
		to := from
		for to < len(table) && table[to] {
			to++
		}
		minutes = append(minutes, fmt.Sprintf("vector(time() %% 86400 / 60) >= %d < %d", from, to))
		from = to
	}
	return fmt.Sprintf(`{alert: %s, keep_firing_for: 1m, labels: {pod: %s}, expr: '%s'}`, name, pod, strings.Join(minutes, " or "))
}

// steadyAt reports whether the condition has not changed for long enough that all receivers must have its state. That takes a minute each
// for keep_firing_for, the evaluation, the wait for the store, and the claim of a killed sender.
func (table timetable) steadyAt(minute int) bool {
	const settle = 4
	return minute >= settle && !slices.Contains(table[minute-settle:minute], !table[minute])
}

func TestMessagesAgreeWithAlertsDespiteOutages(t *testing.T) {
	withFirstSeeds(t, testMessagesAgreeWithAlerts)
}

func TestMessagesAgreeWithAlertsDespiteOutages_Slow(t *testing.T) {
	withMoreSeeds(t, testMessagesAgreeWithAlerts)
}

// testMessagesAgreeWithAlerts lets alerts start and end through outages of the API server. In each, one aggregator is killed.
func testMessagesAgreeWithAlerts(t *testing.T, seed uint64) {
	const pods, minutes, step = 12, 70, 5
	random := rand.New(rand.NewPCG(seed, 0))
	tables := map[string]timetable{}
	var rules []string
	for i := range pods {
		pod := fmt.Sprint("pod-", i)
		tables[pod] = randomTimetable(random, minutes)
		rules = append(rules, tables[pod].rule(fmt.Sprint("Group", i%4), pod))
	}
	withAlertRules(t, strings.Join(rules, ", "), func(c *churn, direct *webhook, routed *alertmanager) {
		// runUntil lets time pass, and checks the receivers' last messages meanwhile.
		runUntil := func(end int64) {
			for c.second() < end {
				c.advance(min(end, c.second()+step))
				minute := int(c.second() / 60)
				for pod, table := range tables {
					sent := direct.changesOf(pod)
					posted := routed.of(pod)
					agree := strings.HasSuffix(sent, "firing") == table[minute] && strings.HasSuffix(posted, "firing") == table[minute]
					if table.steadyAt(minute) && !agree {
						c.t.Fatalf("at %d s, %s fires: %t; the webhook has %q, and Alertmanager %q", c.second(), pod, table[minute], sent, posted)
					}
				}
			}
		}
		for c.second() < (minutes-10)*60 {
			runUntil(c.second() + 120 + random.Int64N(180))
			length := 30 + random.Int64N(300)
			if random.IntN(4) == 0 {
				length += 900 // Resolved alerts are forgotten meanwhile.
			}
			length = min(length, (minutes-3)*60-c.second())
			end := c.second() + length
			c.log("the API server goes down")
			c.setAPIDown(true)
			runUntil(c.second() + random.Int64N(length))
			victim := c.all[random.IntN(len(c.all))]
			c.log("kill", victim.name)
			victim.kill()
			victim.start()
			runUntil(end)
			c.log("the API server returns")
			c.setAPIDown(false)
			// A restored alert may be listed until both aggregators have used the store, which takes up to 20 s.
			for range 3 {
				runUntil(c.second() + 25)
				minute := int(c.second() / 60)
				for pod, table := range tables {
					resolved := table.steadyAt(minute) && !table[minute]
					if resolved && victim.listsAlert(pod) {
						c.t.Fatalf("at %d s, %s lists the resolved alert of %s", c.second(), victim.name, pod)
					}
				}
			}
		}
		runUntil(minutes*60 - step)
		if got := direct.changesOf(""); got != "" {
			c.t.Errorf("the webhook has %q without a pod", got)
		}
	})
}
