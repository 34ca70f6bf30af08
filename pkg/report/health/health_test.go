package health

import (
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const now = 100_000

// ago returns a version that began some seconds ago, of an object that is a day old.
func ago(seconds int64, samples ...state.Sample) state.Version {
	return state.Version{At: now - seconds, Object: &state.Object{Created: now - 86400, Resource: &state.Resource{Samples: samples}}}
}

func TestOutages(t *testing.T) {
	of := func(kind state.Kind) func(seconds int64, ready, desired float64, more ...state.Sample) state.Version {
		return func(seconds int64, ready, desired float64, more ...state.Sample) state.Version {
			names := metricsOf(kind)
			return ago(seconds, append(more, state.Sample{Metric: names.ready, Value: ready}, state.Sample{Metric: names.desired, Value: desired})...)
		}
	}
	deployment, set, daemons := of(state.KindDeployment), of(state.KindStatefulSet), of(state.KindDaemonSet)
	progressing := state.Sample{
		Metric: "kube_deployment_status_condition", Value: 1,
		Labels: state.Labels{{"condition", "Progressing"}, {"reason", "ReplicaSetUpdated"}, {"status", "true"}},
	}
	complete := state.Sample{
		Metric: "kube_deployment_status_condition", Value: 1,
		Labels: state.Labels{{"condition", "Progressing"}, {"reason", "NewReplicaSetAvailable"}, {"status", "true"}},
	}
	updating := state.Sample{Metric: "kube_statefulset_status_update_revision", Labels: state.Labels{{"revision", "b"}}}
	edited := func(kind state.Kind) state.Sample { return state.Sample{Metric: metricsOf(kind).generation, Value: 2} }
	updated := state.Sample{Metric: "kube_deployment_status_replicas_updated", Value: 2}
	created := func(v state.Version) state.Version {
		v.Object.Created = v.At
		return v
	}
	type versions = []state.Version
	rolling := func(maxSurge, maxUnavailable float64) []state.Sample {
		const prefix = "kube_deployment_spec_strategy_rollingupdate_"
		return []state.Sample{progressing, {Metric: prefix + "max_surge", Value: maxSurge}, {Metric: prefix + "max_unavailable", Value: maxUnavailable}}
	}
	// flapping returns 20 cycles that each begin with some seconds without a ready pod. The last cycle began some seconds ago.
	flapping := func(down, cycle, last int64) versions {
		all := versions{deployment(9000, 1, 1)}
		for began := last + 19*cycle; began >= last; began -= cycle {
			all = append(all, deployment(began, 0, 1))
			if began > down {
				all = append(all, deployment(began-down, 1, 1))
			}
		}
		return all
	}
	undone := edited(state.KindDeployment)
	for name, c := range map[string]struct {
		kind     state.Kind
		versions versions
		overdue  bool
	}{
		"down":                    {state.KindDeployment, versions{deployment(900, 2, 2), deployment(120, 0, 2)}, true},
		"briefly down":            {state.KindDeployment, versions{deployment(900, 2, 2), deployment(119, 0, 2)}, false},
		"one pod is ready":        {state.KindDeployment, versions{deployment(900, 1, 2)}, false},
		"recovered":               {state.KindDeployment, versions{deployment(900, 0, 2), deployment(5, 1, 2)}, false},
		"ready for a moment":      {state.KindDeployment, versions{deployment(900, 2, 2), deployment(200, 0, 2), deployment(20, 1, 2), deployment(10, 0, 2)}, true},
		"down again":              {state.KindDeployment, versions{deployment(900, 0, 2), deployment(200, 2, 2), deployment(10, 0, 2)}, false},
		"scaled to zero":          {state.KindDeployment, versions{deployment(900, 0, 0)}, false},
		"scaled from zero":        {state.KindDeployment, versions{deployment(900, 0, 0), deployment(599, 0, 2)}, false},
		"never started from zero": {state.KindDeployment, versions{deployment(900, 0, 0), deployment(600, 0, 2)}, true},
		"a first start":           {state.KindDeployment, versions{created(deployment(500, 0, 2))}, false},
		"down soon after that":    {state.KindDeployment, versions{created(deployment(500, 0, 2)), deployment(400, 2, 2), deployment(200, 0, 2)}, true},
		"down right after that":   {state.KindStatefulSet, versions{created(set(200, 0, 1)), set(150, 1, 1), set(120, 0, 1)}, true},
		"briefly down after that": {state.KindStatefulSet, versions{created(set(400, 0, 1)), set(50, 1, 1), set(20, 0, 1)}, false},
		"edited right after that": {state.KindStatefulSet, versions{created(set(200, 0, 1)), set(150, 1, 1), set(120, 0, 1, edited(state.KindStatefulSet))}, false},
		"its start was not seen":  {state.KindDeployment, versions{created(deployment(120, 0, 2, complete))}, true},
		"a rollout":               {state.KindDeployment, versions{deployment(900, 2, 2), deployment(500, 0, 2), deployment(490, 0, 2, progressing)}, false},
		"old pods end slowly":     {state.KindDeployment, versions{deployment(900, 2, 2), deployment(300, 0, 2, edited(state.KindDeployment))}, false},
		"down after scaling":      {state.KindDeployment, versions{deployment(900, 1, 1), deployment(300, 0, 2, edited(state.KindDeployment), updated)}, true},
		"a rollout as the repair": {state.KindDeployment, versions{deployment(900, 2, 2), deployment(300, 0, 2), deployment(10, 0, 2, progressing)}, true},
		"a StatefulSet":           {state.KindStatefulSet, versions{set(900, 1, 1), set(300, 0, 1)}, true},
		"its update":              {state.KindStatefulSet, versions{set(900, 1, 1), set(300, 0, 1, updating, edited(state.KindStatefulSet))}, false},
		"an update is held back":  {state.KindStatefulSet, versions{set(9000, 1, 1, updating), set(300, 0, 1, updating)}, true},
		"mostly down":             {state.KindDeployment, flapping(90, 120, 5), true},
		"mostly down, in a break": {state.KindDeployment, flapping(90, 120, 119), true},
		"mostly down, repaired":   {state.KindDeployment, flapping(90, 120, 151), false},
		"then scaled to zero":     {state.KindDeployment, append(flapping(90, 120, 80), deployment(5, 0, 0)), false},
		"mostly ready":            {state.KindDeployment, flapping(15, 60, 14), false},
		"mostly ready, then down": {state.KindDeployment, append(flapping(15, 60, 150), deployment(120, 0, 1)), true},
		"a rolling update":        {state.KindDeployment, versions{deployment(900, 10, 10), deployment(120, 0, 10, rolling(3, 2)...)}, true},
		"all may be unavailable":  {state.KindDeployment, versions{deployment(900, 2, 2), deployment(300, 0, 2, rolling(1, 2)...)}, false},
		"one pod without surge":   {state.KindDeployment, versions{deployment(900, 1, 1), deployment(300, 0, 1, rolling(0, 0)...)}, false},
		"a rollback":              {state.KindDeployment, versions{deployment(900, 1, 1), deployment(200, 0, 1, undone), deployment(190, 0, 1, undone, updated)}, false},
		"a DaemonSet":             {state.KindDaemonSet, versions{daemons(900, 1, 1), daemons(300, 0, 1)}, true},
		"its rollout":             {state.KindDaemonSet, versions{daemons(900, 1, 1), daemons(300, 0, 1, edited(state.KindDaemonSet))}, false},
		"a Job":                   {state.KindJob, versions{ago(900)}, false},
	} {
		outage := LastOutage(&state.History{Ref: state.Ref{Kind: c.kind}, Versions: c.versions}, now)
		if got := outage != nil && outage.Overdue(); got != c.overdue {
			t.Errorf("%s: got overdue %t from %+v", name, got, outage)
		}
	}
}

// autoscaler returns a version of an autoscaler for 1 to 4 pods, with one condition or none.
func autoscaler(seconds int64, replicas float64, conditionType, reason string) state.Version {
	status := "false"
	if conditionType == "ScalingLimited" {
		status = "true"
	}
	v := ago(seconds,
		state.Sample{Metric: autoscalerPrefix + "spec_min_replicas", Value: 1},
		state.Sample{Metric: autoscalerPrefix + "spec_max_replicas", Value: 4},
		state.Sample{Metric: autoscalerPrefix + "status_current_replicas", Value: replicas},
		state.Sample{Metric: autoscalerPrefix + "status_desired_replicas", Value: replicas},
		state.Sample{Metric: autoscalerPrefix + "status_condition", Value: 1, Labels: state.Labels{{"condition", conditionType}, {"status", status}}})
	if reason != "" {
		v.Object.Resource.Conditions = []state.Condition{{Type: conditionType, Reason: reason}}
	}
	return v
}

func TestAutoscalers(t *testing.T) {
	failing := func(seconds int64) state.Version {
		return autoscaler(seconds, 2, "ScalingActive", "FailedGetPodsMetric")
	}
	working := func(seconds int64) state.Version { return autoscaler(seconds, 2, "", "") }
	old := failing(5)
	old.Object.Resource.Conditions[0].Since = now - 7200
	disabled := autoscaler(9000, 0, "ScalingActive", "ScalingDisabled")
	disabled.Object.Resource.Samples[0].Value = 0
	withMetrics := func(names ...string) state.Version {
		v := failing(400)
		for _, name := range names {
			sample := state.Sample{Metric: autoscalerPrefix + "spec_target_metric", Labels: state.Labels{{"metric_name", name}}}
			v.Object.Resource.Samples = append(v.Object.Resource.Samples, sample)
		}
		return v
	}
	var rare []state.Version
	for seconds := int64(3000); seconds > 0; seconds -= 60 {
		rare = append(rare, failing(seconds), working(seconds-15))
	}
	const lacksMetric = "cannot get its metric (FailedGetPodsMetric)"
	type versions = []state.Version
	for name, c := range map[string]struct {
		versions versions
		want     string
	}{
		"failing":               {versions{working(900), failing(300)}, lacksMetric},
		"with one metric":       {versions{withMetrics("queue_depth")}, "cannot get its metric queue_depth (FailedGetPodsMetric)"},
		"with two metrics":      {versions{withMetrics("cpu", "queue_depth")}, lacksMetric},
		"failing briefly":       {versions{working(900), failing(299)}, ""},
		"before the history":    {versions{old}, lacksMetric},
		"with breaks":           {versions{failing(400), working(200), failing(170), working(15)}, lacksMetric},
		"recovered":             {versions{failing(900), working(61)}, ""},
		"failing now and then":  {rare, ""},
		"another reason":        {versions{failing(400), autoscaler(100, 2, "AbleToScale", "FailedGetScale")}, "cannot scale (FailedGetScale)"},
		"no recorded reason":    {versions{autoscaler(400, 2, "ScalingActive", "")}, "cannot get its metric"},
		"scaled to zero":        {versions{autoscaler(9000, 0, "ScalingActive", "ScalingDisabled")}, ""},
		"its minimum is zero":   {versions{disabled}, ""},
		"just scaled from zero": {versions{autoscaler(9000, 0, "ScalingActive", "ScalingDisabled"), failing(60)}, ""},
		"at its maximum":        {versions{autoscaler(900, 4, "ScalingLimited", "TooManyReplicas")}, "needs more than its maximum of 4 pods (TooManyReplicas)"},
		"a short peak":          {versions{autoscaler(899, 4, "ScalingLimited", "TooManyReplicas")}, ""},
		"at its minimum":        {versions{autoscaler(9000, 1, "ScalingLimited", "TooFewReplicas")}, ""},
	} {
		h := &state.History{Versions: c.versions}
		var got string
		for _, trouble := range []*LastingTrouble{LastingFailure(h, now), LastingLimit(h, now)} {
			if trouble != nil {
				got += trouble.Predicate()
			}
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestOutagesOnNodes(t *testing.T) {
	node := func(ready string, seconds int64) *state.Object {
		return &state.Object{Node: &state.Node{Conditions: []state.Condition{{Type: "Ready", Status: ready, Since: now - seconds}}}}
	}
	all := map[string]*state.Object{"lost": node("Unknown", 300), "back": node("True", 20), "ready": node("True", 9000)}
	all["deleted"] = DeletedNode()
	all["spot"] = node("Unknown", 300)
	all["spot"].Labels = state.Labels{{"eks.amazonaws.com/capacityType", "SPOT"}}
	nodes := func(name string) *state.Object { return all[name] }
	pod := func(node string, age int64) *state.Object {
		return &state.Object{Created: now - age, Pod: &state.Pod{Node: node}}
	}
	crashed := pod("ready", 100)
	crashed.Pod.Containers = []state.ContainerStatus{{Restarts: 1}}
	type pods = []*state.Object
	for name, c := range map[string]struct {
		kind    state.Kind
		seconds int64
		pods    pods
		waits   bool
	}{
		"a DaemonSet on a lost node":   {state.KindDaemonSet, 900, pods{pod("lost", 9000)}, true},
		"its node has just returned":   {state.KindDaemonSet, 300, pods{pod("back", 9000)}, true},
		"it also fails on a good node": {state.KindDaemonSet, 300, pods{pod("lost", 9000), pod("ready", 9000)}, false},
		"it has no pods":               {state.KindDaemonSet, 300, nil, false},
		"a Deployment on a lost node":  {state.KindDeployment, 200, pods{pod("lost", 9000)}, true},
		"its replacement starts":       {state.KindDeployment, 400, pods{pod("lost", 9000), pod("ready", 100)}, true},
		"its replacement fails":        {state.KindDeployment, 600, pods{pod("lost", 9000), pod("ready", 300)}, false},
		"an old pod fails too":         {state.KindDeployment, 200, pods{pod("lost", 9000), pod("ready", 9000)}, false},
		"its node is deleted":          {state.KindDeployment, 320, pods{pod("deleted", 9000), pod("ready", 20)}, true},
		"its replacement crashes":      {state.KindDeployment, 400, pods{pod("lost", 9000), crashed}, false},
		"a StatefulSet on a spot node": {state.KindStatefulSet, 200, pods{pod("spot", 9000)}, true},
		"that node is deleted":         {state.KindStatefulSet, 320, pods{pod("deleted", 9000), pod("ready", 20)}, true},
		"a Deployment's node is back":  {state.KindDeployment, 320, pods{pod("back", 9000)}, true},
		"it was back before":           {state.KindDeployment, 10, pods{pod("back", 9000)}, false},
		"a StatefulSet is not moved":   {state.KindStatefulSet, 200, pods{pod("lost", 9000)}, false},
	} {
		names := metricsOf(c.kind)
		down := ago(c.seconds, state.Sample{Metric: names.ready}, state.Sample{Metric: names.desired, Value: 1})
		outage := LastOutage(&state.History{Ref: state.Ref{Kind: c.kind}, Versions: []state.Version{down}}, now)
		if got := outage.AwaitsNodes(c.pods, nodes) || outage.Moving(c.pods, nodes); got != c.waits {
			t.Errorf("%s: got %t", name, got)
		}
	}

	names := metricsOf(state.KindDaemonSet)
	down := ago(300, state.Sample{Metric: names.ready}, state.Sample{Metric: names.desired, Value: 2})
	outage := LastOutage(&state.History{Ref: state.Ref{Kind: state.KindDaemonSet}, Versions: []state.Version{down}}, now)
	if outage.AwaitsNodes(pods{pod("lost", 9000)}, nodes) {
		t.Error("a lost node excuses a DaemonSet that lacks its pod on another node")
	}
}
