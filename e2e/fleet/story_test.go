package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
	"github.com/rollcall-metrics/rollcall/e2e/fleet/story"
	"github.com/rollcall-metrics/rollcall/e2e/harness/child"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// TestDemo_Slow runs its checks on one fleet like that of make demo. Those that inject faults come after those
// that expect complete results about the present.
func TestDemo_Slow(t *testing.T) {
	testenv.Slow(t, "writes a day of history, and waits for slots of 15 s")
	plugin := filepath.Join(t.TempDir(), "kubectl-rollcall")
	if err := child.Build(t.Context(), plugin, "../../aggregator/kubectl-rollcall"); err != nil {
		t.Fatal(err)
	}
	// It is noon in this zone, so the nightly incidents are not part of the last hour. The sign of these
	// names is that of POSIX: Etc/GMT+1 is behind UTC.
	zone, err := time.LoadLocation(fmt.Sprintf("Etc/GMT%+d", time.Now().UTC().Hour()-12))
	if err != nil {
		t.Fatal(err)
	}
	first := make(chan error, 1)
	r := startFleet(t, 61, Config{Story: true, Copies: 2, Pods: podsOfNode, Resolution: defaultSlots, zone: zone}, func(f *Fleet) {
		// The tutorial shows a dead node, so the aggregator detects failures as in the demo.
		f.aggregators[0].cfg.Roster.Timing = f.timing()
		f.aggregators[0].cfg.Fanout.NodeTimeout = 5 * time.Second
		go func() { first <- firstResponse(t.Context(), f.aggregators[0].url()+"/api/v1/problem?partial=deny") }()
	})
	if err := <-first; err != nil {
		t.Errorf("the first response: %v", err)
	}
	r.step("story", checkStory)
	r.step("manual", func(r *running) { checkManual(r, plugin) })
	r.step("alerts agree with Prometheus", checkAlertsWithPrometheus)
	r.step("node replaced", checkReplacedNode)
}

// step runs a check as a subtest.
func (r *running) step(name string, check func(*running)) {
	r.t.Run(name, func(t *testing.T) { check(&running{r.Fleet, t, r.admin}) })
}

// decode gets a URL, and decodes its JSON.
func (r *running) decode(url string, into any) {
	r.t.Helper()
	if text := body(r.t, url); json.Unmarshal([]byte(text), into) != nil {
		r.t.Fatalf("%s: %.300s", url, text)
	}
}

// checkStory checks that the events, alerts and samples show the story's incidents.
func checkStory(r *running) {
	t := r.t
	var listed struct{ Incidents []story.Incident }
	r.decode(r.admin+"/story", &listed)
	incidents := map[string]story.Incident{}
	for _, i := range listed.Incidents {
		incidents[i.Name] = i
	}
	checkStarts(r, incidents)

	var day struct {
		Events []struct {
			Time               int64
			Type, Name, Reason string
		}
		Coverage map[string]json.RawMessage
	}
	r.decode(fmt.Sprintf("%s/api/v1/event?start=%d&end=%d&limit=1000", r.url(), r.story.Begin, r.story.Now), &day)
	if c := day.Coverage; string(c["complete"]) != "true" || c["knownSince"] != nil || c["unwatched"] != nil || c["gaps"] != nil {
		t.Errorf("the coverage of the day is %s", c)
	}
	found := map[string]bool{}
	for _, e := range day.Events {
		found[e.Type+" "+e.Name], found[e.Reason+" "+e.Name] = true, true
	}
	died := incidents["node_died"]
	for _, want := range []string{
		"oom_kill " + incidents["leak"].Pod, "rollout checkout", "restart " + incidents["crash_loop"].Pod, "FailedScheduling " + incidents["pending"].Pod,
		"SystemOOM " + died.Node, "node_lost " + died.Node, "node_deleted " + died.Node, "node_added " + died.Replacement, "eviction " + died.Pod,
	} {
		if !found[want] {
			t.Errorf("the events lack %s", want)
		}
	}

	var list struct{ Data alerts.List }
	r.eventually("alerts are firing", func() bool {
		r.decode(r.url()+"/api/v1/alerts", &list)
		return list.Data.Total > 0
	})
	var firing []string
	for _, a := range list.Data.Alerts {
		// These alerts have no backfill, so they begin up to two minutes after the others.
		if slices.Contains([]string{"WorkloadRolloutRegressed", "WorkloadRequestsFailing"}, a.Labels.Get("alertname")) {
			continue
		}
		firing = append(firing, fmt.Sprint(a.State, " ", a.Labels.Get("alertname"), " ", a.Object.Name))
	}
	if want := []string{
		"firing ContainerCrashLooping " + incidents["crash_loop"].Pod, "firing VolumeAlmostFull " + incidents["volume_full"].Claim,
		"firing WorkloadDown mailer", "firing AutoscalerFailing encoder", "firing ContainerNearMemoryLimit " + incidents["near_limit"].Pod,
		"firing DeploymentReplicasMissing mailer", "firing PodsUnschedulable ", "firing ScrapeTargetDown ",
		"firing ContainerCPUThrottled " + incidents["throttled"].Pod, "firing Watchdog ",
	}; !slices.Equal(firing, want) {
		t.Errorf("the alerts are %q, want %q", firing, want)
	}

	night := body(t, fmt.Sprintf("%s/api/v1/alerts/history?start=%d&end=%d", r.url(), died.At, died.To))
	if !strings.Contains(night, "NodeNotReady") || strings.Contains(night, "warnings") {
		t.Errorf("the alerts of the night are %s", night)
	}

	if rules := body(t, r.url()+"/api/v1/rules"); strings.Contains(rules, `"warning":`) {
		t.Errorf("a rule was evaluated with incomplete data: %s", rules)
	}

	// The history that was written without an agent joins the samples that it takes.
	r.awaitSlots(r.nodes[0], 1)
	for _, span := range []struct {
		node     string
		from, to int64
	}{
		{died.Node, died.From, died.At},
		{incidents["leak"].Node, incidents["leak"].At - 300, incidents["leak"].At + 300},
		{"node-1", r.story.Now - 300, r.story.Now + 15},
	} {
		n, err := r.node(span.node)
		if err != nil {
			t.Fatal(err)
		}
		if compared := judgeNode(t, r.url(), n, span.from, span.to, 30); compared < 300 {
			t.Errorf("%v: compared %d points", span, compared)
		}
	}

	// The labelled series cover the day, those of the dead node included.
	for query, want := range map[string]string{
		`count(count_over_time(node_load1[1d]))`:                                                                           "5",
		`sum(count_over_time(node_load1{node="node-1"}[1d]))`:                                                              "1440",
		`round(max(rate(container_cpu_cfs_throttled_periods_total[5m]) / rate(container_cpu_cfs_periods_total[5m])), 0.1)`: "0.8",
	} {
		if got := body(t, fmt.Sprintf("%s/strict/api/v1/query?time=%d&query=%s", r.url(), r.story.Now, url.QueryEscape(query))); !strings.Contains(got, `,"`+want+`"]`) {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}

	checkScrapes(r, incidents)
}

func checkReplacedNode(r *running) {
	r.remove(r.nodes[2])
	r.order("/nodes")
	r.eventually("node-3 and its pods are gone, and node-6 has joined", func() bool {
		var a struct {
			Data struct {
				Result []struct{ Metric map[string]string }
			}
		}
		r.decode(r.url()+"/api/v1/query?query="+url.QueryEscape(`kube_pod_info{node="node-3"} or kube_node_info{node=~"node-[36]"}`), &a)
		_, latest := ask(r.t, r.url()+"/api/v1/node?latest=true")
		return len(a.Data.Result) == 1 && a.Data.Result[0].Metric["node"] == "node-6" && latest.Coverage.Complete && len(latest.Nodes) == 4
	})
}

// firstResponse sends a request as soon as the port is open, and returns the API's error.
func firstResponse(ctx context.Context, url string) error {
	for {
		err := succeeds(ctx, url)
		if !errors.Is(err, syscall.ECONNREFUSED) {
			return err
		}
		time.Sleep(10 * time.Millisecond)
	}
}
