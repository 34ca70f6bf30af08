package custommetrics

import (
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/missed"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/pods"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// requestOf returns a request in the namespace shop. Without pods, it is for another kind of object.
func requestOf(selected ...*pods.Pod) *request {
	return &request{subject: &subject{subjectKey: subjectKey{namespace: "shop", metric: "queue"}}, selected: selected}
}

func TestGapsIn(t *testing.T) {
	const node = "node-1"
	ownPod := coverage.Target{Namespace: "shop", Pod: "web-0"}
	foreignPod := coverage.Target{Namespace: "bank", Pod: "db-0"}
	hiddenPod := coverage.Target{Namespace: "bank", Pod: "db-0", Hidden: true}
	uncollected := func(a coverage.Absence) promql.Result {
		a.Node = node
		return promql.Result{Coverage: coverage.Coverage{Uncollected: []coverage.Absence{a}}}
	}
	lost := func(why string) promql.Result {
		return promql.Result{Coverage: coverage.Coverage{Lost: []coverage.Absence{{Node: node, Why: why}}}}
	}
	missing := []coverage.Missing{{Node: node, Outcome: coverage.Timeout}}
	readsOthers := uncollected(coverage.Absence{Target: ownPod})
	readsOthers.ReadsOthers = true
	ofPod := []gap{{pod: "web-0"}}
	ofNode := []gap{{node: node}}
	ofAll := []gap{{}}

	for name, c := range map[string]struct {
		result promql.Result
		// want applies to gauges and to other objects than pods. The gaps have no reasons.
		want, wantForRateOfPod []gap
	}{
		"complete":                           {},
		"missed scrapes of a pod":            {uncollected(coverage.Absence{Target: ownPod}), ofPod, ofPod},
		"a few missed scrapes of a pod":      {uncollected(coverage.Absence{Target: ownPod, Slight: true}), nil, ofPod},
		"a few of a hidden pod":              {uncollected(coverage.Absence{Target: hiddenPod, Slight: true}), nil, nil},
		"a few of no pod":                    {uncollected(coverage.Absence{Slight: true}), nil, nil},
		"a pod of another namespace":         {uncollected(coverage.Absence{Target: foreignPod}), ofNode, ofNode},
		"a shared target":                    {uncollected(coverage.Absence{Target: hiddenPod, Why: missed.WhyShared}), ofAll, ofAll},
		"a hidden target":                    {uncollected(coverage.Absence{Why: missed.WhyHidden}), []gap{{node: node, isForeign: true}}, []gap{{node: node, isForeign: true}}},
		"a missing node":                     {promql.Result{Coverage: coverage.Coverage{Missing: missing}}, ofNode, ofNode},
		"a node that is behind":              {promql.Result{Coverage: coverage.Coverage{Behind: missing}}, ofNode, ofNode},
		"lost samples":                       {lost(coverage.NoCopy), nil, ofNode},
		"a wrong clock":                      {lost(coverage.WrongClock), ofNode, ofNode},
		"unknown states":                     {promql.Result{Coverage: coverage.Coverage{Unwatched: []coverage.Absence{{Node: node}}}}, ofNode, ofNode},
		"a rule that reads other namespaces": {readsOthers, ofAll, ofAll},
		"a failed rule":                      {promql.Result{FailedRules: map[recording.ID]bool{{Name: "a:b"}: true}}, ofAll, ofAll},
	} {
		t.Run(name, func(t *testing.T) {
			ofPods := requestOf(&pods.Pod{Name: "web-0"})
			wantGaps(t, "the gauge of a pod", ofPods.gapsIn(&c.result, false), c.want)
			wantGaps(t, "the rate of a pod", ofPods.gapsIn(&c.result, true), c.wantForRateOfPod)
			wantGaps(t, "the rate of a service", requestOf().gapsIn(&c.result, true), c.want)
		})
	}
}

// wantGaps compares gaps without their reasons. Each must have a reason that the users of shop may read.
func wantGaps(t *testing.T, subject string, got, want []gap) {
	t.Helper()
	for i, g := range got {
		revealsName := strings.Contains(g.why, "node-1") || strings.Contains(g.why, "db-0")
		if g.why == "" || revealsName {
			t.Errorf("%s has a gap with the reason %q", subject, g.why)
		}
		got[i].why = ""
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s has the gaps %+v, want %+v", subject, got, want)
	}
}

func TestGapOfPod(t *testing.T) {
	pod := &pods.Pod{Name: "web-0", Node: "node-1"}
	for name, c := range map[string]struct {
		gap     gap
		isLocal bool
		want    bool
	}{
		"the pod":                       {gap{pod: "web-0"}, true, true},
		"another pod":                   {gap{pod: "web-1"}, true, false},
		"its node":                      {gap{node: "node-1"}, true, true},
		"another node":                  {gap{node: "node-2"}, true, false},
		"a foreign target on its node":  {gap{node: "node-1", isForeign: true}, true, false},
		"everything":                    {gap{}, true, true},
		"another pod, with an exporter": {gap{pod: "web-1"}, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			found := reading{gaps: []gap{c.gap}, isLocal: c.isLocal}
			if got := found.gapOf(pod) != nil; got != c.want {
				t.Errorf("the gap concerns the pod: %t, want %t", got, c.want)
			}
		})
	}
}
