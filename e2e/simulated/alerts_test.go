package simulated

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/placement"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/register"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
)

// alerting holds the rules of a fleet, the ConfigMap with their states, and what a receiver has seen.
// It implements [alert.Rules] and [alert.Notifier].
type alerting struct {
	*rule.Loader
	states register.Memory

	mu sync.Mutex
	// changes lists each start and end once, as an Alertmanager would.
	changes []string
	// sent is the last time at which an aggregator sent an alert.
	sent time.Time
}

// recordings returns the source of the recording rules, or nil if the fleet has no rules.
func (a *alerting) recordings() func() *promql.Recordings {
	if a == nil {
		return nil
	}
	return alert.Recordings(a.Loader)
}

func (a *alerting) Notify(alerts []alert.Alert) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, one := range alerts {
		change := fmt.Sprint(one.Labels.Get("pod"), " ", one.State, " since ", one.FiredAt.UTC().Format("15:04"))
		if !slices.Contains(a.changes, change) {
			a.changes = append(a.changes, change)
		}
		a.sent = time.Now()
	}
}

// runAlerts evaluates the fleet's rules, if it has any.
func (a *aggregator) runAlerts(ctx context.Context, running *sync.WaitGroup, reg prometheus.Registerer) {
	if shared := a.fleet.alerts; shared != nil {
		env := alert.Env{Rules: shared, Evaluator: a.evaluator, Store: &shared.states, Notifiers: []alert.Notifier{shared}, Delay: 2 * a.every}
		manager := alert.New(alert.Config{On: true}, env, silent, reg)
		running.Go(func() { manager.Run(ctx) })
	}
}

func TestAlertOutlastsItsNodeAndAllAggregators(t *testing.T) {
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
	receiver := &alerting{Loader: rule.NewLoader(rule.Config{Paths: []string{file}}, silent)}
	withChurn(t, 0, 1, func(c *churn) {
		want := func(when string, changes ...string) {
			c.t.Helper()
			receiver.mu.Lock()
			defer receiver.mu.Unlock()
			if got := slices.Sorted(slices.Values(receiver.changes)); !slices.Equal(got, slices.Sorted(slices.Values(changes))) || time.Since(receiver.sent) > time.Minute {
				c.t.Fatalf("%s: the receiver has seen %q, last %v ago; want %q", when, got, time.Since(receiver.sent), changes)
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

		c.restartAggregators()
		passing.end()
		c.forget("shop/passing")
		c.wait(4 * time.Minute)
		changes = append(changes, "passing inactive since 00:03")
		want("after the restart", changes...)

		c.remove("node-1")
		c.wait(2 * time.Minute)
		want("after the node was deleted", append(changes, "stranded inactive since 00:03")...)
	}, func(c *churn) {
		c.alerts = receiver
		for _, name := range []string{"node-1", "node-2", "node-3"} {
			n := c.join(name)
			c.listed.Set(placement.Node{Name: name, Created: time.Now()})
			n.start()
		}
	})
}
