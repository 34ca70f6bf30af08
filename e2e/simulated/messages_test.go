package simulated

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	apps "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// A webhook records the changes of each pod's alert that direct messages report.
type webhook struct {
	mu       sync.Mutex
	statuses map[string]string // by pod, such as " firing resolved"
	// seen holds the messages, and repeats counts those that equalled an earlier one.
	seen    map[string]bool
	repeats int
}

func (h *webhook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var message struct {
		Alerts []struct {
			Status string
			Labels map[string]string
		}
	}
	if err := json.NewDecoder(r.Body).Decode(&message); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	text := fmt.Sprint(message)
	if h.seen[text] {
		h.repeats++
	}
	h.seen[text] = true
	for _, a := range message.Alerts {
		if pod := a.Labels["pod"]; !strings.HasSuffix(h.statuses[pod], a.Status) {
			h.statuses[pod] += " " + a.Status
		}
	}
}

func (h *webhook) of(pod string) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return strings.TrimSpace(h.statuses[pod]) + strings.Repeat(" and a repeated message", h.repeats)
}

// changesOf returns the changes of a pod's alert, however often each was reported.
func (h *webhook) changesOf(pod string) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return strings.TrimSpace(h.statuses[pod])
}

// of returns the states of a pod's alert.
func (m *alertmanager) of(pod string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	var states []string
	for _, change := range m.changes {
		if fields := strings.Fields(change); fields[0] == pod {
			states = append(states, fields[1])
		}
	}
	return strings.Join(states, " ")
}

// withReceivers runs a test on a node whose pods in the namespace shop each have an alert after a minute.
func withReceivers(t *testing.T, test func(*churn, *webhook, *alertmanager)) {
	withRule(t, "for: 1m", test)
}

// withRule is like [withReceivers]. timing has the rule's durations in YAML.
func withRule(t *testing.T, timing string, test func(*churn, *webhook, *alertmanager)) {
	withAlertRules(t, `{alert: Exists, `+timing+`, expr: 'max by (namespace, pod) (kube_pod_info{namespace="shop"})'}`, test)
}

// withAlertRules is like [withReceivers]. list has the rules in YAML, separated by commas.
func withAlertRules(t *testing.T, list string, test func(*churn, *webhook, *alertmanager)) {
	dir := t.TempDir()
	write := func(name, content string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Error(err)
		}
		return path
	}
	rules := `groups: [{name: test, rules: [` + list + `]}]`
	direct := &webhook{statuses: map[string]string{}, seen: map[string]bool{}}
	var routed *alertmanager
	withChurn(t, 0, 1, func(c *churn) { test(c, direct, routed) }, func(c *churn) {
		c.flags = append(c.flags, "--alert-builtin=false", "--alert-rules="+write("rules.yaml", rules), "--notify-file="+write("urls", c.serveReceiver(9094, direct)))
		routed = c.startAlertmanager()
		// The API server has a kind from its first object on.
		c.create(&apps.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "other", UID: "other"}})
		c.create(&apps.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "other", UID: "other-1"}})
		n := c.join("node-1")
		c.listed.Set(placement.Node{Name: n.name, Created: time.Now()})
		n.start()
	})
}

// A pod starts each minute and lives for six, so a kill finds an alert at each point of its life: about to be pending,
// pending, about to fire, firing, about to end, and ended. Evaluations run at second 30 of each minute.
func TestAlertsAreReportedOnceWhateverIsKilled(t *testing.T) { testAlertsAreReportedOnce(t, true) }

func TestAlertsAreReportedOnceWhateverIsKilled_Slow(t *testing.T) {
	testenv.Slow(t, "tries more times of the kill")
	testAlertsAreReportedOnce(t, false)
}

// testAlertsAreReportedOnce runs either the worst cases, or all others.
func testAlertsAreReportedOnce(t *testing.T, worstCases bool) {
	t.Parallel()
	const pods, life, killMinute = 11, 6, 10
	// The victims of this second have stored nothing since before the evaluation, so their successors restore an ended alert.
	const afterLostWrite = 40
	for _, victims := range []int{1, 2} {
		for _, second := range []int64{15, 29, 30, 31, 36, afterLostWrite} {
			for _, down := range []int64{1, 100} {
				isWorst := victims == 2 && (second == 30 || second == afterLostWrite)
				if isWorst != worstCases {
					continue
				}
				t.Run(fmt.Sprintf("%d at second %d for %d s", victims, second, down), func(t *testing.T) {
					t.Parallel()
					withReceivers(t, func(c *churn, direct *webhook, routed *alertmanager) {
						running := map[int64]*entity{}
						for at := c.second() + 1; at < (pods+life+8)*60; at++ {
							c.advance(at)
							minute := at / 60
							if at%60 == 20 && minute >= 1 && minute <= pods {
								running[minute] = c.launch("node-1", ownedBy(fmt.Sprint("pod-", minute), "ReplicaSet", "web-1"), "64Mi")
							}
							if pod := running[minute-life]; at%60 == 20 && pod != nil {
								pod.end()
								c.forget(fmt.Sprint("shop/pod-", minute-life))
							}
							for _, a := range c.all[:victims] {
								if second == afterLostWrite && at == killMinute*60+25 {
									a.killed.Store(true)
								}
								switch at {
								case killMinute*60 + second:
									a.kill()
								case killMinute*60 + second + down:
									a.start()
								}
							}
						}
						for i := 1; i <= pods; i++ {
							pod := fmt.Sprint("pod-", i)
							posted := routed.of(pod)
							if second == afterLostWrite { // A start that was not stored is posted again with a later time.
								posted = strings.Replace(posted, "firing firing", "firing", 1)
							}
							if direct.of(pod) != "firing resolved" || posted != "firing inactive" {
								c.t.Errorf("%s: the webhook has %q, and Alertmanager %q", pod, direct.of(pod), posted)
							}
						}
					})
				})
			}
		}
	}
}

func TestSilenceOutlastsAggregatorsAndEndsOnTime(t *testing.T) {
	t.Parallel()
	withReceivers(t, func(c *churn, direct *webhook, routed *alertmanager) {
		key, text := (&silence.Silence{ID: "a", Until: time.Unix(c.epoch+600, 0), Reason: "a known leak"}).Annotation()
		c.create(&apps.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web", UID: "web", Annotations: map[string]string{key: text}}})
		c.create(&apps.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "copy", UID: "copy", Annotations: map[string]string{key: text}}})
		c.launch("node-1", ownedBy("silenced", "Deployment", "web"), "64Mi")
		c.launch("node-1", ownedBy("heard", "Deployment", "other"), "64Mi")
		c.advance(300)
		c.restartAggregators()
		c.advance(595)
		if direct.of("silenced") != "" || direct.of("heard") != "firing" || routed.of("silenced") != "firing" {
			c.t.Errorf("the webhook has %q and %q, and Alertmanager %q", direct.of("silenced"), direct.of("heard"), routed.of("silenced"))
		}
		c.wantResponse(http.StatusOK, `"reason":"a known leak"`, "/api/v1/alerts", "namespace", "shop")
		c.wantResponse(http.StatusOK, `"silenced":1,`, "/api/v1/problem")
		c.wantResponse(http.StatusOK, `"total":1,`, "/api/v1/silences")
		c.wantResponse(http.StatusOK, `"silences":[]`, "/api/v1/silences", "namespace", "bank")
		c.advance(660)
		if got := direct.of("silenced"); got != "firing" {
			c.t.Errorf("a minute after the silence, the webhook has %q", got)
		}
		c.wantResponse(http.StatusOK, `"silences":[]`, "/api/v1/silences")
		const heard, silenced = "heard: pending 02-03, firing 03-", "silenced: silenced pending 02-03, silenced firing 03-10, firing 10-"
		for _, restart := range []func(){c.all[0].restart, c.replaceAggregatorsInTurn, c.restartAggregators} {
			restart()
			c.wait(50 * time.Second)
			c.wantAlertHistory(heard, silenced)
		}
		c.launch("node-1", ownedBy("late", "Deployment", "other"), "64Mi")
		c.advance(850)
		c.all[0].restart() // It skips the alert's first evaluation.
		c.advance(1000)
		c.wantAlertHistory(heard, "late: pending 14-15, firing 15-", silenced)
	})
}

func TestSilenceCoversDeletedPodAfterRestartUntilItIsRemoved(t *testing.T) {
	t.Parallel()
	withRule(t, "keep_firing_for: 1h", func(c *churn, direct *webhook, _ *alertmanager) {
		key, text := (&silence.Silence{ID: "a", Reason: "a known leak"}).Annotation()
		c.create(&apps.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web", UID: "web", Annotations: map[string]string{key: text}}})
		c.launch("node-1", ownedBy("a", "Deployment", "web"), "64Mi")
		c.advance(180)
		c.forget("shop/a")
		c.advance(300)
		c.restartAggregators()
		c.advance(720)
		if got := direct.of("a"); got != "" {
			c.t.Errorf("during the silence, the webhook has %q", got)
		}
		c.create(&apps.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "web", UID: "web"}})
		c.advance(780)
		if got := direct.of("a"); got != "firing" {
			c.t.Errorf("a minute after the silence, the webhook has %q", got)
		}
	})
}
