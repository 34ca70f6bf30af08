package health

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A cluster has the facts of the namespace shop.
type cluster struct {
	facts     problems.Facts
	unwatched []coverage.Absence
	// owners has the ReplicaSets and the CronJobs.
	owners []state.History
	// errors has the share of failed requests of the suspects.
	errors map[string]float64
}

func newCluster() *cluster {
	return &cluster{facts: problems.Facts{Now: time.Now().Unix(), Pods: map[problems.Name]*state.Object{}}, errors: map[string]float64{}}
}

func (c *cluster) WorkloadFacts(_ context.Context, _ apiv1.ProblemRequest, use func(*problems.Facts, *coverage.Coverage)) ([]problems.Unchecked, coverage.Coverage, error) {
	facts := c.facts
	covered := coverage.Coverage{Unwatched: c.unwatched}
	use(&facts, &covered)
	return nil, covered, nil
}

func (c *cluster) Current(_ context.Context, _ state.Filter, visit func(state.Log)) ([]coverage.Absence, error) {
	visit(state.Log{Watched: period.Set{{From: 1, To: c.facts.Now}}, Histories: slices.Concat(c.facts.Workloads, c.owners)})
	return c.unwatched, nil
}

func (*cluster) Policy() query.Policy { return query.Policy{Anonymous: true} }

func (c *cluster) Suspect(w state.Ref) *apiv1.Traffic {
	if share, ok := c.errors[w.Name]; ok {
		return &apiv1.Traffic{ErrorRatio: &share}
	}
	return nil
}

func (*cluster) Add(context.Context, string, []apiv1.WorkloadHealth, bool) []string { return nil }

// deploy adds a Deployment of two pods. It gets a new image at each age of a rollout, which is in seconds.
func (c *cluster) deploy(name string, ready float64, rollouts ...int64) {
	h := state.History{Ref: state.Ref{Kind: state.KindDeployment, Namespace: "shop", Name: name}}
	for i, age := range append([]int64{86400}, rollouts...) {
		r := &state.Resource{Revision: fmt.Sprint(i + 1), Images: []string{fmt.Sprint(name, ":", i+1)}, Samples: []state.Sample{
			{Metric: "kube_deployment_spec_replicas", Value: 2}, {Metric: "kube_deployment_status_replicas_ready", Value: ready},
		}}
		h.Versions = append(h.Versions, state.Version{At: c.facts.Now - age, Object: &state.Object{Resource: r}})
	}
	c.facts.Workloads = append(c.facts.Workloads, h)
}

// serve adds a Deployment of two pods, and its ready pods.
func (c *cluster) serve(name string, ready int) {
	c.deploy(name, float64(ready))
	for range ready {
		c.run(state.KindDeployment, name, 9000)
	}
}

// run adds a ready pod of some age, in seconds.
func (c *cluster) run(kind state.Kind, workload string, age int64) *state.Pod {
	pod := &state.Pod{
		Node: "n1", Phase: "Running", Conditions: []state.Condition{{Type: "Ready", Status: "True"}},
		Spec: &state.PodSpec{Containers: []state.Container{{Name: "app", Image: fmt.Sprint("app:", age)}}},
	}
	name := problems.Name{Namespace: "shop", Name: fmt.Sprint(workload, "-", len(c.facts.Pods))}
	c.facts.Pods[name] = &state.Object{Created: c.facts.Now - age, Owners: []state.Owner{{Kind: kind, Name: workload}}, Pod: pod}
	return pod
}

func (c *cluster) crash(pod *state.Pod) {
	pod.Containers = []state.ContainerStatus{{Name: "app", Waiting: "CrashLoopBackOff", Restarts: 3, Last: &state.Termination{ExitCode: 1, Finished: c.facts.Now}}}
}

func (c *cluster) list(t *testing.T, q apiv1.HealthRequest) *apiv1.HealthList {
	t.Helper()
	q.Timeout = time.Minute
	list, _, err := (&Source{Facts: c, Fleet: c, Traffic: c}).Select(t.Context(), q)
	if err != nil {
		t.Fatal(err)
	}
	return list
}

func namesOf(list *apiv1.HealthList) (names []string) {
	for _, w := range list.Workloads {
		names = append(names, w.Name)
	}
	return names
}

func TestWorstComeFirst(t *testing.T) {
	c := newCluster()
	c.serve("a-fine", 2)
	c.errors["a-fine"] = 0.001
	c.run("Rollout", "b-restarted-long-ago", 90000).Containers = []state.ContainerStatus{{Name: "app", Restarts: 1, Last: &state.Termination{Finished: c.facts.Now - 7200}}}
	c.run("Rollout", "c-restarted", 9000).Containers = []state.ContainerStatus{{Name: "app", Restarts: 1, Last: &state.Termination{Finished: c.facts.Now - 60}}}
	c.serve("d-errors", 2)
	c.errors["d-errors"] = 0.05
	c.serve("e-unready", 1)
	c.facts.Alerts = []problems.Firing{{Name: "Lag", Object: state.Ref{Kind: state.KindDeployment, Namespace: "shop", Name: "f-warning"}}}
	c.crash(c.run(state.KindDeployment, "g-critical", 9000))
	c.run(state.KindJob, "finished", 9000).Phase = "Succeeded"

	want := []string{"g-critical", "f-warning", "e-unready", "d-errors", "c-restarted", "a-fine", "b-restarted-long-ago"}
	if got := namesOf(c.list(t, apiv1.HealthRequest{Limit: 100})); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	cut := c.list(t, apiv1.HealthRequest{Limit: 1})
	if !slices.Equal(namesOf(cut), want[:1]) || cut.Total != len(want) || cut.Critical != 1 || cut.Warning != 1 {
		t.Errorf("with a limit, got %+v", cut)
	}
	if got := namesOf(c.list(t, apiv1.HealthRequest{Limit: 1, Text: "shop/a-"})); !slices.Equal(got, []string{"a-fine"}) {
		t.Errorf("the search found %q", got)
	}
}

func TestUnwatchedStatesAreUnknown(t *testing.T) {
	c := newCluster()
	c.run("Rollout", "web", 9000)
	c.run("Rollout", "web", 60)
	c.deploy("web2", 2, 600)
	c.run(state.KindDeployment, "web2", 60)
	c.run(state.KindDeployment, "web2", 60)
	all := c.list(t, apiv1.HealthRequest{Limit: 2}).Workloads
	if w := all[0]; w.Readiness.String() != "2 ready" || *w.Restarts != 0 || w.Images[0] != "app:60" || all[1].LastRollout == 0 {
		t.Errorf("got %+v", all)
	}
	c.unwatched = []coverage.Absence{{Kind: string(state.KindPod)}}
	list := c.list(t, apiv1.HealthRequest{Limit: 2})
	if w := list.Workloads[0]; w.Readiness != nil || w.Restarts != nil || w.Pods != nil || list.RolloutsSince != 0 {
		t.Errorf("without a watch, got %+v", list)
	}
}

func TestUndoNeedsEvidence(t *testing.T) {
	web := state.Owner{Kind: state.KindDeployment, Name: "web"}
	run := func(c *cluster, age int64) *state.Pod { return c.run(web.Kind, web.Name, age) }
	regress := func(c *cluster, age int64) {
		c.facts.Regressions = []problems.Regression{{Namespace: "shop", Workload: web, At: c.facts.Now - age}}
	}
	fail := func(c *cluster, age int64) {
		c.facts.Failures = []problems.Failure{{Namespace: "shop", Workload: web, Since: c.facts.Now - age}}
	}
	tests := map[string]struct {
		rollouts []int64
		setUp    func(*cluster)
		want     bool
	}{
		"healthy":                      {[]int64{600}, func(*cluster) {}, false},
		"regression":                   {[]int64{9000}, func(c *cluster) { regress(c, 9000) }, true},
		"regression of an earlier one": {[]int64{9000, 10}, func(c *cluster) { regress(c, 9000) }, false},
		"new pods crash":               {[]int64{600}, func(c *cluster) { c.crash(run(c, 590)) }, true},
		"old pods crash":               {[]int64{600}, func(c *cluster) { c.crash(run(c, 9000)) }, false},
		"stuck for hours":              {[]int64{9000}, func(c *cluster) { c.crash(run(c, 8990)); run(c, 80000) }, true},
		"crashes hours later":          {[]int64{9000}, func(c *cluster) { c.crash(run(c, 8990)) }, false},
		"errors soon after it":         {[]int64{600}, func(c *cluster) { fail(c, 400) }, true},
		"errors before it":             {[]int64{600}, func(c *cluster) { fail(c, 900) }, false},
		"errors hours later":           {[]int64{9000}, func(c *cluster) { fail(c, 400) }, false},
	}
	for name, test := range tests {
		c := newCluster()
		c.deploy("web", 2, test.rollouts...)
		run(c, 5)
		test.setUp(c)
		got := c.list(t, apiv1.HealthRequest{Limit: 1}).Workloads[0].Undo
		want := ""
		if test.want {
			want = "kubectl -n shop rollout undo deployment/web --to-revision=1"
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestUnreadyWorkloadsAreCounted(t *testing.T) {
	c := newCluster()
	c.serve("whole", 2)
	c.serve("half", 1)
	c.deploy("stale", 2)
	list, _, err := (&Source{Facts: c, Fleet: c}).Select(t.Context(), apiv1.HealthRequest{Limit: 1, Timeout: time.Minute})
	if err != nil || list.Unready != 2 || list.Impending != 1 {
		t.Errorf("got %+v and %v, want two unready workloads, of which one will be a problem", list, err)
	}
}

func TestStatusCountsWhilePodsAreUnwatched(t *testing.T) {
	c := newCluster()
	c.deploy("web", 2)
	c.unwatched = []coverage.Absence{{Kind: string(state.KindPod)}}
	if w := c.list(t, apiv1.HealthRequest{Limit: 1}).Workloads[0]; w.Readiness.String() != "2 of 2 ready" || w.Impending {
		t.Errorf("got %+v", w)
	}
}

func TestOwnersWithoutPodsHaveRows(t *testing.T) {
	c := newCluster()
	add := func(kind state.Kind, name, metric string, value float64, owners ...state.Owner) {
		o := &state.Object{Owners: owners, Resource: &state.Resource{Samples: []state.Sample{{Metric: metric, Value: value}}}}
		c.owners = append(c.owners, state.History{Ref: state.Ref{Kind: kind, Namespace: "shop", Name: name}, Versions: []state.Version{{At: 1, Object: o}}})
	}
	const replicas = "kube_replicaset_spec_replicas"
	add(state.KindReplicaSet, "web-1", replicas, 5, state.Owner{Kind: "Rollout", Name: "web"})
	add(state.KindReplicaSet, "idle-1", replicas, 0, state.Owner{Kind: "Rollout", Name: "idle"})
	add(state.KindReplicaSet, "gone-1", replicas, 1, state.Owner{Kind: state.KindDeployment, Name: "gone"})
	add(state.KindCronJob, "backup", "kube_cronjob_next_schedule_time", 7)
	add(state.KindCronJob, "paused", "kube_cronjob_spec_suspend", 1)
	list := c.list(t, apiv1.HealthRequest{Limit: 9})
	if got := namesOf(list); !slices.Equal(got, []string{"web", "backup", "paused"}) {
		t.Fatalf("got %q", got)
	}
	if all := list.Workloads; all[0].Readiness.String() != "0 of 5 ready" || all[1].Schedule.NextRun != 7 || !all[2].Schedule.Suspended {
		t.Errorf("got %+v", all)
	}
}
