package alert

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A deployment implements [Objects] for the Deployment shop/api, to which all pods belong.
type deployment struct {
	emptyCluster
	replicas float64
	// downAt is the minute from which it has no ready pod, or 0.
	downAt int
}

func (d deployment) EachCurrent(_ state.Kind, visit func(state.Ref, *state.Object)) {
	pod := d.Recent(state.KindPod, "", "")[0]
	visit(state.Ref{Kind: state.KindPod, Namespace: "shop", Name: "api-1"}, pod)
}

func (d deployment) History(kind state.Kind, _, _ string) (state.History, bool) {
	if kind != state.KindDeployment {
		return state.History{}, false
	}
	version := func(at time.Time, ready float64) state.Version {
		samples := []state.Sample{{Metric: "kube_deployment_spec_replicas", Value: d.replicas}, {Metric: "kube_deployment_status_replicas_ready", Value: ready}}
		return state.Version{At: at.Unix(), Object: &state.Object{Resource: &state.Resource{Samples: samples}}}
	}
	h := state.History{Ref: state.Ref{Kind: kind}, Versions: []state.Version{version(minute(-60), d.replicas)}}
	if d.downAt > 0 && time.Now().After(minute(d.downAt)) {
		h.Versions = append(h.Versions, version(minute(d.downAt), 0))
	}
	return h, true
}

func (d deployment) Current(kind state.Kind, namespace, name string) (state.Ref, *state.Object, bool) {
	h, exists := d.History(kind, namespace, name)
	return h.Ref, h.Last(), exists
}

func (deployment) Recent(kind state.Kind, _, _ string) []*state.Object {
	if kind != state.KindPod {
		return nil
	}
	return []*state.Object{{Owners: []state.Owner{{Kind: state.KindDeployment, Name: "api"}}, Pod: &state.Pod{Spec: &state.PodSpec{}}}}
}

func TestAlertsAboutAWorkload(t *testing.T) {
	const (
		crash, down, failing = "ContainerCrashLooping", "WorkloadDown", "WorkloadRequestsFailing"
		regressed, scaler    = "WorkloadRolloutRegressed", "AutoscalerFailing"
		end                  = 40
	)
	// matches has the first and the last minute in which each rule returns its series.
	type matches map[string][2]int
	two := deployment{replicas: 2}
	downAt := func(minute int) deployment { return deployment{replicas: 2, downAt: minute} }
	for name, tt := range map[string]struct {
		objects deployment
		matches matches
		ofUsers bool
		want    []string
	}{
		"no alert waits for another": {
			objects: downAt(1), matches: matches{down: {1, end}, crash: {2, end}, failing: {5, end}, regressed: {16, end}},
			want: []string{down + " 3-", crash + " 4-", failing + " 5-", regressed + " 16-"},
		},
		"the cause ends": {
			objects: downAt(1), matches: matches{down: {1, end}, crash: {2, 9}},
			want: []string{down + " 3-", crash + " 4-", crash + " 4-10"},
		},
		"an autoscaler has no pod to measure": {objects: downAt(1), matches: matches{scaler: {2, end}}},
		"an autoscaler has another cause":     {objects: two, matches: matches{scaler: {1, end}}, want: []string{scaler + " 5-"}},
		"the outage is not overdue":           {objects: two, matches: matches{down: {1, end}}},
		"the rules of users":                  {objects: two, matches: matches{down: {2, end}}, ofUsers: true, want: []string{down + " 4-"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				rules := rulesOf(
					rule.Rule{Alert: regressed}, rule.Rule{Alert: failing},
					rule.Rule{Alert: scaler, For: 4 * time.Minute}, rule.Rule{Alert: down, For: 2 * time.Minute},
					rule.Rule{Alert: crash, For: 2 * time.Minute}, rule.Rule{Alert: cannotStart, For: 5 * time.Minute})
				byExpr := map[string]string{}
				for i := range rules.groups[0].Rules {
					r := &rules.groups[0].Rules[i]
					r.Expr = `kube_pod_info{pod="` + r.Alert + `"}`
					byExpr[r.Expr] = r.Alert
				}
				if !tt.ofUsers {
					rules.groups[0].Source = rule.FromBuiltin
				}
				evaluate := func(q promql.Query) promql.BatchResult {
					alert := byExpr[q.Text]
					during, ok := tt.matches[alert]
					isOutside := minuteOf(q.Time) < during[0] || minuteOf(q.Time) > during[1]
					switch {
					case !ok || isOutside:
						return answer(coverage.Coverage{})
					case alert == crash, alert == cannotStart:
						return answer(coverage.Coverage{}, "namespace=shop,pod=api-1")
					default:
						return answer(coverage.Coverage{}, "namespace=shop,workload_kind=Deployment,workload=api")
					}
				}
				var sent inbox
				start(t, Config{}, Env{Rules: rules, Evaluator: evaluatorFunc(evaluate), Objects: tt.objects}, &sent)
				after(end)
				if got := sent.recorded(); !slices.Equal(got, tt.want) {
					t.Errorf("got %q, want %q", got, tt.want)
				}
			})
		})
	}
}

// slowLoop implements [Objects] for a pod whose container exits every 200 s, until it has been restarted so many times.
type slowLoop struct {
	emptyCluster
	restarts int64
}

const slowRun = 200 // seconds

// lastExit returns the number and the time of the last exit before a time.
func (l slowLoop) lastExit(at time.Time) (restarts, exited int64) {
	restarts = min(l.restarts, (at.Unix()-minute(0).Unix())/slowRun)
	return restarts, minute(0).Unix() + restarts*slowRun
}

func (l slowLoop) Current(state.Kind, string, string) (state.Ref, *state.Object, bool) {
	restarts, exited := l.lastExit(time.Now())
	status := state.ContainerStatus{Name: "app", Restarts: int32(restarts), Running: exited, Last: &state.Termination{Started: exited - slowRun, Finished: exited}}
	return state.Ref{}, &state.Object{Pod: &state.Pod{Spec: &state.PodSpec{}, Containers: []state.ContainerStatus{status}}}, true
}

func TestCrashLoopOfLongRuns(t *testing.T) {
	for restarts, want := range map[int64][]string{3: nil, 4: {crashLooping + " 14-"}} {
		synctest.Test(t, func(t *testing.T) {
			loop := slowLoop{restarts: restarts}
			rules := rulesOf(rule.Rule{Alert: crashLooping, Expr: "kube_pod_info", For: 2 * time.Minute, KeepFiringFor: time.Hour})
			rules.groups[0].Source = rule.FromBuiltin
			evaluate := func(q promql.Query) promql.BatchResult {
				if restarts, exited := loop.lastExit(q.Time); restarts < 3 || q.Time.Unix()-exited >= 90 {
					return answer(coverage.Coverage{})
				}
				return answer(coverage.Coverage{}, "namespace=shop,pod=api-1,container=app")
			}
			var sent inbox
			start(t, Config{}, Env{Rules: rules, Evaluator: evaluatorFunc(evaluate), Objects: loop}, &sent)
			after(30)
			if got := sent.recorded(); !slices.Equal(got, want) {
				t.Errorf("%d restarts: got %q, want %q", restarts, got, want)
			}
		})
	}
}

func TestNodeThatIsDeletedAsItsAlertBecomesDue(t *testing.T) {
	for name, tt := range map[string]struct {
		objects emptyCluster
		want    []string
	}{
		"it is deleted":         {},
		"nodes are not watched": {emptyCluster{errNotWatched}, []string{nodeNotReady + " 2-"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				rules := rulesOf(rule.Rule{Alert: nodeNotReady, Expr: "kube_node_info", For: 2 * time.Minute})
				rules.groups[0].Source = rule.FromBuiltin
				evaluate := func(promql.Query) promql.BatchResult { return answer(coverage.Coverage{}, "node=a") }
				var sent inbox
				start(t, Config{}, Env{Rules: rules, Evaluator: evaluatorFunc(evaluate), Objects: tt.objects}, &sent)
				after(5)
				sent.expect(t, tt.want...)
			})
		})
	}
}
