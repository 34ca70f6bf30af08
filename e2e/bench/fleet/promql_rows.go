package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"os/exec"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/bench/child"
	"github.com/rollcall-metrics/rollcall/e2e/bench/meter"
	"github.com/rollcall-metrics/rollcall/e2e/bench/report"
)

// promqlRows are the rows of what clients of a Prometheus ask.
func promqlRows() []*report.Row {
	return []*report.Row{
		{Key: "promql/hour", What: "all containers by namespace, 1 h: aggregator's CPU", Unit: "ms", Target: 1500},
		{Key: "promql/hour-memory", What: "– peak memory above idle", Unit: "MiB", Target: 100},
		{Key: "promql/hour-agent", What: "– an agent's CPU", Unit: "ms", Target: 2},
		{Key: "promql/hour-wall", What: "– time, with all agents on the same cores", Unit: "s"},
		{Key: "promql/now", What: "all containers by namespace, now: aggregator's CPU", Unit: "ms", Target: 300},
		{Key: "promql/namespace", What: "a namespace by pod, 1 h: aggregator's CPU", Unit: "ms", Target: 150},
		{Key: "promql/first", What: "– after a pause, with finding its nodes", Unit: "ms"},
		{Key: "promql/pulled", What: "– with all samples pulled", Unit: "ms"},
		{Key: "promql/prometheus/namespace", What: "– a Prometheus that has the samples: CPU", Unit: "ms"},
		{Key: "promql/pod", What: "a pod by container, 1 h: aggregator's CPU", Unit: "ms", Target: 5},
	}
}

// promqlPatience bounds a query, and a node's answer: here thousands of agents share the
// cores that each would have a part of.
const promqlPatience = time.Minute

// promqlPause is for what the first query began: all nodes are asked which pods they have.
const promqlPause = 3 * time.Second

// promql measures an aggregator of its own, which waits for agents that have no cores.
func (b *bench) promql(ctx context.Context) error {
	f, err := b.theFleet(ctx)
	if err != nil {
		return err
	}
	expected, err := b.expectFile(f)
	if err != nil {
		return err
	}
	if b.aggregator != nil { // the one to come has its name, and its cores
		if err := b.aggregator.stop(); err != nil {
			return err
		}
		b.aggregator = nil
	}
	patience := promqlPatience.String()
	a, err := b.startAggregator(ctx, f, true, expected, "--request-timeout="+patience, "--node-timeout="+patience)
	if err != nil {
		return err
	}
	defer func() { _ = a.stop() }()
	if _, err := b.awaitConnections(ctx, a); err != nil {
		return err
	}
	namespace, err := a.labelValue(ctx, "namespace", "container_memory_working_set_bytes")
	if err != nil {
		return err
	}
	pod, err := a.labelValue(ctx, "pod", fmt.Sprintf(`container_memory_working_set_bytes{namespace=%q}`, namespace))
	if err != nil {
		return err
	}
	const name = "container_cpu_usage_seconds_total"
	all, one := `{container!=""}`, fmt.Sprintf(`{container!="",namespace=%q}`, namespace)
	rate := func(selector string) string { return "rate(" + name + selector + "[5m])" }
	idle, err := meter.ResidentOf(a.PID())
	if err != nil {
		return err
	}
	if err := meter.ResetPeak(a.PID()); err != nil {
		return err
	}
	hour, err := b.promqlRow(ctx, a, "hour", "sum by (namespace) ("+rate(all)+")", time.Hour)
	if err != nil {
		return err
	}
	peak, err := meter.PeakOf(a.PID())
	if err != nil {
		return err
	}
	b.Set("promql/hour-memory", peak-idle.All, "%.0f MiB before", idle.All)
	b.Set("promql/hour-agent", millis(hour.answerers)/float64(b.cfg.Nodes), "")
	b.Set("promql/hour-wall", hour.wall.Seconds(), "")
	for _, q := range []struct {
		key, text string
		back      time.Duration
	}{
		{"now", "sum by (namespace) (" + rate(all) + ")", 0},
		{"namespace", "sum by (pod) (" + rate(one) + ")", time.Hour},
		{"pulled", "sum by (pod) (" + rate(one) + " * 1)", time.Hour}, // which nodes do not do
		{"pod", "sum by (container) (" + rate(fmt.Sprintf(`{container!="",namespace=%q,pod=%q}`, namespace, pod)) + ")", time.Hour},
	} {
		if _, err := b.promqlRow(ctx, a, q.key, q.text, q.back); err != nil {
			return err
		}
	}
	if err := b.promqlFirst(ctx, a, "max by (pod) ("+rate(one)+")"); err != nil { // of which no step is remembered
		return err
	}
	if _, err := exec.LookPath("promtool"); err != nil {
		b.Skip("promql/prometheus", "not measured: "+err.Error())
		return nil
	}
	p, err := b.startPrometheus(ctx, a, name+one, time.Hour+5*time.Minute)
	if err != nil {
		return err
	}
	defer func() { _ = p.stop() }()
	_, err = b.promqlRow(ctx, p, "prometheus/namespace", "sum by (pod) ("+rate(one)+")", time.Hour)
	return err
}

// promqlRow measures a query.
func (b *bench) promqlRow(ctx context.Context, a *aggregator, key, text string, back time.Duration) (c cost, err error) {
	b.Progress("PromQL: %s", text)
	var answer promqlAnswer
	now, round := time.Now().Unix(), int64(0)
	ask := func() (time.Duration, error) {
		// No two rounds share a step, which the aggregator would remember.
		end := time.UnixMilli((now-round%b.cfg.seconds())*1000 - round/b.cfg.seconds())
		round++
		began := time.Now()
		answer, err = a.query(ctx, text, end, back, b.cfg.Resolution)
		return time.Since(began), err
	}
	if _, err := ask(); err != nil {
		return c, err
	}
	if err := child.Wait(ctx, promqlPause); err != nil {
		return c, err
	}
	stop := b.profileDuring(ctx, a, "promql-"+strings.ReplaceAll(key, "/", "-"))
	var costs []cost
	for range b.cfg.Rounds {
		c, err := costOf(ctx, a.Process, b.fleet.Process, ask)
		if err != nil {
			return c, errors.Join(err, stop())
		}
		costs = append(costs, c)
	}
	c = medianOf(costs)
	b.Set("promql/"+key, millis(c.asker), "%s: %d series", text, len(answer.Data.Result))
	return c, stop()
}

// promqlFirst measures one query of an hour, for which the snapshot is out of date. The medians of
// the other rows leave that out.
func (b *bench) promqlFirst(ctx context.Context, a *aggregator, text string) error {
	if err := child.Wait(ctx, 3*b.cfg.Resolution); err != nil { // until nodes are no longer asked ahead
		return err
	}
	c, err := costOf(ctx, a.Process, b.fleet.Process, func() (time.Duration, error) {
		began := time.Now()
		_, err := a.query(ctx, text, began, time.Hour, b.cfg.Resolution)
		return time.Since(began), err
	})
	if err == nil {
		b.Set("promql/first", millis(c.asker), "%s, once", text)
	}
	return err
}

// promqlAnswer is what an aggregator answers, as far as it is looked at.
type promqlAnswer struct {
	Error    string
	Warnings []string
	Data     struct{ Result []json.RawMessage }
}

// query evaluates an expression, at its end or over a time until then.
func (a *aggregator) query(ctx context.Context, text string, end time.Time, back, step time.Duration) (answer promqlAnswer, err error) {
	path, v := "/api/v1/query", url.Values{"query": {text}, "time": {end.Format(time.RFC3339Nano)}}
	if back > 0 {
		path = "/api/v1/query_range"
		v.Set("start", end.Add(-back).Format(time.RFC3339Nano))
		v.Set("end", end.Format(time.RFC3339Nano))
		v.Set("step", step.String())
	}
	body, err := a.read(ctx, path+"?"+v.Encode())
	if err == nil {
		err = json.Unmarshal(body, &answer)
	}
	switch {
	case err != nil:
	case len(answer.Warnings) > 0:
		err = errors.New(answer.Warnings[0])
	case len(answer.Data.Result) == 0:
		err = fmt.Errorf("%s: no series", text)
	}
	return answer, err
}

// labelValue is one of the values that a label has.
func (a *aggregator) labelValue(ctx context.Context, label, match string) (string, error) {
	body, err := a.read(ctx, "/api/v1/label/"+label+"/values?"+url.Values{"match[]": {match}}.Encode())
	var answer struct{ Data []string }
	if err == nil {
		err = json.Unmarshal(body, &answer)
	}
	if err == nil && len(answer.Data) == 0 {
		err = fmt.Errorf("no values of %s", label)
	}
	if err != nil {
		return "", err
	}
	return answer.Data[len(answer.Data)/2], nil
}
