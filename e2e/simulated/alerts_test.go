package simulated

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
)

// An alertmanager records the starts and ends of the alerts that aggregators post. As in the real one, the
// last post of an alert wins, and an alert expires unless it is posted again.
type alertmanager struct {
	mu sync.Mutex
	// changes has the form "POD firing since 15:04". current holds the last change of each pod.
	changes []string
	current map[string]string
	// expires is when each firing alert ends without another post, by pod.
	expires map[string]time.Time
	// posted is the time of the last post.
	posted time.Time
}

// startAlertmanager starts an alertmanager, and lets the aggregators use it from their next start on.
func (f *fleet) startAlertmanager() *alertmanager {
	m := &alertmanager{current: map[string]string{}, expires: map[string]time.Time{}}
	f.flags = append(f.flags, "--alertmanager="+f.serveReceiver(9093, m))
	return m
}

// serveReceiver serves a receiver of alerts in the simulated network, and returns its URL.
func (f *fleet) serveReceiver(port uint16, h http.Handler) string {
	// A loopback address is exempt from any proxy of the environment.
	at := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), port)
	server, listener := &http.Server{Handler: h, ErrorLog: nothing}, f.network.listen(at)
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(listener) })
	f.t.Cleanup(func() {
		_ = server.Close()
		serving.Wait()
	})
	return "http://" + at.String()
}

func (m *alertmanager) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var alerts []struct {
		Labels           map[string]string
		StartsAt, EndsAt time.Time
	}
	if err := json.NewDecoder(r.Body).Decode(&alerts); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.posted = time.Now()
	for _, a := range alerts {
		pod, state := a.Labels["pod"], "firing"
		if end, firing := m.expires[pod]; firing && !end.After(m.posted) {
			m.changes = append(m.changes, pod+" expired")
		}
		m.expires[pod] = a.EndsAt
		if !a.EndsAt.After(m.posted) {
			state = "inactive"
			delete(m.expires, pod)
		}
		change := fmt.Sprint(pod, " ", state, " since ", a.StartsAt.Format("15:04"))
		if m.current[pod] != change {
			m.current[pod] = change
			m.changes = append(m.changes, change)
		}
	}
}

func TestAlertOutlastsItsNodeAndAllAggregators(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "rules.yaml")
	err := os.WriteFile(file, []byte(`
groups:
- name: test
  rules:
  - {record: 'pod:memory:max', expr: 'max by (namespace, pod) (container_memory_working_set_bytes{container="app"})'}
  - {alert: UsesMemory, for: 1m, expr: 'pod:memory:max > 0'}
`), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	var receiver *alertmanager
	withChurn(t, 0, 1, func(c *churn) {
		want := func(when string, changes ...string) {
			c.t.Helper()
			receiver.mu.Lock()
			defer receiver.mu.Unlock()
			if got := slices.Sorted(slices.Values(receiver.changes)); !slices.Equal(got, slices.Sorted(slices.Values(changes))) || time.Since(receiver.posted) > time.Minute {
				c.t.Fatalf("%s: the receiver has seen %q, last %v ago; want %q", when, got, time.Since(receiver.posted), changes)
			}
		}
		c.launch("node-1", ownedBy("stranded", "ReplicaSet", "web-1"), "64Mi")
		passing := c.launch("node-2", ownedBy("passing", "ReplicaSet", "web-1"), "64Mi")
		c.advance(220)
		changes := []string{"passing firing since 00:03", "stranded firing since 00:03"}
		want("at first", changes...)

		c.powerOff("node-1")
		c.wait(3 * time.Minute)
		want("without the node", changes...)

		for _, a := range c.all {
			a.close()
		}
		c.wait(150 * time.Second) // With the wait for the first evaluation, Alertmanager gets no post for over four minutes.
		for _, a := range c.all {
			a.start()
		}
		passing.end()
		c.forget("shop/passing")
		c.wait(4 * time.Minute)
		changes = append(changes, "passing inactive since 00:03")
		want("after the restart", changes...)

		c.remove("node-1")
		c.wait(2 * time.Minute)
		want("after the node was deleted", append(changes, "stranded inactive since 00:03")...)

		for _, restart := range []func(){func() {}, c.replaceAggregatorsInTurn, c.restartAggregators} {
			restart()
			c.wait(30 * time.Second)
			c.wantAlertHistory("passing: pending 02-03, firing 03-10", "stranded: pending 02-03, firing 03-13", "unrecorded 06-09")
			c.wantResponse(http.StatusOK, `"begins":"2000-01-01T00:0`, "/api/v1/alerts/history", "start", c.at(-3600))
			c.wantValue(`count(ALERTS{alertstate="pending"})`, 150, "2")
			c.wantValue(`count(ALERTS{alertstate="firing"})`, 200, "2")
			c.wantValue(`max(ALERTS_FOR_STATE)`, 200, c.at(120))
			c.wantResponse(http.StatusOK, "no aggregator recorded", instantPath, "query", "ALERTS", "time", c.at(500))
		}
	}, func(c *churn) {
		c.flags = append(c.flags, "--alert-builtin=false", "--alert-rules="+file)
		receiver = c.startAlertmanager()
		for _, name := range []string{"node-1", "node-2", "node-3"} {
			n := c.join(name)
			c.listed.Set(placement.Node{Name: name, Created: time.Now()})
			n.start()
		}
	})
}
