package main

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/harness/panels"
)

var receivedMetric = regexp.MustCompile(`(?m)^rollcall_agents_received_bytes_total (\S+)$`)

// receivedBytes returns the bytes that the first aggregator has received from all agents.
func (r *running) receivedBytes() float64 {
	r.t.Helper()
	match := receivedMetric.FindStringSubmatch(body(r.t, "http://"+r.aggregators[0].cfg.MetricsListen+"/metrics"))
	if match == nil {
		r.t.Fatal("the aggregator does not count the received bytes")
	}
	bytes, err := strconv.ParseFloat(match[1], 64)
	if err != nil {
		r.t.Fatal(err)
	}
	return bytes
}

// The count includes the newest values, which the aggregator fetches once in each slot.
func TestDayOfFleetDashboard(t *testing.T) {
	t.Parallel()
	const nodes, maxPoints, maxBytesPerNode = 4, 150, 60_000
	queries, err := panels.Read("", "../../manifests/chart/files/grafana/fleet.json")
	if err != nil {
		t.Fatal(err)
	}
	day := panels.Range{Length: 24 * time.Hour, Step: 2 * time.Minute}
	for _, q := range queries {
		if points := int(day.Length/day.StepOf(q)) + 1; !q.Instant && points > maxPoints {
			t.Errorf("the graph %q has %d points, want at most %d", q.Panel, points, maxPoints)
		}
	}

	r := startFleet(t, 65, virtualConfig(65, nodes, 1))
	before := r.receivedBytes()
	responses, err := day.Load(t.Context(), queries, time.Now(), func(_ context.Context, route string, params url.Values) ([]byte, error) {
		return fetch(fmt.Sprintf("%s/api/v1/%s?%s", r.url(), route, params.Encode()))
	})
	if err != nil {
		t.Fatal(err)
	}
	perNode := (r.receivedBytes() - before) / nodes
	for i, q := range queries {
		if !q.Instant && !strings.Contains(string(responses[i]), `"values"`) {
			t.Errorf("the graph %q is empty: %.300s", q.Panel, responses[i])
		}
	}
	t.Logf("each node has sent %.0f bytes", perNode)
	if perNode > maxBytesPerNode {
		t.Errorf("want at most %d bytes", maxBytesPerNode)
	}
}

func fetch(url string) ([]byte, error) {
	resp, err := client().Get(url)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return io.ReadAll(resp.Body)
}
