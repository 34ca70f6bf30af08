package alert

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"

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
	// exitAt is the minute in which the container of the pod api-1 was restarted, or 0.
	exitAt int
}

func (d deployment) EachCurrent(_ state.Kind, visit func(state.Ref, *state.Object)) {
	pod := d.Recent(state.KindPod, "", "")[0]
	if d.exitAt > 0 && time.Now().After(minute(d.exitAt)) {
		pod.Pod.Containers = []state.ContainerStatus{{Restarts: 1, Last: &state.Termination{Finished: minute(d.exitAt).Unix()}}}
	}
	visit(state.Ref{Kind: state.KindPod, Namespace: "shop", Name: "api-1"}, pod)
}

func (d deployment) History(kind state.Kind, _, _ string) (state.History, bool) {
	version := func(at time.Time, ready float64) state.Version {
		samples := []state.Sample{{Metric: "kube_deployment_spec_replicas", Value: d.replicas}, {Metric: "kube_deployment_status_replicas_ready", Value: ready}}
		return state.Version{At: at.Unix(), Object: &state.Object{Resource: &state.Resource{Samples: samples}}}
	}
	h := state.History{Ref: state.Ref{Kind: kind}, Versions: []state.Version{version(minute(-60), d.replicas)}}
	if d.downAt > 0 && time.Now().After(minute(d.downAt)) {
		h.Versions = append(h.Versions, version(minute(d.downAt), 0))
	}
	return h, kind == state.KindDeployment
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

func TestOneIncidentFiresOneAlert(t *testing.T) {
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
		objects  deployment
		matches  matches
		silenced string
		ofUsers  bool
		want     []string
	}{
		"a crash": {
			objects: downAt(1), matches: matches{down: {1, end}, crash: {2, end}, failing: {4, end}, scaler: {2, end}, regressed: {16, end}},
			want: []string{crash + " 4-"},
		},
		"failed probes": {
			objects: downAt(1), matches: matches{down: {1, end}, failing: {2, end}, scaler: {2, end}},
			want: []string{down + " 3-"},
		},
		"requests fail first": {
			objects: downAt(1), matches: matches{failing: {4, end}, down: {9, end}},
			want: []string{failing + " 4-"},
		},
		"a regression": {objects: two, matches: matches{failing: {4, end}, regressed: {30, end}}, want: []string{failing + " 4-"}},
		"the cause ends": {
			objects: downAt(1), matches: matches{down: {1, end}, crash: {1, 9}},
			want: []string{crash + " 3-", crash + " 3-10", down + " 15-"},
		},
		"the effect outlasts the repair briefly": {
			objects: two, matches: matches{crash: {1, 9}, failing: {4, 13}},
			want: []string{crash + " 3-", crash + " 3-10"},
		},
		"the cause never fires": {objects: downAt(1), matches: matches{down: {1, end}, crash: {3, 4}}, want: []string{down + " 5-"}},
		"the cause is silenced": {
			objects: downAt(1), matches: matches{down: {1, end}, crash: {2, end}}, silenced: crash,
			want: []string{down + " 3-", crash + " 4-"},
		},
		"one pod has crashed for long": {
			objects: two, matches: matches{crash: {1, end}, failing: {20, end}},
			want: []string{crash + " 3-", failing + " 20-"},
		},
		"the other pod fails later": {
			objects: downAt(5), matches: matches{crash: {1, end}, down: {5, end}},
			want: []string{crash + " 3-", down + " 7-"},
		},
		"the only pod has crashed for long": {
			objects: deployment{replicas: 1, downAt: 20}, matches: matches{crash: {1, end}, down: {20, end}},
			want: []string{crash + " 3-"},
		},
		"an autoscaler has another cause": {
			objects: two, matches: matches{crash: {1, end}, scaler: {1, end}},
			want: []string{crash + " 3-", scaler + " 5-"},
		},
		"the outage is not overdue": {objects: two, matches: matches{down: {1, end}}},
		"a slow crash loop": {
			objects: deployment{replicas: 2, downAt: 1, exitAt: 2}, matches: matches{down: {1, end}, failing: {4, end}, crash: {6, end}},
			want: []string{crash + " 8-"},
		},
		"a single restart": {
			objects: deployment{replicas: 2, downAt: 1, exitAt: 2}, matches: matches{down: {1, end}},
			want: []string{down + " 7-"},
		},
		"a new pod cannot start while old pods serve": {
			objects: two, matches: matches{cannotStart: {1, end}, failing: {9, end}},
			want: []string{cannotStart + " 6-", failing + " 9-"},
		},
		"a pod cannot start during an outage": {
			objects: downAt(1), matches: matches{cannotStart: {1, end}, down: {1, end}, failing: {4, end}},
			want: []string{cannotStart + " 6-"},
		},
		"the rules of users": {
			objects: downAt(1), matches: matches{crash: {1, end}, down: {2, end}}, ofUsers: true,
			want: []string{crash + " 3-", down + " 4-"},
		},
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
				silenced := func(l, _ labels.Labels) bool { return l.Get(labels.AlertName) == tt.silenced }
				var sent inbox
				start(t, Config{}, Env{Rules: rules, Evaluator: evaluatorFunc(evaluate), Objects: tt.objects, Silenced: silenced}, &sent)
				after(end)
				if got := sent.recorded(); !slices.Equal(got, tt.want) {
					t.Errorf("got %q, want %q", got, tt.want)
				}
			})
		})
	}
}

// failingAPI implements [Causes] for failing requests of the Deployment shop/api.
type failingAPI struct{}

func (failingAPI) Cause(l labels.Labels) Cause {
	if labels.Equal(l, labels.FromStrings("alertname", "WorkloadRequestsFailing", "namespace", "shop", "workload_kind", "Deployment", "workload", "api")) {
		return Cause{Text: "Requests fail."}
	}
	return Cause{}
}

func TestCausesDescribeFailingRequests(t *testing.T) {
	m := &Manager{env: Env{Objects: deployment{}, Causes: []Causes{failingAPI{}}}}
	for _, tt := range []struct {
		labels []string
		want   string
	}{
		{[]string{"alertname", crashLooping, "pod", "api-1"}, "Requests fail."},
		{[]string{"alertname", "WorkloadDown", "workload_kind", "Deployment", "workload", "api"}, "Requests fail."},
		{[]string{"alertname", "WorkloadDown", "workload_kind", "Deployment", "workload", "web"}, ""},
		{[]string{"alertname", "ContainerOOMKilled", "pod", "api-1"}, ""},
	} {
		e := &entry{Alert: Alert{Labels: labels.FromStrings(append(tt.labels, "namespace", "shop")...)}}
		if got := m.effectOnRequests(&rule.Group{Source: rule.FromBuiltin}, e); got != tt.want {
			t.Errorf("%v: got %q, want %q", e.Labels, got, tt.want)
		}
	}
}
