package main

import (
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/fleet/story"
)

// lastScrapesLost matches a response whose only warning is about the target on the node that has died.
var lastScrapesLost = regexp.MustCompile(`"warnings":\["PromQL warning: the result lacks [^"]*catalog[^"]*node-4[^"]*"\]`)

// checkScrapes checks the story's targets, and the series of its applications.
func checkScrapes(r *running, incidents map[string]story.Incident) {
	t := r.t
	query := func(query string, at int64, want string) string {
		t.Helper()
		got := body(t, fmt.Sprintf("%s/api/v1/query?time=%d&query=%s", r.url(), at, url.QueryEscape(query)))
		if !strings.Contains(got, `,"`+want+`"]`) {
			t.Errorf("%s at %d: got %s, want %s", query, at, got, want)
		}
		return got
	}
	const (
		failing = `round(100 * sum(rate(http_requests_total{job="checkout", code="500"}[30m])) / sum(rate(http_requests_total{job="checkout"}[30m])))`
		slow    = `histogram_quantile(0.9, sum by (le) (rate(http_request_duration_seconds_bucket{job="checkout"}[30m]))) > bool 0.25`
	)
	const minute, hour, lookback = 60, 3600, 300
	rollout, died := incidents["rollout"].At, incidents["node_died"]
	for _, c := range []struct {
		query      string
		at, window int64
		want       string
	}{
		{`count(count_over_time(up{job="mailer"}[5m]))`, died.At + minute, 5 * minute, "1"},
		{failing, rollout, 30 * minute, "0"},
		{failing + " >= bool 3", rollout + hour, 30 * minute, "1"},
		{slow, rollout, 30 * minute, "0"},
		{slow, rollout + hour, 30 * minute, "1"},
		{`count(up{job="checkout"})`, rollout + 3*minute, lookback, "3"}, // The series of the old pods have ended.
		{`count(http_requests_total{job="catalog", code="200"})`, died.At, lookback, "2"},
		{`min(count_over_time(up{job="catalog"}[30m]))`, died.At, 30 * minute, "120"},
		{`count_over_time(up{job="mailer"}[1d])`, r.story.Now - storySlot, 24 * hour, "5760"},
		{`max_over_time(up{job="mailer"}[1h])`, r.story.Now - storySlot, hour, "0"},
	} {
		got := query(c.query, c.at, c.want)
		// The dead node may have lost the scrapes of the slot after its last sample. The time of day
		// decides which windows contain that slot.
		spansLoss := c.at >= died.At+storySlot && c.at-c.window < died.At+2*storySlot
		expected := spansLoss && lastScrapesLost.MatchString(got)
		if strings.Contains(got, `"warnings"`) && !expected {
			t.Errorf("%s at %d: unexpected warning in %s; node-4 died at %d", c.query, c.at, got, died.At)
		}
	}
	if got := query(`group(count_over_time(up{job="catalog"}[5m]))`, died.At+60, "1"); !lastScrapesLost.MatchString(got) {
		t.Errorf("got %s, want a warning about the last scrapes of the dead node", got)
	}

	var targets string
	r.eventually("all targets have been scraped", func() bool {
		targets = body(t, r.url()+"/api/v1/targets")
		return !strings.Contains(targets, `"health":"unknown"`)
	})
	for _, want := range []string{"connect: connection refused", `no Service in data matches the selector \"app=postgres-exporter\"`} {
		if !strings.Contains(targets, want) {
			t.Errorf("the targets lack %s: %s", want, targets)
		}
	}

	// The scraper continues the series of the past.
	now := time.Now().Unix() + 1
	query(`count(count_over_time(http_requests_total{job="checkout"}[10m]))`, now, "18")
	query(`count(count_over_time(http_request_duration_seconds_bucket{job="checkout"}[10m]))`, now, "72")
	query(`sum(resets(http_requests_total[10m]))`, now, "0")
	query(`min(count_over_time(http_requests_total[10m])) >= bool 39`, now, "1")
}
