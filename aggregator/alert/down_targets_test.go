package alert

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// podsOfDeployments implements [Objects] and [silence.Objects]. The pod NAME-NODE belongs to the Deployment NAME, and runs on NODE.
type podsOfDeployments struct{ emptyCluster }

func (podsOfDeployments) Latest(kind state.Kind, _, name string) *state.Object {
	if kind != state.KindPod {
		return nil
	}
	owner, node, _ := strings.Cut(name, "-")
	return &state.Object{Owners: []state.Owner{{Kind: state.KindDeployment, Name: owner}}, Pod: &state.Pod{Node: node}}
}

// Current returns any pod or node. The names "slow", "new" and "gone" of Deployments, and "off" and "back" of nodes, select their states.
func (p podsOfDeployments) Current(kind state.Kind, namespace, name string) (state.Ref, *state.Object, bool) {
	if kind == state.KindNode {
		ready := state.Condition{Type: "Ready", Status: "True"}
		if name == "off" {
			ready.Status = "Unknown"
		}
		if name == "back" {
			ready.Since = time.Now().Unix() - 60
		}
		return state.Ref{}, &state.Object{Node: &state.Node{Conditions: []state.Condition{ready}}}, true
	}
	pod := p.Latest(kind, namespace, name)
	if pod == nil || name == "" || strings.HasPrefix(name, "gone-") {
		return state.Ref{}, nil, false
	}
	pod.Pod.Containers = []state.ContainerStatus{{Probing: strings.HasPrefix(name, "slow-")}}
	if strings.HasPrefix(name, "new-") {
		pod.Created = time.Now().Unix() - 60
	}
	return state.Ref{}, pod, true
}

func (p podsOfDeployments) Recent(kind state.Kind, namespace, name string) []*state.Object {
	if kind != state.KindPod || name == "" {
		return nil
	}
	return []*state.Object{p.Latest(kind, namespace, name)}
}

// alertOfTargets returns the alert about some targets of one job that are down, after it was due to fire.
func alertOfTargets(t *testing.T, silences *silence.Index, down []string) Alert {
	t.Helper()
	const job = "namespace=shop,job=apps"
	var targets []string
	for _, target := range down {
		targets = append(targets, job+","+target)
	}
	rules := rulesOf(rule.Rule{Alert: targetDown, Expr: "count by (namespace, job) (up == 0)"})
	rules.groups[0].Source = rule.FromBuiltin
	evaluate := func(q promql.Query) promql.BatchResult {
		if q.Text == "up == 0" {
			return answer(coverage.Coverage{}, targets...)
		}
		return answer(coverage.Coverage{}, job)
	}
	m, _ := start(t, Config{}, Env{Rules: rules, Evaluator: evaluatorFunc(evaluate), Objects: podsOfDeployments{}, Silences: silences}, &inbox{})
	after(3)
	alerts := m.Alerts(nil)
	if len(alerts) != 1 {
		t.Fatalf("got the alerts %+v, want one", alerts)
	}
	return alerts[0]
}

func TestTargetsThatAreExpectedToBeDown(t *testing.T) {
	for name, tt := range map[string]struct {
		down []string
		want State
	}{
		"a pod":                      {[]string{"pod=web-n1"}, Firing},
		"a pod that starts":          {[]string{"pod=slow-n1"}, Pending},
		"a node that is just back":   {[]string{"pod=web-back"}, Pending},
		"a new pod of the same name": {[]string{"pod=new-n1"}, Pending},
		"a deleted pod":              {[]string{"pod=gone-n1"}, Pending},
		"a node that is off":         {[]string{"pod=web-off", "node=off"}, Pending},
		"one of two nodes is off":    {[]string{"pod=web-off", "pod=web-n1"}, Firing},
		"a target without an object": {[]string{"instance=db:9100"}, Firing},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				if got := alertOfTargets(t, nil, tt.down).State; got != tt.want {
					t.Errorf("the alert is %s, want %s", got, tt.want)
				}
			})
		})
	}
}

func TestSilencesCoverTargets(t *testing.T) {
	web := state.Ref{Kind: state.KindDeployment, Namespace: "shop", Name: "web"}
	n1 := state.Ref{Kind: state.KindNode, Name: "n1"}
	for name, tt := range map[string]struct {
		down     []string
		silenced []state.Ref
		want     bool
	}{
		"no silence":                 {[]string{"pod=web-n1"}, nil, false},
		"the workload":               {[]string{"pod=web-n1", "pod=web-n2"}, []state.Ref{web}, true},
		"the node":                   {[]string{"pod=web-n1", "pod=cart-n1"}, []state.Ref{n1}, true},
		"the node of a host":         {[]string{"node=n1"}, []state.Ref{n1}, true},
		"one of two workloads":       {[]string{"pod=web-n1", "pod=cart-n1"}, []state.Ref{web}, false},
		"one of two nodes":           {[]string{"pod=web-n2", "pod=web-n1"}, []state.Ref{n1}, false},
		"each by a different object": {[]string{"pod=web-n2", "pod=cart-n1"}, []state.Ref{web, n1}, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				silences := silence.NewIndex(podsOfDeployments{})
				for _, object := range tt.silenced {
					silences.Set(object, silence.Parse(object, map[string]string{silence.Prefix + "id": `{"until": "never", "reason": "known"}`}, "rollcall"))
				}
				a := alertOfTargets(t, silences, tt.down)
				if got := silences.Find(a.Labels, a.Annotations) != nil; got != tt.want {
					t.Errorf("the alert is silenced: %t, want %t", got, tt.want)
				}
			})
		})
	}
}
