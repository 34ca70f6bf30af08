package simulated

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/placement"
	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// withAlerts runs a test at second 71 of a fleet that evaluates the built-in alerts. A pod on node-1 was killed
// for lack of memory before the aggregators started, which is no alert.
func withAlerts(t *testing.T, test func(c *churn)) {
	withChurn(t, 0, 1, test, func(c *churn) {
		c.flags = append(c.flags, "--alerts")
		n := c.join("node-1")
		c.listed.Set(placement.Node{Name: "node-1", Created: time.Now()})
		n.start()
		old := ownedBy("killed-long-ago", "ReplicaSet", "web-1")
		old.CreationTimestamp = metav1.NewTime(time.Now().Add(-48 * time.Hour))
		c.launch("node-1", old, "4Gi")
		c.editStatus("killed-long-ago", func(s *core.ContainerStatus) {
			s.LastTerminationState = exited(state.OOMKilled, 137)
			s.LastTerminationState.Terminated.FinishedAt = metav1.NewTime(time.Now().Add(-24 * time.Hour))
		})
	})
}

// editStatus changes the status of the only container of a pod in the namespace shop.
func (f *fleet) editStatus(pod string, do func(*core.ContainerStatus)) {
	f.edit("shop/"+pod, func(p *core.Pod) { do(&p.Status.ContainerStatuses[0]) })
}

// exited returns the state of a container that has just ended.
func exited(reason string, code int32) core.ContainerState {
	return core.ContainerState{Terminated: &core.ContainerStateTerminated{Reason: reason, ExitCode: code, FinishedAt: metav1.Now()}}
}

func waitingFor(reason string) core.ContainerState {
	return core.ContainerState{Waiting: &core.ContainerStateWaiting{Reason: reason}}
}

// wantFiring checks the firing alerts of all aggregators, as "SECOND: DESCRIPTION". SECOND is when the trouble began.
func (c *churn) wantFiring(want ...string) {
	c.t.Helper()
	for _, a := range c.all {
		var list struct{ Data alerts.List }
		if err := json.Unmarshal(a.respond("/api/v1/alerts").Body.Bytes(), &list); err != nil {
			c.t.Fatal(err)
		}
		var got []string
		for _, listed := range list.Data.Alerts {
			one := alert.Alert{Labels: listed.Labels, Annotations: listed.Annotations, ActiveAt: listed.ActiveAt}
			if listed.State == alert.Firing && one.Name() != rule.Watchdog {
				got = append(got, fmt.Sprint(one.Since().Unix()-c.epoch, ": ", alerts.Text(one.Annotations)))
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, want) {
			c.t.Errorf("at %d s, %s has\n%s\nwant\n%s", c.second(), a.name, strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
}

func TestBuiltinAlertsHaveTheFactsAndEndWithTheirPod(t *testing.T) {
	t.Parallel()
	const (
		crashing = "190: Container app of pod shop/crashing has been restarted %d times. It keeps exiting with code 3. The pod belongs to StatefulSet db."
		typo     = "100: Container app of pod shop/typo cannot start. Its image shop/web:typo is not available. The pod belongs to ReplicaSet web-1."
	)
	withAlerts(t, func(c *churn) {
		crash := func(restarts int32) {
			c.editStatus("crashing", func(s *core.ContainerStatus) {
				s.RestartCount, s.State, s.LastTerminationState = restarts, waitingFor("CrashLoopBackOff"), exited("Error", 3)
			})
		}
		c.advance(100)
		c.launch("node-1", ownedBy("crashing", "StatefulSet", "db"), "4Gi")
		c.launch("node-1", ownedBy("typo", "ReplicaSet", "web-1"), "4Gi")
		c.edit("shop/typo", func(p *core.Pod) { p.Spec.Containers[0].Image = "shop/web:typo" })
		c.editStatus("typo", func(s *core.ContainerStatus) { s.State = waitingFor("ImagePullBackOff") })
		c.advance(190)
		crash(3)
		c.advance(460)
		c.wantFiring(typo, fmt.Sprintf(crashing, 3))
		compareByObject(c.t, "problems", c.comparableProblems(), namesByObject{
			{Kind: state.KindPod, Namespace: "shop", Name: "crashing"}: {string(problems.CrashLoop)},
			{Kind: state.KindPod, Namespace: "shop", Name: "typo"}:     {string(problems.CannotStart)},
		})

		crash(4)
		c.advance(490)
		c.editStatus("typo", func(s *core.ContainerStatus) { s.State = waitingFor("ContainerCreating") })
		c.advance(580)
		c.wantFiring(typo, fmt.Sprintf(crashing, 4))

		c.forget("shop/typo")
		c.forget("shop/crashing")
		successor := ownedBy("crashing", "StatefulSet", "db")
		successor.UID = "successor"
		c.launch("node-1", successor, "4Gi")
		c.advance(640)
		c.wantFiring()
		compareByObject(c.t, "problems", c.comparableProblems(), namesByObject{})
	})
}

func TestBuiltinAlertsReportBriefStates(t *testing.T) {
	t.Parallel()
	withAlerts(t, func(c *churn) {
		c.advance(220)
		c.wantFiring()
		for _, pod := range []string{"deleted", "overwritten"} {
			c.launch("node-1", ownedBy(pod, "StatefulSet", pod), "4Gi")
		}
		job := &batch.Job{ObjectMeta: ownedBy("migration", "Workflow", "release")}
		c.create(job)

		c.advance(250)
		c.editStatus("deleted", func(s *core.ContainerStatus) { s.State = exited(state.OOMKilled, 137) })
		c.editStatus("overwritten", func(s *core.ContainerStatus) { s.LastTerminationState = exited(state.OOMKilled, 137) })
		job.Status.Conditions = []batch.JobCondition{{Type: batch.JobFailed, Status: core.ConditionTrue}}
		c.create(job)
		for _, api := range c.apis {
			api.Remove(job.DeepCopy())
		}
		c.advance(252)
		c.forget("shop/deleted")
		c.editStatus("overwritten", func(s *core.ContainerStatus) { s.LastTerminationState = exited("Error", 1) })
		c.edit("shop/overwritten", func(p *core.Pod) { p.Spec.Containers[0].Resources.Limits = nil })

		for _, second := range []int64{340, 640} {
			c.advance(second)
			c.wantFiring(
				"250: Container app of pod shop/deleted was killed for lack of memory. Its memory limit was 4.0 GiB.",
				"250: Container app of pod shop/overwritten was killed for lack of memory. Its memory limit was 4.0 GiB.",
				"300: Job shop/migration has failed, and is not retried.",
			)
			compareByObject(c.t, "problems", c.comparableProblems(), namesByObject{
				{Kind: state.KindPod, Namespace: "shop", Name: "deleted"}:     {string(problems.OOMKill)},
				{Kind: state.KindPod, Namespace: "shop", Name: "overwritten"}: {string(problems.OOMKill)},
			})
		}
		c.advance(700)
		c.wantFiring()
	})
}

func TestBuiltinAlertOutlastsTheFailedJobOfItsCronJob(t *testing.T) {
	t.Parallel()
	withAlerts(t, func(c *churn) {
		c.advance(100)
		scheduled := metav1.Now()
		weekly := &batch.CronJob{
			ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "weekly", UID: "weekly", CreationTimestamp: metav1.Unix(c.epoch, 0)},
			Status:     batch.CronJobStatus{LastScheduleTime: &scheduled},
		}
		c.create(weekly)
		finishJob := func(name string, status batch.JobStatus) {
			job := &batch.Job{ObjectMeta: ownedBy(name, "CronJob", "weekly"), Status: status}
			c.create(job)
			for _, api := range c.apis {
				api.Remove(job.DeepCopy())
			}
		}
		finishJob("weekly-1", batch.JobStatus{Conditions: []batch.JobCondition{{Type: batch.JobFailed, Status: core.ConditionTrue}}})
		c.wait(5 * time.Minute)
		c.restartAggregators()
		c.wait(15 * time.Minute)
		c.wantFiring(fmt.Sprintf("120: CronJob shop/weekly has not succeeded since its run of %s failed.", scheduled.UTC().Truncate(time.Second)))

		completed := metav1.Now()
		finishJob("weekly-2", batch.JobStatus{CompletionTime: &completed})
		c.wait(4 * time.Minute)
		c.wantFiring()
	})
}

func TestBuiltinAlertReportsAJobThatFailsRightAfterAnOutage(t *testing.T) {
	t.Parallel()
	withAlerts(t, func(c *churn) {
		c.advance(420)
		for _, a := range c.all {
			a.close()
		}
		c.advance(440)
		for _, a := range c.all {
			a.start()
		}
		c.advance(455)
		job := &batch.Job{ObjectMeta: ownedBy("migration", "Workflow", "release")}
		job.Status.Conditions = []batch.JobCondition{{Type: batch.JobFailed, Status: core.ConditionTrue}}
		c.create(job)
		c.advance(457)
		for _, api := range c.apis {
			api.Remove(job.DeepCopy())
		}
		c.advance(580)
		c.wantFiring("480: Job shop/migration has failed, and is not retried.")
	})
}

func TestBuiltinAlertNamesThePodThatHasWaitedLongest(t *testing.T) {
	t.Parallel()
	withAlerts(t, func(c *churn) {
		c.advance(100)
		for _, name := range []string{"older", "newer"} {
			unschedulable := core.PodCondition{Type: core.PodScheduled, Status: core.ConditionFalse, LastTransitionTime: metav1.Now()}
			c.set(&core.Pod{
				ObjectMeta: ownedBy(name, "ReplicaSet", "web-1"),
				Status:     core.PodStatus{Phase: core.PodPending, Conditions: []core.PodCondition{unschedulable}},
			})
			c.wait(time.Minute)
		}
		c.advance(940)
		c.wantFiring("100: The scheduler finds no node for 2 of the pods in namespace shop. Pod older has waited longest.")

		c.forget("shop/older")
		c.advance(1000)
		c.wantFiring("100: The scheduler finds no node for 1 of the pods in namespace shop. Pod newer has waited longest.")
	})
}
