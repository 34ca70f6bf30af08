package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"
	"github.com/prometheus/prometheus/prompb"

	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
	"github.com/rollcall-metrics/rollcall/pkg/testing/promtest"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// checkAlertsWithPrometheus replays the built-in alerts over the demo's history. The rule engine of
// Prometheus 3 gets the same samples, and must have the same firing alerts at each evaluation. It runs in
// promtool, because a server evaluates only in real time.
func checkAlertsWithPrometheus(r *running) {
	t := r.t
	promtool := os.Getenv("ROLLCALL_PROMTOOL")
	if promtool == "" {
		testenv.Missing(t, "set ROLLCALL_PROMTOOL to the path of Prometheus 3's promtool")
	}
	var listed promtest.Rules
	r.eventually("the rules are loaded", func() bool {
		return json.Unmarshal([]byte(body(t, r.url()+"/api/v1/rules")), &listed) == nil && len(listed.Data.Groups) > 0
	})
	// promtool evaluates all groups of a test at one interval.
	byInterval := map[int64][]promtest.Group{}
	for _, g := range listed.Data.Groups {
		byInterval[int64(g.Interval)] = append(byInterval[int64(g.Interval)], g)
	}
	fired := map[string]int{}
	for interval, groups := range byInterval {
		c := &ruleComparison{running: r, groups: groups, interval: interval, start: r.story.Begin / interval * interval, end: r.story.Now / interval * interval}
		c.run(promtool, fired)
	}
	t.Logf("the periods in which alerts fired: %v", fired)
	for _, name := range []string{"ContainerCrashLooping", "ContainerOOMKilled", "ContainerCPUThrottled", "ContainerNearMemoryLimit", "PodsUnschedulable", "NodeNotReady", "VolumeAlmostFull"} {
		if fired[name] == 0 {
			t.Errorf("%s never fired, so the comparison shows nothing about it", name)
		}
	}
}

// A ruleComparison compares groups of rules that have the same interval. Its times are in seconds.
type ruleComparison struct {
	*running
	groups               []promtest.Group
	interval, start, end int64
}

// run lets promtool check Rollcall's replay, and counts the periods of each rule in fired.
func (c *ruleComparison) run(promtool string, fired map[string]int) {
	replayed := c.replay()
	var test bytes.Buffer
	fmt.Fprintf(&test, "rule_files: [rules.yaml]\nevaluation_interval: %ds\ntests:\n- interval: %ds\n  start_timestamp: %d\n  input_series:\n", c.interval, storySlot, c.start)
	var names struct{ Data []string }
	if err := json.Unmarshal([]byte(body(c.t, c.url()+"/api/v1/label/__name__/values")), &names); err != nil {
		c.t.Fatal(err)
	}
	rules, samples := promtest.RuleFile(c.groups), 0
	words := regexp.MustCompile(`[\w:]+`).FindAllString(strings.ReplaceAll(string(rules), `\n`, " "), -1)
	for _, metric := range names.Data {
		if slices.Contains(words, metric) {
			for _, series := range c.read(metric) {
				samples += len(series.Samples)
				c.writeSeries(&test, series)
			}
		}
	}

	test.WriteString("  promql_expr_test:\n")
	for at := c.start; at <= c.end; at += c.interval {
		fmt.Fprintf(&test, "  - expr: ALERTS{alertstate=\"firing\"}\n    eval_time: %ds\n    exp_samples:\n", at-c.start)
		for _, rule := range replayed {
			for _, a := range rule.Alerts {
				if slices.ContainsFunc(a.Periods, func(p alerts.Period) bool { return p.From.Unix() <= at && (p.To.IsZero() || at < p.To.Unix()) }) {
					series := labels.NewBuilder(a.Labels).Set("__name__", "ALERTS").Set("alertstate", "firing").Labels()
					fmt.Fprintf(&test, "    - {labels: %q, value: 1}\n", series)
				}
			}
		}
	}
	for _, rule := range replayed {
		fired[rule.Name] += rule.Fired
	}

	dir := c.t.TempDir()
	for name, content := range map[string][]byte{"rules.yaml": rules, "test.yaml": test.Bytes()} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			c.t.Fatal(err)
		}
	}
	out, err := exec.CommandContext(c.t.Context(), promtool, "test", "rules", filepath.Join(dir, "test.yaml")).CombinedOutput()
	c.t.Logf("%d rules, %d samples, %d evaluations from %v", len(replayed), samples, (c.end-c.start)/c.interval+1, time.Unix(c.start, 0))
	if err != nil {
		c.t.Errorf("promtool: %v; %d evaluations differ (exp is Rollcall):\n%.6000s", err, bytes.Count(out, []byte("exp: ")), out)
	}
}

// replay returns when each alert fires in Rollcall.
func (c *ruleComparison) replay() []alerts.ReplayedRule {
	form := url.Values{"rules": {string(promtest.RuleFile(c.groups))}, "start": {fmt.Sprint(c.start)}, "end": {fmt.Sprint(c.end)}, "timeout": {"1m"}}
	var response struct{ Data alerts.Replay }
	text := c.post("/api/v1/rules/replay", "application/x-www-form-urlencoded", []byte(form.Encode()))
	if err := json.Unmarshal(text, &response); err != nil {
		c.t.Fatal(err)
	}
	for _, rule := range response.Data.Rules {
		listed := 0
		for _, a := range rule.Alerts {
			listed += len(a.Periods)
		}
		// The demo lacks some sources. Prometheus must then not fire either.
		if unavailable := len(rule.Missing) > 0 || strings.Contains(rule.Error, "the source was off"); unavailable {
			c.t.Logf("%s is not evaluated: %s", rule.Name, rule.Error)
		} else if listed != rule.Fired || rule.Error != "" {
			c.t.Errorf("%s: %d of %d periods are listed; error %q", rule.Name, listed, rule.Fired, rule.Error)
		}
	}
	return response.Data.Rules
}

// read returns the samples of a metric by remote read.
func (c *ruleComparison) read(metric string) []*prompb.TimeSeries {
	request, err := (&prompb.ReadRequest{Queries: []*prompb.Query{{
		StartTimestampMs: 1000 * c.start, EndTimestampMs: 1000 * c.end, Matchers: []*prompb.LabelMatcher{{Name: "__name__", Value: metric}},
	}}}).Marshal()
	if err != nil {
		c.t.Fatal(err)
	}
	var response prompb.ReadResponse
	message, err := s2.Decode(nil, c.post("/api/v1/read", "application/x-protobuf", s2.EncodeSnappy(nil, request)))
	if err == nil {
		err = response.Unmarshal(message)
	}
	if err != nil {
		c.t.Fatalf("read %s: %v", metric, err)
	}
	return response.Results[0].Timeseries
}

func (c *ruleComparison) post(path, contentType string, content []byte) []byte {
	patient := client()
	patient.Timeout = 2 * time.Minute
	resp, err := patient.Post(c.url()+path, contentType, bytes.NewReader(content))
	if err != nil {
		c.t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		c.t.Fatalf("%s: %s, %v: %.500s", path, resp.Status, err, text)
	}
	return text
}

// writeSeries writes a series in promtool's notation, which has one value or a blank for each slot.
func (c *ruleComparison) writeSeries(w io.Writer, series *prompb.TimeSeries) {
	set := map[string]string{}
	for _, l := range series.Labels {
		set[l.Name] = l.Value
	}
	bySlot := map[int64]string{}
	for _, s := range series.Samples {
		if s.Timestamp%(1000*storySlot) != 0 {
			c.t.Fatalf("%v has a sample at %d ms, which is not the start of a slot", set, s.Timestamp)
		}
		text := fmt.Sprint(s.Value)
		if value.IsStaleNaN(s.Value) {
			text = "stale"
		}
		bySlot[(s.Timestamp/1000-c.start)/storySlot] = text
	}
	values := slices.Repeat([]string{"_"}, int(slices.Max(append(slices.Collect(maps.Keys(bySlot)), 0))+1))
	for slot, text := range bySlot {
		values[slot] = text
	}
	fmt.Fprintf(w, "  - {series: %q, values: %q}\n", labels.FromMap(set), strings.Join(values, " "))
}
