package scraper

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

func TestNewcomerFailsAtALimit(t *testing.T) {
	onNode(t, Config{MaxSeries: 250, MaxNamespaceSeries: 100}, func(n *node) {
		first := n.add("shop", "first", manySeries("a", 0, 80))
		n.scrape()
		second := n.add("shop", "second", manySeries("small", 0, 5)+manySeries("large", 0, 30))
		other := n.add("bank", "other", manySeries("a", 0, 100))
		n.scrape()
		n.wantStatus(first, targets.HealthUp, "")
		n.wantStatus(other, targets.HealthUp, "")
		n.wantStatus(second, targets.HealthDown, "the targets of the namespace shop on this node exceed 100 series")
		if got := fmt.Sprint(n.status(second).Largest); got != "[{large 15} {small 5}]" {
			t.Errorf("the largest metrics are %s", got)
		}

		trusted := n.add("kube-system", "trusted", manySeries("a", 0, 120))
		trusted.Confined = false
		n.scrape()
		n.wantStatus(trusted, targets.HealthDown, "the targets on this node exceed 250 series")

		first.handles(http.NotFound) // It keeps its share while it is down.
		n.scrape()
		n.wantStatus(second, targets.HealthDown, "exceed 100 series")
		n.list.Targets = n.list.Targets[1:]
		n.scrape()
		n.scrape()
		n.wantStatus(second, targets.HealthUp, "")
	})
}

// A restart may change a label of all series.
func TestTargetReplacesAllSeriesNearTheLimit(t *testing.T) {
	onNode(t, Config{MaxNamespaceSeries: 100}, func(n *node) {
		web := n.add("shop", "web", manySeries("a", 0, 80))
		n.scrape()
		web.returns(manySeries("a", 1000, 80))
		n.scrape()
		n.scrape()
		n.wantStatus(web, targets.HealthUp, "")
		if got := n.budget.series(); got != 80 {
			t.Errorf("the budget has %d series, want 80", got)
		}
	})
}

func TestChurnIsLimited(t *testing.T) {
	onNode(t, Config{MaxNamespaceSeries: 100}, func(n *node) {
		steady := n.add("shop", "steady", "a 1\n")
		n.scrape()
		churning := n.add("shop", "churning", "")
		churning.handles(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = w.Write([]byte(manySeries("a", int(time.Now().Unix())*100, 45)))
		})
		for range 10 {
			n.scrape()
		}
		n.wantStatus(churning, targets.HealthDown, "have replaced more than 400 series in 15m0s")
		n.wantStatus(steady, targets.HealthUp, "")

		churning.returns("a 1\n")
		for range 15 {
			n.scrape()
		}
		n.wantStatus(churning, targets.HealthUp, "")
	})
}

func TestParsingIsPaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &budget{namespaces: map[string]*namespaceBudget{}}
		confined, trusted := b.open("shop"), b.open("")
		spend := func(a *account) time.Duration {
			began := time.Now()
			for range 30 {
				if err := a.pace(t.Context(), 100*time.Millisecond); err != nil {
					t.Fatal(err)
				}
			}
			return time.Since(began).Round(time.Millisecond)
		}
		if got := spend(trusted); got != 0 {
			t.Errorf("a trusted target waited for %v", got)
		}
		if got := spend(confined); got != 10*time.Second { // The burst covers 2 of the 3 s.
			t.Errorf("a confined target waited for %v, want 10s", got)
		}
	})
}
