package simulated

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
)

// monitorOfApp returns a PodMonitor of the pods with a label app. fields are further fields of its specification.
func monitorOfApp(app, fields string) string {
	return fmt.Sprintf(`{%s "selector": {"matchLabels": {"app": %q}}, "podMetricsEndpoints": [{"port": "http"}]}`, fields, app)
}

// deployApp starts a pod with the label app in the namespace shop.
func (c *churn) deployApp(node, app, metrics string) *application {
	a := c.deploy(node, "shop", app+"-0")
	a.serves(fixed(metrics))
	c.edit(a.pod, func(p *core.Pod) { p.Labels = map[string]string{"app": app} })
	return a
}

func TestRefusedMonitorIsMissingOnlyWhereItMayMatter(t *testing.T) {
	t.Parallel()
	const class = `"scrapeClass": "default",`
	withScraping(t, func(c *churn) {
		c.monitor("shop", "web", monitorOfApp("web", ""))
		c.monitor("shop", "cart", monitorOfApp("cart", ""))
		c.monitor("shop", "mail", monitorOfApp("mail", class))
		c.setMonitor(&monitor.Object{Kind: monitor.PodMonitor, Namespace: "bank", Name: "replaced", Spec: `{` + class + `}`, Replaced: true})
		c.deployApp("node-1", "web", "queue 10\n")
		c.deployApp("node-2", "cart", "queue 5\nitems 1\n")
		c.deployApp("node-3", "mail", "queue 1\nmails 1\n")
		c.advance(300)
		for _, query := range []string{`mails`, `mails{namespace="shop"}`, `queue{job=~"shop/(web|mail)"}`, `queue{pod=~"mail-.*"}`, `up{namespace="shop"}`} {
			c.wantRefusal("refuses the PodMonitor shop/mail", "sum("+query+")", 300)
		}
		for query, want := range map[string]string{
			`items`: "1", `items{namespace="shop"}`: "1", `up{job="shop/web"}`: "1", `mails{namespace="bank"}`: "", `mails{job="shop/web"}`: "",
		} {
			c.wantValue("sum("+query+")", 300, want)
		}

		c.log("a monitor whose metrics are known is refused")
		c.monitor("shop", "web", monitorOfApp("web", class))
		c.monitor("shop", "mail", monitorOfApp("mail", ""))
		c.advance(400)
		for second := int64(301); second <= 400; second += 9 {
			c.wantRefusal("refuses the PodMonitor shop/web", `sum(queue{namespace="shop"})`, second)
		}
		c.wantValue(`sum(mails)`, 400, "1")
		c.wantValue(`sum(errors{namespace="shop"})`, 400, "")
		c.wantRefusal("refuses the PodMonitor shop/mail", `sum(mails)`, 290)
	})
}

func TestTypoInAScrapedMonitorMakesItsResultsIncomplete(t *testing.T) {
	t.Parallel()
	const (
		spec    = `{"selector": {"matchLabels": {"app": %q}}, "podMetricsEndpoints": [{%s "port": "http"}]}`
		typo    = `[{"action": "replace", "regex": "(", "targetLabel": "x"}],`
		refusal = "refuses the PodMonitor shop/web"
	)
	for name, broken := range map[string]string{
		"relabelings":       fmt.Sprintf(spec, "web", `"relabelings": `+typo),
		"metricRelabelings": fmt.Sprintf(spec, "web", `"metricRelabelings": `+typo),
		"scheme":            fmt.Sprintf(spec, "web", `"scheme": "ftp",`),
		"selector":          fmt.Sprintf(spec, "web!", ""),
	} {
		t.Run(name, func(t *testing.T) {
			withScraping(t, func(c *churn) {
				c.monitor("shop", "web", monitorOfApp("web", ""))
				c.monitor("shop", "cart", monitorOfApp("cart", ""))
				c.deployApp("node-1", "web", "queue 20\n")
				c.deployApp("node-2", "cart", "queue 10\nitems 1\n")
				c.advance(300)
				check := func() {
					c.wantValue(`sum(queue)`, 290, "30")
					for _, query := range []string{`queue{job="shop/web"}`, `up{job="shop/web"}`, `queue`} {
						c.wantRefusal(refusal, "sum("+query+")", 400)
					}
					for query, want := range map[string]string{`items`: "1", `queue{job="shop/cart"}`: "10", `queue{namespace="bank"}`: ""} {
						c.wantValue("sum("+query+")", 400, want)
					}
				}
				c.monitor("shop", "web", broken)
				c.advance(410)
				check()

				c.log("the monitor is repaired")
				c.monitor("shop", "web", monitorOfApp("web", ""))
				c.advance(500)
				check()
				c.wantValue(`sum(queue)`, 500, "30")
			})
		})
	}
}

func TestEndedTargetDoesNotAccountForARefusedMonitor(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		c.monitor("shop", "web", monitorOfApp("web", ""))
		c.deployApp("node-1", "web", "queue 20\n")
		c.advance(300)
		// A monitor with a new name has no valid version.
		c.monitor("shop", "web", monitorOfApp("none", ""))
		c.monitor("shop", "renamed", monitorOfApp("web!", ""))
		c.advance(410)
		c.wantValue(`sum(queue)`, 290, "20")
		c.wantRefusal("refuses the PodMonitor shop/renamed", `sum(queue{job="shop/web"})`, 400)
		c.wantValue(`sum(queue{namespace="bank"})`, 400, "")
	})
}

func (a *aggregator) isReady() bool {
	w := httptest.NewRecorder()
	a.ServeHTTP(w, httptest.NewRequestWithContext(a.fleet.t.Context(), http.MethodGet, "/readyz", nil))
	return w.Code == http.StatusOK
}

func TestBrokenListStopsNoTargets(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		c.deployQueue("node-1", "a")
		c.advance(200)
		c.scraping.podMonitorsFail = true
		c.restartAggregators()
		c.advance(215)
		if c.all[0].isReady() {
			t.Error("the aggregator is ready without its monitors")
		}
		annotated := c.deploy("node-1", "bank", "db")
		annotated.serves(fixed("connections 3\n"))
		c.edit(annotated.pod, func(p *core.Pod) { p.Annotations = map[string]string{"prometheus.io/scrape": "true"} })
		c.advance(230)
		if !c.all[0].isReady() {
			t.Error("the aggregator is still not ready")
		}
		c.advance(500)
		c.wantValue(`sum(connections{namespace="bank"})`, 500, "3")
		c.wantRefusal("could not list the podmonitors", `sum(queue)`, 500)
		c.wantResponse(http.StatusOK, `,"10"]`, "/api/v1/query", "query", "sum(queue)") // The agent has kept its target.
		c.wantResponse(http.StatusOK, "conversion failed", "/api/v1/targets")
	})
}

func TestStalledWatchHidesNoSeries(t *testing.T) {
	t.Parallel()
	for name, catchesUp := range map[string]bool{"it catches up": true, "it never shows the pod": false} {
		t.Run(name, func(t *testing.T) {
			withScraping(t, func(c *churn) {
				const failed = `sum(max_over_time(failed{namespace="shop"}[3m]))`
				c.advance(322)
				resume := c.stall(c.all[0])
				job := c.deploy("node-2", "shop", "backup-1")
				job.serves(fixed("failed 1\n"))
				c.advance(358)
				c.undeploy(job)
				c.advance(360)
				if catchesUp {
					resume()
					c.advance(363)
				} else {
					c.advance(385) // after the next confirmation
				}
				c.wantValue(failed, c.second(), "1")
			})
		})
	}
}

func TestPodThatNoAggregatorSawIsMissing(t *testing.T) {
	t.Parallel()
	for name, blind := range map[string]func(c *churn, during func()){
		"none runs": (*churn).withoutAggregators,
		"all watches stall": func(c *churn, during func()) {
			resumeFirst := c.stall(c.all[0])
			resumeSecond := c.stall(c.all[1])
			during()
			resumeSecond()
			resumeFirst()
		},
	} {
		t.Run(name, func(t *testing.T) {
			withScraping(t, func(c *churn) {
				unmonitored := c.deploy("node-2", "bank", "report-1")
				c.advance(200)
				c.undeploy(unmonitored)
				c.advance(322)
				blind(c, func() {
					job := c.deploy("node-2", "shop", "backup-1")
					c.advance(367)
					c.undeploy(job)
					c.advance(370)
				})
				c.advance(460)
				c.wantRefusal("no aggregator saw the pod in time", `sum(failed{namespace="shop"})`, 355)
				c.wantValue(`sum(failed{namespace="shop"})`, 400, "")
				c.wantRange(http.StatusOK, `sum(failed{namespace="bank"})`)
			})
		})
	}
}

func TestSumStaysWhileAMonitorIsEdited(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		c.deploySeveral(6, "backlog 100\n")
		c.advance(200)
		for i, team := range []string{"a", "b", "a"} { // The last edit precedes some scrapes of the second.
			const spec = `{"podMetricsEndpoints": [{"port": "http", "relabelings": [{"targetLabel": "team", "replacement": %q}]}]}`
			c.monitor("shop", "web", fmt.Sprintf(spec, team))
			for range []int{40, 10, 40}[i] {
				c.wait(time.Second)
				c.wantValue(`sum(backlog)`, c.second(), "600")
			}
		}
		c.wantValue(`sum(backlog{team="a"})`, c.second(), "600")
	})
}

func TestSumDoesNotDipWhileAnExporterIsRolledOut(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		exporter := c.deployQueue("node-1", "exporter-0")
		c.advance(200)
		for i, node := range []string{"node-2", "node-2", "node-3", "node-1"} {
			next := c.deployQueue(node, fmt.Sprint("exporter-", i+1))
			c.wait(2 * time.Second)
			c.undeploy(exporter)
			exporter = next
			for range 35 {
				c.wait(time.Second)
				c.wantValue(`clamp_max(sum(queue), 10)`, c.second(), "10")
			}
			c.wantValue(`sum(queue)`, c.second(), "10")
		}
	})
}

func TestSumStaysWhileADaemonSetIsRolledOut(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		deploy := func(name string) *application {
			a := c.deployQueue("node-1", name)
			c.edit(a.pod, func(p *core.Pod) {
				p.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "DaemonSet", Name: "exporter", Controller: new(true)}}
			})
			return a
		}
		first := deploy("exporter-a")
		c.advance(200)
		c.undeploy(first)
		c.advance(220)
		second := deploy("exporter-b")
		c.advance(300)
		for second := int64(200); second < 300; second += 2 {
			c.wantValue(`sum(queue)`, second, "10")
		}
		c.undeploy(second)
		c.advance(380)
		c.wantValue(`sum(queue)`, 380, "")
	})
}

// The pods of a StatefulSet are replaced one by one, so a new one does not succeed the next that stops.
func TestStatefulSetCountsNoPodTwice(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		deploy := func(node, name string) *application {
			a := c.deployQueue(node, name)
			c.edit(a.pod, func(p *core.Pod) {
				p.OwnerReferences = []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "StatefulSet", Name: "db", Controller: new(true)}}
			})
			return a
		}
		first := deploy("node-1", "db-0")
		c.advance(200)
		deploy("node-2", "db-1")
		c.wait(2 * time.Second)
		c.undeploy(first)
		c.wait(3 * time.Second)
		c.wantValue(`sum(queue{pod="db-0"})`, c.second(), "")
	})
}

func TestRefusedMonitorSparesTheOtherTargetsOfItsPods(t *testing.T) {
	t.Parallel()
	const (
		ofCart  = `{"selector": {"matchLabels": {"app": "cart"}}, "podMetricsEndpoints": [%s]}`
		refused = `{"port": "http", "path": "/stats", "oauth2": {"tokenUrl": "x"}}`
	)
	withScraping(t, func(c *churn) {
		c.monitor("shop", "web", fmt.Sprintf(ofCart, `{"port": "http"}, `+refused))
		c.monitor("shop", "sidecars", fmt.Sprintf(ofCart, refused))
		c.deployApp("node-1", "cart", "items 1\n")
		c.advance(300)
		for _, query := range []string{`items{pod="cart-0"}`, `items{pod!=""}`, `items{job="shop/web"}`} {
			c.wantValue("sum("+query+")", 300, "1")
		}
		for _, query := range []string{`stats{pod="cart-0"}`, `stats{job="shop/web"}`, `items{job="shop/sidecars"}`} {
			c.wantRefusal("refuses the PodMonitor shop/", "sum("+query+")", 300)
		}
	})
}
