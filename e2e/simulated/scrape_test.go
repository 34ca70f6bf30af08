package simulated

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/member/roster"
)

const (
	requestRate   = `round(sum(rate(http_requests_total[2m])), 0.001)`
	medianLatency = `histogram_quantile(0.5, sum by (le) (rate(http_request_duration_seconds_bucket[2m])))`
)

func TestScrapedSeriesOutliveTheirNode(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		first := c.deploy("node-1", "shop", "a")
		c.deploy("node-2", "shop", "b")
		c.advance(400)
		wantPast := func() {
			t.Helper()
			c.wantValue(requestRate, 360, "4")
			c.wantValue(medianLatency, 360, "0.55")
			c.wantValue(`count(up{job="shop/web", namespace="shop", container="app", endpoint="http"} == 1)`, 360, "2")
			c.wantValue(`count(http_request_duration_seconds_bucket{le="1.0", pod="a"})`, 360, "1")
			c.wantValue(`count(count by (job) (up))`, 360, "2")
		}
		wantPast()

		c.undeploy(first)
		c.advance(410)
		c.wantValue(`count(http_requests_total)`, 405, "1")
		c.wantValue(`count(up{job="shop/web"})`, 405, "1")

		c.advance(460)
		c.destroy("node-2")
		c.wait(repairWithin)
		c.restartAggregators()
		c.wait(repairWithin)
		wantPast()
		c.wantValue(`count(http_requests_total)`, 500, "")

		c.update("node-1")
		c.wait(2 * repairWithin)
		wantPast()
	})
}

func TestScrapedNamesAndTargets(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		c.deploy("node-1", "shop", "a")
		broken := c.deploy("node-2", "shop", "b")
		broken.serves(func(time.Duration) string { return "<html>" })
		c.deploy("node-3", "shop", "c").serves(func(time.Duration) string {
			return `{"queue.length", "a.b"="1", node="rabbit-0"} 1` + "\n" + `{"queue.length", "a.b"="1", a_b="2"} 1`
		})
		c.monitor("shop", "typo", `{"selector": {}, "podMetricsEndpoints": [{"port": "metrics"}]}`)
		c.advance(200)
		period := []string{"start", c.at(100), "end", c.at(190)}
		const ok = http.StatusOK
		c.wantResponse(ok, `"http_requests_total"`, "/api/v1/label/__name__/values", period...)
		c.wantResponse(ok, `"http_requests_total"`, "/api/v1/label/__name__/values")
		c.wantResponse(ok, `"code"`, "/api/v1/labels")
		c.wantResponse(ok, `["__name__","code","container","endpoint","instance","job","namespace","pod"]`, "/api/v1/labels", append(period, "match[]", "http_requests_total")...)
		c.wantResponse(ok, `["0.1","1.0"]`, "/api/v1/label/le/values", append(period, "match[]", `http_request_duration_seconds_bucket{le!="+Inf"}`)...)
		c.wantResponse(ok, `:8080"]`, "/api/v1/label/instance/values", append(period, "match[]", "http_requests_total")...)
		c.wantResponse(ok, `"rabbit-0"`, "/api/v1/label/node/values", period...)
		c.wantResponse(ok, "queue_length{a_b=", "/federate", "match[]", `{job="shop/web"}`)
		c.wantResponse(ok, "# 1 series are left out", "/federate", "match[]", `{job="shop/web"}`)
		c.wantResponse(ok, `"code":"200"`, "/api/v1/series", append(period, "match[]", `{job="shop/web"}`)...)
		c.wantResponse(ok, `{"http_requests_total":[{"type":"counter","help":"Requests that were served.","unit":""}]}`, "/api/v1/metadata", "metric", "http_requests_total")
		c.wantResponse(ok, `"type":"histogram"`, "/api/v1/metadata", "metric", "http_request_duration_seconds")
		c.wantResponse(ok, "# TYPE http_requests_total untyped\nhttp_requests_total{code=", "/federate", "match[]", `{job="shop/web"}`)
		c.wantResponse(ok, `"podMonitor/shop/web/0"`, "/api/v1/scrape_pools")
		for _, want := range []string{
			`"health":"up"`, `{"metric":"http_request_duration_seconds_bucket","series":3}`,
			`"lastError":"the scrape returned text/html; check the path and the port`,
			`pod shop/a and 2 others: no container declares the port \"metrics\"; they have http (8080)`,
		} {
			c.wantResponse(ok, want, "/api/v1/targets", "namespace", "shop")
		}
	})
}

func TestMonitorOfAllNamespacesIsExplainedWhenOnlySomeAreServed(t *testing.T) {
	t.Parallel()
	serveSome := func(c *churn) { c.flags = append(c.flags, "--namespaces=shop,"+trustedNamespace) }
	withScraping(t, func(c *churn) {
		c.monitor(trustedNamespace, "typo", `{"namespaceSelector": {"any": true}, "podMetricsEndpoints": [{"port": "metrics"}]}`)
		c.deploy("node-1", "shop", "a")
		c.advance(150)
		c.wantResponse(http.StatusOK, `"lacking":true`, "/api/v1/targets")
	}, serveSome)
}

// An API server has about this many series.
func TestAllSeriesOfALargeTargetCanBeSelected(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		var text strings.Builder
		for i := range 20_000 {
			fmt.Fprintf(&text, "m%d{i=\"%d\", path=%q} 1\n", i%2, i, strings.Repeat("x", 200))
		}
		c.monitor(trustedNamespace, "large", `{"selector": {}, "podMetricsEndpoints": [{"port": "http", "interval": "1m"}]}`)
		c.deploy("node-1", trustedNamespace, "large").serves(func(time.Duration) string { return text.String() })
		c.advance(120)
		c.wantValue(`max(count by (__name__) ({job="monitoring/large"}))`, 110, "10000")
	})
}

// The labels of a series stay the same if a monitor sets instance to the name of a StatefulSet's pod.
func TestScrapedSeriesMovesBetweenNodes(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		c.monitor("bank", "db", `{"selector": {}, "podMetricsEndpoints": [{"port": "http", "relabelings": [{"sourceLabels": ["pod"], "targetLabel": "instance"}]}]}`)
		db := c.deploy("node-1", "bank", "db-0")
		db.serves(func(time.Duration) string { return "connections 10\n" })
		c.advance(300)
		c.undeploy(db)
		c.deploy("node-2", "bank", "db-0").serves(func(time.Duration) string { return "connections 30\n" })
		c.advance(600)
		c.wantValue(`connections`, 290, "10")
		c.wantValue(`connections`, 400, "30")
		c.wantValue(`changes(connections[8m]) > 0`, 590, "1")
		c.wantValue(`sum(max_over_time(connections[8m]))`, 590, "30")
		c.wantValue(`sum(quantile_over_time(0.1, connections[8m]))`, 590, "10")
		c.wantValue(`quantile_over_time(0.9, connections[8m])`, 590, "30")
		c.wantValue(`min_over_time(connections[8m]) > 20`, 590, "")
		c.wantValue(`connections / min_over_time(connections[8m]) > 2`, 590, "3") // It is 1 on node-2 alone.
		c.wantValue(`max_over_time(connections[8m]) - min_over_time(connections[8m])`, 590, "20")
	})
}

func TestQuantilesWithAnOlderAgent(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		c.nodes["node-1"].lacks = roster.CanComputeQuantiles
		c.nodes["node-1"].restart(true)
		for _, node := range []string{"node-1", "node-2"} {
			c.deploy(node, "shop", "on-"+node).serves(func(age time.Duration) string {
				if age < 5*time.Minute {
					return "connections 10\n"
				}
				return "connections 30\n"
			})
		}
		c.advance(600)
		c.wantValue(`sum(quantile_over_time(0.1, connections[7m]))`, 590, "20")
		c.wantValue(`sum(quantile_over_time(0.9, connections[7m]))`, 590, "60")
		c.wantValue(`count(quantile_over_time(0.9, node_memory_working_set_bytes[7m]))`, 590, "3")
		c.wantValue(`sum(quantile_over_time(0.9, kube_node_info[7m]))`, 590, "3")
	})
}

func TestSlowlyScrapedSeriesLastFiveMinutes(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		c.monitor("bank", "slow", `{"selector": {}, "podMetricsEndpoints": [{"port": "http", "interval": "4m"}]}`)
		c.deploy("node-1", "bank", "report")
		c.advance(700)
		for second := int64(330); second < 690; second += 40 {
			c.wantValue(`count(http_requests_total)`, second, "1")
			c.wantValue(`up{namespace="bank"}`, second, "1")
		}
		c.wantValue(`count_over_time(up{namespace="bank"}[4m])`, 690, "1")
	})
}

func TestMissedScrapeIsReportedWhileItMatters(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		c.deploy("node-1", "shop", "a")
		c.advance(400)
		c.terminate("node-1")
		c.advance(450)
		c.nodes["node-1"].restart(true)
		c.advance(600)
		for _, query := range []string{"sum(http_requests_total)", "http_requests_total"} {
			c.wantRefusal("shop/a of job shop/web on node node-1", query, 449)
			c.wantResponse(http.StatusOK, "success", strictInstantPath, "query", query, "time", c.at(455)) // It has caught up.
		}
		c.wantValue(`round(sum(rate(http_requests_total[5m])), 0.001)`, 590, "2")
		c.wantResponse(http.StatusOK, "http_requests_total", "/strict/federate", "match[]", "http_requests_total")
	})
}

func TestSeriesContinueWhenATargetIsReplaced(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		web := c.deploy("node-1", "shop", "a")
		web.serves(func(time.Duration) string { return "lasting 1\nending 1\n" })
		c.advance(300)
		web.serves(func(time.Duration) string { return "lasting 1\n" })
		c.monitor("shop", "web", `{"selector": {}, "podMetricsEndpoints": [{"port": "other"}, {"port": "http"}]}`)
		c.advance(400)
		for second := int64(298); second < 340; second += 2 {
			c.wantValue(`lasting * on (pod) up{namespace="shop"}`, second, "1")
		}
		c.wantValue(`ending`, 340, "")
	})
}

func TestSeriesContinueWhenEndpointsAreSwapped(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		scrape := func(first, second string) {
			const endpoint = `{"port": "http", "path": "/%[1]s", "metricRelabelings": [{"action": "keep", "sourceLabels": ["__name__"], "regex": "%[1]s"}]}`
			c.monitor("shop", "web", `{"podMetricsEndpoints": [`+fmt.Sprintf(endpoint, first)+","+fmt.Sprintf(endpoint, second)+"]}")
		}
		scrape("a", "b")
		c.deploy("node-1", "shop", "web").serves(func(time.Duration) string { return "a 1\nb 2\n" })
		c.advance(300)
		scrape("b", "a")
		c.advance(400)
		for second := int64(298); second < 370; second += 2 {
			c.wantValue(`a + b`, second, "3")
		}
	})
}

func TestTenantCannotForgeSeries(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		c.monitor("evil", "all", `{"selector": {}, "namespaceSelector": {"any": true}, "podMetricsEndpoints": [{"port": "http", "honorLabels": true}]}`)
		c.monitor(trustedNamespace, "gpu", `{"selector": {}, "podMetricsEndpoints": [{"port": "http", "honorLabels": true}]}`)
		c.deploy("node-1", "shop", "a")
		c.deploy("node-2", "evil", "e").serves(func(time.Duration) string {
			return strings.Join([]string{
				`http_requests_total{namespace="shop", pod="a"} 1e9`,
				`up{job="kubelet", metrics_path="/metrics", node="node-1"} 0`,
				`go_goroutines{job="kubelet"} 1`,
				`kube_pod_status_ready{pod="forged", condition="false"} 1`,
				`ALERTS{alertname="Forged"} 1`,
			}, "\n")
		})
		c.deploy("node-3", trustedNamespace, "exporter").serves(func(time.Duration) string { return `gpu_used{namespace="shop", pod="a"} 1` })
		c.advance(200)
		c.wantValue(`count(http_requests_total{namespace="shop"})`, 190, "1")
		c.wantValue(`count(http_requests_total{namespace="evil", exported_namespace="shop"})`, 190, "1")
		c.wantValue(`count(up{job="evil/all"})`, 190, "1")
		c.wantValue(`min(up)`, 190, "1")
		c.wantValue(`count({namespace="evil", job=~".+", __name__=~"go_.+|kube_pod_status_ready|ALERTS", job!="kube-state-metrics"})`, 190, "")
		c.wantValue(`gpu_used{namespace="shop"}`, 190, "1") // on a node without pods of shop
		c.wantResponse(http.StatusOK, "refused 4 samples", "/api/v1/targets", "namespace", "evil")
	})
}

func TestTimeWithoutScrapingIsReported(t *testing.T) {
	t.Parallel()
	const warning = http.StatusOK
	t.Run("old agent", func(t *testing.T) {
		withScraping(t, func(c *churn) {
			c.nodes["node-1"].lacks = roster.CanServeScraped
			c.nodes["node-1"].restart(true)
			c.deploy("node-1", "shop", "a")
			c.advance(300)
			c.wantResponse(warning, "too old", "/api/v1/query", "query", "sum(http_requests_total)")
			c.wantResponse(warning, "too old to scrape", "/api/v1/targets")
		})
	})
	t.Run("but not that of an installation", func(t *testing.T) {
		withScraping(t, func(c *churn) {
			c.advance(400)
			c.wantAbsent("/api/v1/query?query=max_over_time(http_requests_total[1h])", "no agent was scraping", `"result":[]`)
		}, func(c *churn) {
			c.deploy("node-1", "shop", "a")
			time.Sleep(time.Minute)
		})
	})
	t.Run("no aggregator", func(t *testing.T) {
		withScraping(t, func(c *churn) {
			c.deploy("node-1", "shop", "a")
			c.advance(120)
			for _, a := range c.all {
				a.close()
			}
			c.advance(200)
			c.nodes["node-1"].restart(true)
			c.advance(300)
			c.deploy("node-2", "shop", "b")
			c.advance(600)
			for _, a := range c.all {
				a.start()
			}
			c.advance(800)
			c.wantResponse(warning, `"2"]`, "/api/v1/query", "query", requestRate, "time", c.at(590))
			c.wantResponse(warning, "new pods may not have been scraped", "/api/v1/query", "query", requestRate, "time", c.at(590))
			c.wantValue(`round(sum(rate(http_requests_total{pod="a", namespace="shop"}[2m])), 0.001)`, 290, "2")
			c.wantValue(requestRate, 790, "4")
		})
	})
}

func TestAlertsAboutScrapedSeries(t *testing.T) {
	t.Parallel()
	withScraping(t, func(c *churn) {
		c.deploy("node-1", "shop", "a").serves(func(time.Duration) string { return "not metrics" })
		c.deployUnusable()
		c.advance(1600)
		c.wantResponse(http.StatusOK, `"alertname":"ScrapeTargetDown","job":"shop/web","namespace":"shop"`, "/api/v1/alerts")
		c.wantValue(`count(ALERTS{alertname="ScrapeTargetDown", alertstate="firing"})`, 1590, "1")
		c.checkUnusable()
	}, (*churn).addStack, (*churn).addUnusable)
}

func TestAlertAboutAScrapedSeriesHoldsWhileItsNodeIsMissing(t *testing.T) {
	t.Parallel()
	rules := filepath.Join(t.TempDir(), "rules.yaml")
	const text = `groups: [{name: app, interval: 30s, rules: [{alert: Busy, expr: "http_requests_total > 0"}, {alert: NoAPIServer, expr: 'absent(up{job="apiserver"})'}]}]`
	if err := os.WriteFile(rules, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	withScraping(t, func(c *churn) {
		c.deploy("node-1", "shop", "a")
		c.advance(300)
		c.wantValue(`count(ALERTS{alertstate="firing"})`, 290, "2")
		c.wantResponse(http.StatusOK, "has not scraped the job apiserver", "/api/v1/alerts")
		c.powerOff("node-1")
		c.advance(900)
		c.wantResponse(http.StatusOK, "its target is not scraped", "/api/v1/alerts")
	}, func(c *churn) { c.flags = append(c.flags, "--alert-rules="+rules, "--alert-builtin=false") })
}
