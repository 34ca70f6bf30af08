package simulated

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	apps "k8s.io/api/apps/v1"
	autoscaling "k8s.io/api/autoscaling/v2"
	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// oldInShop returns the metadata of an object that was created an hour before the simulated clock began.
func (c *churn) oldInShop(name string) metav1.ObjectMeta {
	meta := ownedBy(name, "", "")
	meta.OwnerReferences = nil
	meta.CreationTimestamp = metav1.Unix(c.epoch-3600, 0)
	return meta
}

// setWorkloadReady reports the readiness of a Deployment and of its only pod, which has the same name.
func (c *churn) setWorkloadReady(name string, ready bool) {
	d := &apps.Deployment{ObjectMeta: c.oldInShop(name), Spec: apps.DeploymentSpec{Replicas: new(int32(1))}}
	d.Status = apps.DeploymentStatus{Replicas: 1, UpdatedReplicas: 1}
	condition := core.PodCondition{Type: core.PodReady, Status: core.ConditionFalse, LastTransitionTime: metav1.Now()}
	if ready {
		d.Status.ReadyReplicas = 1
		d.Status.AvailableReplicas = 1
		condition.Status = core.ConditionTrue
	}
	c.create(d)
	c.edit("shop/"+name, func(p *core.Pod) { p.Status.Conditions = []core.PodCondition{condition} })
}

// failToScale adds an autoscaler that lacks the metric of a Deployment, with its event.
func (c *churn) failToScale(name string) {
	const reason = "FailedGetPodsMetric"
	a := &autoscaling.HorizontalPodAutoscaler{ObjectMeta: c.oldInShop(name + "-by-queue")}
	a.Spec.ScaleTargetRef = autoscaling.CrossVersionObjectReference{Kind: "Deployment", Name: name}
	a.Spec.MaxReplicas = 4
	a.Status.CurrentReplicas = 1
	a.Status.Conditions = []autoscaling.HorizontalPodAutoscalerCondition{{Type: autoscaling.ScalingActive, Status: core.ConditionFalse, Reason: reason}}
	c.create(a)
	c.wait(time.Second)
	c.create(&core.Event{
		ObjectMeta: c.oldInShop(name + "-event"), Type: core.EventTypeWarning, Reason: reason, Message: "no such metric", LastTimestamp: metav1.Now(),
		InvolvedObject: core.ObjectReference{Kind: "HorizontalPodAutoscaler", Namespace: "shop", Name: a.Name},
	})
}

// disableAutoscaler adds an autoscaler with a minimum of zero, whose Deployment was scaled to zero by hand.
func (c *churn) disableAutoscaler(name string) {
	a := &autoscaling.HorizontalPodAutoscaler{ObjectMeta: c.oldInShop(name)}
	a.Spec.ScaleTargetRef = autoscaling.CrossVersionObjectReference{Kind: "Deployment", Name: name}
	a.Spec.MinReplicas = new(int32(0))
	a.Spec.MaxReplicas = 4
	a.Status.Conditions = []autoscaling.HorizontalPodAutoscalerCondition{{Type: autoscaling.ScalingActive, Status: core.ConditionFalse, Reason: "ScalingDisabled"}}
	c.create(a)
}

// wantProblemsInShop checks the problems of the namespace, as "TYPE NAME EFFECTS ALERTS MESSAGE".
func (c *churn) wantProblemsInShop(want ...string) {
	c.t.Helper()
	var list problems.List
	if err := json.Unmarshal(c.all[0].respond("/api/v1/problem/shop").Body.Bytes(), &list); err != nil {
		c.t.Fatal(err)
	}
	var got []string
	for _, p := range list.Problems {
		got = append(got, fmt.Sprintf("%s %s %v %v %s", p.Type, p.Name, p.Effects, p.Alerts, p.Message))
	}
	if !slices.Equal(got, want) {
		c.t.Errorf("at %d s, got the problems %q, want %q", c.second(), got, want)
	}
}

func TestIncidentsOfWorkloads(t *testing.T) {
	t.Parallel()
	withAlerts(t, func(c *churn) {
		// The API server has a kind from its first object on.
		c.create(&apps.StatefulSet{ObjectMeta: c.oldInShop("other")})
		c.create(&apps.DaemonSet{ObjectMeta: c.oldInShop("other")})
		c.create(&autoscaling.HorizontalPodAutoscaler{ObjectMeta: c.oldInShop("other")})
		c.create(&core.Event{ObjectMeta: c.oldInShop("other")})
		for _, name := range []string{"crashing", "unready", "worker"} {
			c.launch("node-1", ownedBy(name, "Deployment", name), "4Gi")
			c.setWorkloadReady(name, true)
		}
		c.disableAutoscaler("stopped")
		c.advance(700)
		c.wantFiring()
		c.wantProblemsInShop()

		c.setWorkloadReady("crashing", false)
		c.setWorkloadReady("unready", false)
		c.failToScale("unready")
		c.failToScale("worker")
		c.advance(760)
		c.editStatus("crashing", func(s *core.ContainerStatus) {
			s.RestartCount = 3
			s.State = waitingFor("CrashLoopBackOff")
			s.LastTerminationState = exited("Error", 3)
		})
		c.advance(1200)
		c.wantFiring(
			"700: Container app of pod shop/crashing has been restarted 3 times. It keeps exiting with code 3. No pod of Deployment crashing is ready.",
			"700: No pod of Deployment shop/crashing is ready. Container app of pod crashing keeps exiting with code 3.",
			"700: No pod of Deployment shop/unready is ready. Container app of pod unready runs, but is not ready.",
			"720: HorizontalPodAutoscaler worker-by-queue of Deployment shop/worker fails. It cannot get its metric (FailedGetPodsMetric).",
		)
		c.wantProblemsInShop(
			"crash_loop crashing [no_ready_pod] [ContainerCrashLooping WorkloadDown] ",
			"no_ready_pod unready [autoscaler_failing] [WorkloadDown] ",
			"autoscaler_failing worker [] [AutoscalerFailing] no such metric",
		)
		const none = `"readiness":{"ready":0,"desired":1}`
		c.wantResponse(http.StatusOK, `"ready":false`, "/api/v1/pod/shop/unready")
		c.wantResponse(http.StatusOK, `"ready":true`, "/api/v1/pod/shop/worker")
		c.wantResponse(http.StatusOK, none, "/api/v1/top/pods", "q", "unready")
		c.wantResponse(http.StatusOK, none, "/api/v1/top/workloads", "q", "unready")
		c.wantResponse(http.StatusOK, none, "/api/v1/workload/shop/Deployment/unready")
		c.wantResponse(http.StatusOK, `"trouble":"cannot get its metric (FailedGetPodsMetric)"`, "/api/v1/workload/shop/Deployment/worker")
		c.wantResponse(http.StatusOK, "worker-by-queue", "/api/v1/event/shop", "workload", "Deployment/worker")
		c.wantAbsent("/api/v1/workload/shop?end="+c.at(900), "readiness")
	})
}

// A crashLoop is a container that exits after each run from some second on. Its times are in seconds.
type crashLoop struct {
	name         string
	next, run    int
	hasProbe     bool
	restarts     int32
	backOff      int
	isBackingOff bool
}

// step lets the container exit or restart, as a kubelet would.
func (l *crashLoop) step(c *churn) {
	l.isBackingOff = !l.isBackingOff
	if l.isBackingOff {
		l.backOff = min(max(10, 2*l.backOff), 300)
		l.next += l.backOff
	} else {
		l.restarts++
		l.next += l.run
	}
	c.editStatus(l.name, func(s *core.ContainerStatus) {
		s.RestartCount = l.restarts
		s.State = core.ContainerState{Running: &core.ContainerStateRunning{StartedAt: metav1.Now()}}
		if l.isBackingOff {
			s.State = waitingFor("CrashLoopBackOff")
			s.LastTerminationState.Terminated = &core.ContainerStateTerminated{Reason: "Error", ExitCode: 1, FinishedAt: metav1.Now()}
		}
	})
	c.setWorkloadReady(l.name, !l.isBackingOff && !l.hasProbe)
}

func TestCrashLoopsSendBothAlerts(t *testing.T) {
	t.Parallel()
	withAlerts(t, func(c *churn) {
		const start, end = 720, 1440
		c.create(&apps.StatefulSet{ObjectMeta: c.oldInShop("other")})
		c.create(&apps.DaemonSet{ObjectMeta: c.oldInShop("other")})
		var loops []*crashLoop
		for _, run := range []int{5, 30, 60} {
			for _, phase := range []int{5, 25, 55} {
				for _, hasProbe := range []bool{true, false} {
					name := fmt.Sprintf("app-%d-%d-%t", phase, run, hasProbe)
					loops = append(loops, &crashLoop{name: name, next: start + phase, run: run, hasProbe: hasProbe})
					c.launch("node-1", ownedBy(name, "Deployment", name), "4Gi")
					c.setWorkloadReady(name, true)
				}
			}
		}
		for second := start; second < end; second += 5 {
			c.advance(int64(second))
			for _, l := range loops {
				if l.next == second {
					l.step(c)
				}
			}
		}
		for _, name := range []string{"ContainerCrashLooping", "WorkloadDown"} {
			c.wantValue(`count(max_over_time(ALERTS{alertstate="firing", alertname="`+name+`"}[15m]))`, end-60, fmt.Sprint(len(loops)))
		}
	})
}
