package custommetrics

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	prommodel "github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/routing"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const instanceLabel = "instance"

// A target holds the outcome of the recent scrapes of one target.
type target struct {
	routing.Workload
	pod    string
	labels labels.Labels
	// isUp is the result of the last scrape. wasUp is set if any has succeeded within [Config.Window].
	isUp, wasUp bool
	// A rate is too low if its window begins without samples, but is right across later failures. beganDown is set if the
	// first scrape of the window failed.
	beganDown bool
	// age is the time since the target first responded, if that is short. scrapes counts those since then.
	age     time.Duration
	scrapes int
	// interval is 0 if it is unknown.
	interval time.Duration
	// inWindow counts the scrapes that have succeeded within the window.
	inWindow int
	// hasOlderTarget is set if a target of its workload was scraped before the window, and has responded in it until a newer one began.
	hasOlderTarget bool
	// hasEndedTarget is set if a target of its workload has ended within the window.
	hasEndedTarget bool
}

// readTargets returns the matching targets, which may be in any namespace. window is 0 for a gauge.
func (r *request) readTargets(ctx context.Context, ms model.Matchers, window time.Duration) (all []target, _ error) {
	length := max(window+r.Window, labelled.ScrapedLifetime)
	result, err := r.instant(ctx, fmt.Sprintf("%s[%v]", ms.Selector(targets.Up), prommodel.Duration(length)))
	if err != nil {
		return nil, err
	}
	defer result.Close()
	ago := func(d time.Duration) int64 { return r.time.Add(-d).UnixMilli() }
	olderUntil := map[routing.Workload]int64{} // in Unix milliseconds
	hasEndedTarget := map[routing.Workload]bool{}
	for _, series := range result.Value.(engine.Matrix) {
		ups := scrapes(series.Floats).withoutStart(ago(length))
		workload := routing.WorkloadOf(series.Metric)
		if ups[0].T <= ago(window) && slices.ContainsFunc(ups.after(ago(window)), hasSucceeded) {
			olderUntil[workload] = max(olderUntil[workload], ups.next())
		}
		ups = r.ofCurrentPod(series.Metric, ups).withoutStart(ago(length))
		if len(ups) == 0 {
			continue
		}
		last := ups[len(ups)-1]
		interval := r.intervalOf(series.Metric, ups)
		if hasEnded := interval > 0 && last.T < ago(interval+targets.MaxTimeout); hasEnded {
			hasEndedTarget[workload] = hasEndedTarget[workload] || last.T > ago(window)
			continue
		}
		t := target{Workload: workload, pod: series.Metric.Get(model.PodLabel), labels: series.Metric, isUp: hasSucceeded(last)}
		t.age = r.time.Sub(time.UnixMilli(ups[0].T))
		t.scrapes = len(ups)
		t.interval = interval
		t.wasUp = slices.ContainsFunc(ups.after(ago(r.Window)), hasSucceeded)
		if inWindow := ups.after(ago(window)); len(inWindow) > 0 {
			t.beganDown = !hasSucceeded(inWindow[0])
			t.inWindow = len(slices.DeleteFunc(slices.Clone(inWindow), func(p engine.FPoint) bool { return !hasSucceeded(p) }))
		}
		all = append(all, t)
	}
	isUnbroken := map[routing.Workload]bool{}
	for _, t := range all {
		isUnbroken[t.Workload] = isUnbroken[t.Workload] || olderUntil[t.Workload] >= ago(t.age)
	}
	for i := range all {
		all[i].hasOlderTarget = isUnbroken[all[i].Workload]
		all[i].hasEndedTarget = hasEndedTarget[all[i].Workload]
	}
	return all, nil
}

// intervalOf returns the interval of a target, or 0. A new target is scraped at once, so its first scrapes do not show that.
func (r *request) intervalOf(target labels.Labels, all scrapes) time.Duration {
	for _, t := range r.Discovery.TargetsOf(target.Get(model.NamespaceLabel), target.Get(model.PodLabel)) {
		if targets.InstanceOf(t.Labels) == targets.InstanceOf(target) {
			return t.Interval
		}
	}
	if len(all) < 2 {
		return 0
	}
	return time.Duration(all.interval()) * time.Millisecond
}

// ofCurrentPod removes the scrapes of an earlier pod with the same name, as in a StatefulSet.
func (r *request) ofCurrentPod(target labels.Labels, all scrapes) scrapes {
	pod, ok := r.Pods.Get(target.Get(model.NamespaceLabel), target.Get(model.PodLabel))
	if !ok {
		return all
	}
	current := r.Discovery.TargetsOf(pod.Namespace, pod.Name)
	hasSameAddress := func(t *targets.Target) bool { return t.Labels.Get(instanceLabel) == target.Get(instanceLabel) }
	if len(current) > 0 && !slices.ContainsFunc(current, hasSameAddress) {
		return nil
	}
	return all.after(int64(pod.Created) * 1000)
}

// scrapes are the samples of a series up. Their times are in Unix milliseconds.
type scrapes []engine.FPoint

func hasSucceeded(p engine.FPoint) bool { return p.F == 1 }

// interval needs two scrapes. An agent that starts scrapes at once, so one distance may be shorter.
func (all scrapes) interval() int64 {
	last := len(all) - 1
	return max(all[1].T-all[0].T, all[last].T-all[last-1].T)
}

// next returns the time at which the next scrape is due. It needs two scrapes.
func (all scrapes) next() int64 { return all[len(all)-1].T + all.interval() }

func (all scrapes) after(t int64) scrapes {
	for len(all) > 0 && all[0].T <= t {
		all = all[1:]
	}
	return all
}

// withoutStart removes the scrapes before the first success, if the target has begun after the time since which they were read.
func (all scrapes) withoutStart(since int64) scrapes {
	first := slices.IndexFunc(all, hasSucceeded)
	if first <= 0 || all[0].T-all.interval()*3/2 <= since {
		return all
	}
	return all[first:]
}

// withoutSpares removes the targets that have long been down while another of their pod and job is up. Such a port has no metrics,
// as with an annotation that names none, or belongs to a sidecar. With comparesPods, a port is no spare if it responds in another pod.
func withoutSpares(all []target, comparesPods bool) []target {
	type member struct {
		routing.Workload
		name string
	}
	respondingPods := map[member]bool{}
	respondingPorts := map[member]bool{}
	for _, t := range all {
		if t.isUp && t.pod != "" {
			respondingPods[member{t.Workload, t.pod}] = true
			respondingPorts[member{t.Workload, t.port()}] = comparesPods
		}
	}
	return slices.DeleteFunc(all, func(t target) bool {
		isLongDown := !t.isUp && !t.wasUp
		return isLongDown && respondingPods[member{t.Workload, t.pod}] && !respondingPorts[member{t.Workload, t.port()}]
	})
}

// port returns the port of the target's instance, or "".
func (t *target) port() string {
	_, port, _ := net.SplitHostPort(t.labels.Get(instanceLabel))
	return port
}
