package simulated

import (
	"net/http"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
)

// The package rule tests the built-in alerts with written series. This test checks that they match those of a fleet.
func TestExpressionsOfBuiltinAlerts(t *testing.T) {
	withStory(t, 0, func(c *churn) {
		// want checks all alerts. found has a part of the result of those that return one.
		want := func(second int64, found map[string]string) {
			t.Helper()
			for _, g := range rule.Builtin() {
				for _, r := range g.Rules {
					part, path := `"result":[]`, instantPath
					if found[r.Alert] != "" {
						part, path = found[r.Alert], strictInstantPath // Missing data could keep the alert from starting.
					}
					if r.Alert != rule.Watchdog {
						c.wantResponse(http.StatusOK, part, path, "query", r.Expr, "time", c.at(second))
					}
				}
			}
		}
		const old = `{"container":"app","namespace":"shop","pod":"old"}`
		want(250, map[string]string{"ContainerCrashLooping": old, "ContainerOOMKilled": old})
		want(470, nil)

		c.powerOff("node-2")
		c.wait(time.Minute)
		c.create(&core.Node{
			ObjectMeta: metav1.ObjectMeta{Name: "node-2", UID: "node-2"},
			Status:     core.NodeStatus{Conditions: []core.NodeCondition{{Type: core.NodeReady, Status: core.ConditionUnknown}}},
		})
		c.wait(2 * time.Minute)
		want(c.second()-30, map[string]string{"NodeNotReady": `{"node":"node-2"}`})
	})
}
