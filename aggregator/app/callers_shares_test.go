package app_test

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// shareFlags are the flags of a cluster that shares series.
var shareFlags = []string{
	"--scrape",
	`--scrape-share={__name__=~"aws_.+", namespace="platform", job="cloudwatch"}`,
	`--scrape-share={__name__=~"ingress_.+", namespace="platform"} by exported_namespace`,
	`--scrape-share=probe_success{namespace="", job="public"}`,
}

// scraped returns the scraped series of a node. All series that shop may not read have "safe" in a label, and depend on c.vault.
func (c *cluster) scraped(node string) *labelledtest.Memory {
	always := period.Set{{From: c.begin, To: c.begin + 3600}}
	m := &labelledtest.Memory{Collected: []labelled.Collection{{Source: labelled.Scrape, Interval: resolution, Enabled: always, Stored: always}}}
	if node != "node-1" {
		return m
	}
	all := []labelled.Sample{
		labelledtest.Sample("aws_depth", 5, "namespace", "platform", "job", "cloudwatch", "item", "public-queue"),
		labelledtest.Sample("ingress_requests", 7, "namespace", "platform", "exported_namespace", "shop", "item", "cart-host"),
		labelledtest.Sample("probe_success", 1, "job", "public", "item", "public-site"),
	}
	for i := range c.vault {
		safe := fmt.Sprint("safe", i)
		hidden := func(metric string, pairs ...string) {
			all = append(all, labelledtest.Sample(metric, float64(100*c.vault), append(pairs, "item", safe, safe, "yes")...))
		}
		hidden("aws_depth", "namespace", "platform", "job", "billing")
		hidden("aws_"+safe, "namespace", "platform", "job", "billing")
		hidden("ingress_requests", "namespace", "platform", "exported_namespace", "vault")
		hidden("ingress_"+safe, "namespace", "platform", "exported_namespace", "vault")
		hidden("ingress_requests", "namespace", "platform")
		hidden("platform_keys", "namespace", "platform", "job", "cloudwatch", "exported_namespace", "shop")
		hidden("probe_success", "job", "private")
		// A tenant imitates the shared series.
		hidden("aws_depth", "namespace", "vault", "job", "cloudwatch")
		hidden("ingress_requests", "namespace", "vault", "exported_namespace", "shop")
		hidden("probe_success", "namespace", "vault", "job", "public")
	}
	for _, sample := range all {
		s := labelled.Series{Labels: sample.Labels, Source: labelled.Scrape, Interval: resolution}
		for at := c.begin; at < c.begin+3600; at += 15 {
			s.Points = append(s.Points, aggregate.Point{T: at * 1000, V: sample.V})
		}
		m.Series = append(m.Series, s)
	}
	return m
}

// sharedRequests returns requests for shared series. The responses to revealing contain the label item of the series in a metric.
func sharedRequests(begin int64, metric string) (revealing, others []string) {
	at := fmt.Sprint(begin + 40*60)
	span := fmt.Sprintf("start=%d&end=%d", begin+10*60, begin+40*60)
	queries := func(text string) []string {
		text = url.QueryEscape(fmt.Sprintf(text, metric))
		return []string{"/api/v1/query?time=" + at + "&query=" + text, "/api/v1/query_range?step=60&" + span + "&query=" + text}
	}
	listings := func(selector string) []string {
		match := "?match[]=" + url.QueryEscape(fmt.Sprintf(selector, metric))
		others = append(others, "/api/v1/labels"+match, "/api/v1/label/__name__/values"+match, "/api/v1/label/namespace/values"+match)
		return []string{"/api/v1/series" + match, "/api/v1/label/item/values" + match, "/federate" + match}
	}
	rules := fmt.Sprintf(`{groups: [{name: g, rules: [{alert: A, expr: "sum by (item) (%s)"}]}]}`, metric)
	revealing = slices.Concat(
		queries(`%s`), queries(`sum by (item) (%s)`), queries(`topk(1, max_over_time(%s[5m]))`), queries(`%s{namespace=~"platform|"} > 0`),
		listings(`%s`), listings(`{__name__=~"%.4s.+"}`),
		[]string{post + "/api/v1/read?match=" + metric, "/api/v1/rules/replay?" + span + "&namespace=shop&rules=" + url.QueryEscape(rules)},
	)
	hidden := slices.Concat(
		queries(`sum(%s)`), queries(`count(%s{namespace="platform"})`), queries(`%s{namespace="vault"}`), queries(`sum(%s{exported_namespace="vault"})`),
		queries(`absent(%s{item="safe1"})`), listings(`%s{exported_namespace!="shop"}`), listings(`{__name__!="%s", namespace="platform"}`),
	)
	return revealing, append(others, hidden...)
}

func TestCallersSeeOnlySharedSeries(t *testing.T) {
	testCallersSeeOnlySharedSeries(t, map[string]string{"ingress_requests": "cart-host"})
}

func TestCallersSeeOnlySharedSeries_Slow(t *testing.T) {
	testenv.Slow(t, "sends thousands of requests")
	testCallersSeeOnlySharedSeries(t, map[string]string{"aws_depth": "public-queue", "probe_success": "public-site"})
}

// A tenant gets the shared series on each route. No response depends on the series that a share excludes. items has the label item
// of the series that shop may read, by metric.
func testCallersSeeOnlySharedSeries(t *testing.T, items map[string]string) {
	answersOf := func(c *cluster) map[string]map[string]string {
		return answers(t, func(all []string, routeOf func(string) string) []string {
			all = append(firstOfEachRoute(all, routeOf), "/api/v1/labels", "/api/v1/label/__name__/values", "/api/v1/label/item/values", "/federate")
			for metric := range items {
				revealing, others := sharedRequests(c.begin, metric)
				all = slices.Concat(all, revealing, others)
			}
			return all
		}, c)
	}
	c := &cluster{vault: 1, busy: 1, shares: true}
	one, other := answersOf(c), answersOf(&cluster{vault: 2, busy: 1, shares: true})
	readers := []string{"tenant", "manager", "list of shop"}
	for metric, item := range items {
		revealing, _ := sharedRequests(c.begin, metric)
		for _, path := range revealing {
			for _, name := range readers {
				if !strings.Contains(one[name][path], item) {
					t.Errorf("%s lacks %s by %s:\n%.600s", name, item, path, one[name][path])
				}
			}
		}
	}
	for path, got := range one["tenant"] {
		namesExporter := strings.Contains(path, "count%28") && strings.Contains(path, url.QueryEscape(`{namespace="platform"}`))
		if namesExporter && !strings.Contains(path, "probe_success") && !strings.Contains(got, "only the shared series") {
			t.Errorf("the tenant lacks the note about the share by %s:\n%.600s", path, got)
		}
	}
	for name, hidden := range map[string][]string{
		"tenant": {"safe"}, "manager": {"safe"}, "list of shop": {"safe"}, "banker": {"cart-host", "billing", "private", "platform_keys"},
		"operator": {"cart-host", "public-queue"}, "list of nodes": {"cart-host", "public-queue"},
		"nobody": {"safe", "cart-host", "public-"}, noCaller: {"safe", "cart-host", "public-"},
	} {
		for path, got := range one[name] {
			for _, secret := range hidden {
				if strings.Contains(got, secret) && !strings.Contains(path, secret) {
					t.Errorf("%s finds %s by %s:\n%.600s", name, secret, path, got)
				}
			}
			if slices.Contains(hidden, "safe") && got != other[name][path] {
				t.Errorf("%s can tell by %s:\n%.600s\n%.600s", name, path, got, other[name][path])
			}
		}
	}
}
