package simulated

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	prom "github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher/watchertest"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// problemOfAlert has the alerts that judge the same as a type of problem.
var problemOfAlert = map[string]problems.Type{
	"ContainerCrashLooping": problems.CrashLoop, "ContainerOOMKilled": problems.OOMKill, "ContainerCannotStart": problems.CannotStart,
	"PodStuckStarting": problems.Pending, "PodsUnschedulable": problems.Pending, "NodeNotReady": problems.NodeNotReady,
	"ContainerCPUThrottled": problems.Throttled, "ContainerNearMemoryLimit": problems.NearMemoryLimit,
	"VolumeAlmostFull": problems.VolumeFull, "VolumeAlmostOutOfInodes": problems.VolumeFull, "WorkloadDown": problems.NoReadyPod,
	"AutoscalerFailing": problems.AutoscalerFailing, "AutoscalerAtMaximum": problems.AutoscalerAtMaximum,
}

// Package rule tests the built-in alerts with written series. This test checks the rules and the list of problems against
// one table of objects. Each selector of a rule must also match a series, even if it only excludes subjects.
func TestBuiltinAlertsAndProblems(t *testing.T) {
	t.Parallel()
	objects := readObjects(t, "testdata/troubles.yaml")
	wantAlerts, wantProblems := expectationsOf(t, objects)
	wantAlerts[state.Ref{Kind: state.KindNode, Name: "sick"}] = strings.Fields(`KubeletCertificateExpiring NodeCPUSaturated NodeMemorySaturated
		NodeDiskAlmostFull NodeDiskAlmostOutOfInodes NodeDiskFillingUp NodeDiskRunningOutOfInodes`)
	wantAlerts[state.Ref{}] = strings.Fields(`RollcallHistoryLost RollcallNodesMissing RollcallNotificationsFailing RollcallRulesFailing
		RollcallRetentionAtRisk RollcallRulesNotEvaluated RollcallRulesNotLoaded RollcallSinkFailing Watchdog
		ControllersStalled`) // The Deployment outdated shows that.
	withTroubles(t, append(objects, readyPodsOf(objects)...), func(c *churn) {
		compareByObject(c.t, "alerts", c.matchingAlerts(), wantAlerts)
		compareByObject(c.t, "problems", c.comparableProblems(), wantProblems)
	})
}

// readyPodsOf returns the ready pods that the statuses of some workloads count.
func readyPodsOf(objects []watchertest.Object) (pods []watchertest.Object) {
	for _, o := range objects {
		var ready int32
		switch w := o.(type) {
		case *apps.Deployment:
			ready = w.Status.ReadyReplicas
		case *apps.StatefulSet:
			ready = w.Status.ReadyReplicas
		case *apps.DaemonSet:
			ready = w.Status.NumberReady
		}
		if o.GetAnnotations()["pods"] == "none" {
			continue
		}
		kind := o.GetObjectKind().GroupVersionKind().Kind
		for i := range ready {
			pod := &core.Pod{ObjectMeta: ownedBy(strings.ToLower(fmt.Sprint(kind, "-", o.GetName(), "-", i)), kind, o.GetName())}
			pod.CreationTimestamp = o.GetCreationTimestamp()
			pod.Spec = core.PodSpec{NodeName: "healthy", Containers: []core.Container{{Name: "app"}}}
			pod.Status = core.PodStatus{Phase: core.PodRunning, Conditions: []core.PodCondition{{Type: core.PodReady, Status: core.ConditionTrue}}}
			pods = append(pods, pod)
		}
	}
	return pods
}

// namesByObject holds the names of alerts, or the types of problems.
type namesByObject map[state.Ref][]string

// expectationsOf reads the annotations that testdata/troubles.yaml describes.
func expectationsOf(t *testing.T, objects []watchertest.Object) (names, types namesByObject) {
	names, types = namesByObject{}, namesByObject{}
	for _, o := range objects {
		ref := state.Ref{Kind: state.Kind(o.GetObjectKind().GroupVersionKind().Kind), Namespace: o.GetNamespace(), Name: o.GetName()}
		annotations := o.GetAnnotations()
		names[ref] = strings.Fields(annotations["alerts"])
		for _, name := range names[ref] {
			if same := string(problemOfAlert[name]); same != "" && !slices.Contains(types[ref], same) {
				types[ref] = append(types[ref], same)
			}
		}
		if other, differs := annotations["problems"]; differs {
			types[ref] = strings.Fields(other)
			if annotations["because"] == "" {
				t.Errorf("%v has other problems than its alerts imply, without a reason", ref)
			}
		}
	}
	return names, types
}

// certificateAlerts need the authenticated port, which a simulated fleet lacks.
var certificateAlerts = []string{"RollcallTrustExpiring", "RollcallCertificateExpiring", "RollcallCertificateUnusable"}

// mirrorAlerts need an Alertmanager that accepts alerts, and the troubled one is down.
var mirrorAlerts = []string{"RollcallSilencesFailing"}

// storyAlerts need failures that unfold over minutes, which TestOutagesPageAndOrdinaryLifeDoesNot has.
var storyAlerts = []string{"APIServerFlapping", "APIServerRefusesWrites", "SchedulerStalled", "NodeFlapping", "PodsRefused", "CronJobOverdue"}

// matchingAlerts returns the built-in alerts whose conditions hold.
func (c *churn) matchingAlerts() namesByObject {
	found := namesByObject{}
	for _, g := range rule.Builtin() {
		for _, r := range g.Rules {
			subjects := c.subjects(r.Expr)
			testedElsewhere := slices.Contains(slices.Concat(apiServerAlerts, certificateAlerts, exportAlerts, mirrorAlerts, storyAlerts), r.Alert)
			if len(subjects) == 0 && testedElsewhere {
				continue
			}
			if len(subjects) == 0 {
				c.t.Errorf("%s has no subject", r.Alert)
			}
			for _, l := range subjects {
				ref := silence.Subject(l)
				if r.Alert == "PodsUnschedulable" {
					ref.Kind, ref.Name = state.KindPod, ref.Namespace
				}
				found[ref] = append(found[ref], r.Alert)
				if chart := chartQuery(r, l); r.Alert != rule.Watchdog && len(c.subjects(chart)) == 0 {
					c.t.Errorf("the chart of %s for %v is empty: %s", r.Alert, l, chart)
				}
			}
			for _, selector := range selectorsOf(c.t, r.Expr) {
				if len(c.subjects(selector)) == 0 {
					c.t.Errorf("%s: %s matches no series", r.Alert, selector)
				}
			}
		}
	}
	return found
}

// chartQuery returns the query of the chart that the link of an alert opens.
func chartQuery(r rule.Rule, alert labels.Labels) string {
	chart := alerts.ChartOf(string(rule.FromBuiltin), r.Alert, r.Expr)
	var matchers []string
	for _, m := range regexp.MustCompile(`\$labels\.(\w+)`).FindAllStringSubmatch(r.Annotations["link"], -1) {
		label := m[1]
		position := slices.Index([]string{problems.WorkloadKindLabel, problems.WorkloadLabel}, label)
		switch {
		case position < 0:
		case chart.WorkloadLabels != nil:
			label = chart.WorkloadLabels[position]
		case label == problems.WorkloadLabel:
			label = strings.ToLower(alert.Get(problems.WorkloadKindLabel))
		default:
			continue
		}
		matchers = append(matchers, fmt.Sprintf("%s=%q", label, alert.Get(m[1])))
	}
	return strings.ReplaceAll(chart.Query, alerts.ObjectPlaceholder, strings.Join(matchers, ", "))
}

// comparableProblems returns the current problems of the types in problemOfAlert.
func (c *churn) comparableProblems() namesByObject {
	var list problems.List
	if err := json.Unmarshal(c.all[0].respond("/api/v1/problem").Body.Bytes(), &list); err != nil {
		c.t.Fatal(err)
	}
	found, types := namesByObject{}, slices.Collect(maps.Values(problemOfAlert))
	for _, p := range list.Problems {
		if slices.Contains(types, p.Type) {
			ref := state.Ref{Kind: p.Kind, Namespace: p.Namespace, Name: p.Name}
			found[ref] = append(found[ref], string(p.Type))
		}
	}
	return found
}

func compareByObject(t *testing.T, what string, got, want namesByObject) {
	t.Helper()
	all := maps.Clone(want)
	maps.Copy(all, got)
	for ref := range all {
		if !slices.Equal(slices.Sorted(slices.Values(got[ref])), slices.Sorted(slices.Values(want[ref]))) {
			t.Errorf("%v has the %s %q, want %q", ref, what, got[ref], want[ref])
		}
	}
}

// A fleet whose incidents are over, and whose aggregators work, has no subject for any alert.
func TestBuiltinAlertsEndWithTheirCause(t *testing.T) {
	t.Parallel()
	withStory(t, 0, func(c *churn) {
		const old = `{"container":"app","namespace":"shop","pod":"old"}`
		earlier := map[string]string{"ContainerCrashLooping": old, "ContainerOOMKilled": old}
		c.startAlertmanager()
		c.replaceAggregatorsInTurn()
		c.wait(3 * time.Minute)
		for _, g := range rule.Builtin() {
			for _, r := range g.Rules {
				if subject := earlier[r.Alert]; subject != "" {
					c.wantResponse(http.StatusOK, subject, strictInstantPath, "query", r.Expr, "time", c.at(250))
				}
				if got := c.subjects(r.Expr); len(got) > 0 && r.Alert != rule.Watchdog {
					c.t.Errorf("%s returns %q", r.Alert, got)
				}
			}
		}
	})
}

// Only the evaluation at 600 s can see the kill. It is due at 630 s, when all aggregators have been replaced.
func TestKillIsReportedAcrossARollingUpdate(t *testing.T) {
	t.Parallel()
	withStory(t, 0, func(c *churn) {
		receiver := c.startAlertmanager()
		c.replaceAggregatorsInTurn()
		victim := c.launch("node-1", ownedBy("victim", "ReplicaSet", "web-2"), "64Mi")
		c.advance(550)
		c.edit("shop/victim", killForMemory)
		c.advance(570)
		victim.end()
		c.forget("shop/victim")
		c.advance(605)
		c.replaceAggregatorsInTurn()
		c.advance(700)
		receiver.mu.Lock()
		defer receiver.mu.Unlock()
		if want := "victim firing since 00:10"; !slices.Contains(receiver.changes, want) {
			c.t.Errorf("the receiver has seen %q, want %q", receiver.changes, want)
		}
	})
}

// A dead node must not leave the query of its own alert incomplete, because that could keep the alert from starting.
func TestNodeNotReadyNeedsNoAgent(t *testing.T) {
	t.Parallel()
	withStory(t, 0, func(c *churn) {
		c.powerOff("node-2")
		c.wait(time.Minute)
		c.create(&core.Node{
			ObjectMeta: metav1.ObjectMeta{Name: "node-2", UID: "node-2"},
			Status:     core.NodeStatus{Conditions: []core.NodeCondition{{Type: core.NodeReady, Status: core.ConditionUnknown}}},
		})
		c.wait(2 * time.Minute)
		var rules []rule.Rule
		for _, g := range rule.Builtin() {
			rules = append(rules, g.Rules...)
		}
		notReady := rules[slices.IndexFunc(rules, func(r rule.Rule) bool { return r.Alert == "NodeNotReady" })]
		c.wantResponse(http.StatusOK, `{"node":"node-2"}`, strictInstantPath, "query", notReady.Expr, "time", c.at(c.second()-30))
	})
}

// subjects evaluates an expression as a rule would. It returns the labels of the series.
func (c *churn) subjects(expr string) (all []labels.Labels) {
	c.t.Helper()
	at := time.Now().Add(-2 * resolution)
	result := c.all[0].app.Evaluator().Batch(c.t.Context(), []promql.Query{{Text: expr, Time: at}})[0]
	if result.Err != nil {
		c.t.Fatalf("%s: %v", expr, result.Err)
	}
	for _, sample := range result.Result.Value.(prom.Vector) {
		all = append(all, sample.Metric)
	}
	return all
}

func selectorsOf(t *testing.T, text string) (selectors []string) {
	t.Helper()
	expr, err := parser.NewParser(parser.Options{}).ParseExpr(text)
	if err != nil {
		t.Fatal(err)
	}
	for _, matchers := range parser.ExtractSelectors(expr) {
		selectors = append(selectors, (&parser.VectorSelector{LabelMatchers: matchers}).String())
	}
	return selectors
}
