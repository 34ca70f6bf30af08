package scraper

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// wantNames checks the names in the catalog of a pod. "none" means that it has no catalog.
func (n *node) wantNames(p *pod, want string) {
	n.t.Helper()
	got := "none"
	if c := n.loops[p.ID()].catalog.Load(); c != nil {
		var names []string
		for _, m := range c.metrics {
			names = append(names, m.Name)
		}
		got = strings.Join(names, " ")
	}
	if got != want {
		n.t.Errorf("the catalog of %s is %.200q, want %q", p.Pod.Name, got, want)
	}
}

func TestCatalogOfARefusedTarget(t *testing.T) {
	var manyNames strings.Builder
	for i := range 10_000 {
		fmt.Fprintf(&manyNames, "metric_%d 1\n", i)
	}
	large := "first 1\n" + manySeries("large", 0, 5000)
	for name, c := range map[string]struct {
		text  string
		rules []targets.Rule
		want  string
	}{
		"a little too large": {text: manySeries("large", 0, 95) + "last 1\n", want: "large last"},
		"far too large":      {text: large + "last 1\nnode_load1 1\n{\"a.b\"} 1\n", want: "a.b first large last"},
		"long labels":        {text: "first 1\nlong{a=\"" + strings.Repeat("x", 5000) + "\"} 1\nlast 1\n", want: "first last long"},
		"timestamp":          {text: "first 1 5\nlast 1\n", want: "first last"},
		"dropped lines": {
			text:  large + manySeries("gone", 0, 1) + manySeries("last", 0, 2),
			rules: []targets.Rule{{Action: "drop", SourceLabels: []string{"id"}, Regex: "0"}}, want: "first large last",
		},
		"names from labels": {
			text:  large + "large{name=\"last\"} 1\n",
			rules: []targets.Rule{{SourceLabels: []string{"name"}, Regex: "(.+)", TargetLabel: "__name__"}}, want: "first large last",
		},
		"too many names": {text: manyNames.String(), want: "none"},
		"long line":      {text: "first 1\n" + strings.Repeat("x", 20_000) + " 1\nlast 1\n", want: "none"},
		"damaged":        {text: large + "a b c\nlast 1\n", want: "none"},
	} {
		t.Run(name, func(t *testing.T) {
			onNode(t, Config{MaxSeries: 100}, func(n *node) {
				web := n.add("shop", "web", "before 1\n")
				web.pool.MetricRelabelings = c.rules
				n.scrape()
				web.returns(c.text)
				n.scrape()
				n.wantNames(web, c.want)

				web.returns("before 1\n")
				n.scrape()
				n.wantNames(web, "before")
				if got := n.budget.spareNames.Load(); got != 0 {
					t.Errorf("%d bytes of names are left", got)
				}
			})
		})
	}
}

func TestCatalogOfATargetThatIsNotStored(t *testing.T) {
	onNode(t, Config{MaxSeries: 100}, func(n *node) {
		web := n.add("shop", "web", "")
		web.handles(http.NotFound)
		n.scrape()
		n.wantNames(web, "")
		web.pool.NeedsCredentials = true
		n.scrape()
		n.wantNames(web, "none")

		web.pool.NeedsCredentials = false
		web.returns(manySeries("a", 0, 80))
		n.scrape()
		web.handles(http.NotFound)
		n.scrape()
		n.wantNames(web, "a")
		n.add("shop", "small", manySeries("a", 0, 20))
		n.scrape()
		n.wantNames(web, "a")
	})
}

func TestMetricOfOneScrapeLingersInTheCatalog(t *testing.T) {
	onNode(t, Config{}, func(n *node) {
		web := n.add("shop", "web", "brief 1\nsteady 1\n")
		n.scrape()
		web.returns("steady 1\n")
		n.scrape()
		time.Sleep(targets.ConfirmEvery)
		n.wantNames(web, "brief steady")
		time.Sleep(lingerFor)
		n.scrape()
		n.wantNames(web, "steady")
	})
}
