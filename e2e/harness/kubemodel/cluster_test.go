package kubemodel

import (
	"fmt"
	"testing"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
)

// A store is an API that holds the objects.
type store map[types.UID]Object

func (s store) Set(o Object)    { s[o.GetUID()] = o }
func (s store) Remove(o Object) { delete(s, o.GetUID()) }

// A summary is what the API has of a cluster with one workload, and how many pods really serve.
type summary struct {
	pods, restarts, readyInStatus, serving int
	progress                               progress
}

func (s store) summarize(w *Workload) (got summary) {
	for _, o := range s {
		switch o := o.(type) {
		case *core.Pod:
			got.pods++
			for _, c := range o.Status.ContainerStatuses {
				got.restarts += int(c.RestartCount)
			}
		case *apps.Deployment:
			got.readyInStatus = int(o.Status.ReadyReplicas)
			got.progress = progress(o.Status.Conditions[1].Reason)
		case *apps.StatefulSet:
			got.readyInStatus = int(o.Status.ReadyReplicas)
		case *apps.DaemonSet:
			got.readyInStatus = int(o.Status.NumberReady)
		}
	}
	for _, p := range w.Pods {
		if p.IsServing() {
			got.serving++
		}
	}
	return got
}

func (c *Cluster) wait(d time.Duration) {
	for range d / Tick {
		c.Step()
	}
}

func TestControllers(t *testing.T) {
	healthy := Behaviour{Start: 5 * time.Second, Work: 10 * time.Second}
	rollOut := func(b Behaviour) func(*Workload) { return func(w *Workload) { w.RollOut(b) } }
	loseNode := func(w *Workload) { w.Prefers.PowerOff() }
	deleteNode := func(w *Workload) {
		loseNode(w)
		w.Prefers.Delete()
	}
	losePodWithout := func(stopped Component) func(*Workload) {
		return func(w *Workload) {
			w.cluster.Stopped[stopped] = true
			w.Pods[0].Delete()
		}
	}
	for name, tt := range map[string]struct {
		kind  Kind
		event func(*Workload)
		after time.Duration
		want  summary
	}{
		"a rollout completes":              {Deployment, rollOut(healthy), time.Minute, summary{2, 0, 2, 2, replicaSetAvailable}},
		"a bad rollout keeps the old pods": {Deployment, rollOut(Behaviour{BadImage: true}), 11 * time.Minute, summary{3, 0, 2, 2, deadlineExceeded}},
		"a bad rollout stops at one pod":   {StatefulSet, rollOut(Behaviour{Unready: true}), 11 * time.Minute, summary{2, 0, 1, 1, ""}},
		"a bad rollout stops at one node":  {DaemonSet, rollOut(Behaviour{Unready: true}), 11 * time.Minute, summary{2, 0, 1, 1, ""}},
		"a lost node is not noticed yet":   {Deployment, loseNode, 40 * time.Second, summary{2, 0, 2, 0, replicaSetAvailable}},
		"pods wait for their lost node":    {Deployment, loseNode, 5 * time.Minute, summary{2, 0, 0, 0, replicaSetAvailable}},
		"evicted pods are replaced":        {Deployment, loseNode, 7 * time.Minute, summary{4, 0, 2, 2, replicaSetAvailable}},
		"evicted pods keep their names":    {StatefulSet, loseNode, time.Hour, summary{2, 0, 0, 0, ""}},
		"a deleted node frees the names":   {StatefulSet, deleteNode, time.Minute, summary{2, 0, 2, 2, ""}},
		"an operator replaces its pods":    {Database, deleteNode, time.Minute, summary{2, 0, 0, 2, ""}},
		"a stopped controller is outdated": {Deployment, losePodWithout(ControllerManager), time.Minute, summary{1, 0, 2, 1, replicaSetAvailable}},
		"a stopped scheduler leaves a pod": {Deployment, losePodWithout(Scheduler), time.Minute, summary{2, 0, 1, 1, replicaSetAvailable}},
		"three successful Jobs are kept":   {CronJob, func(*Workload) {}, 32 * time.Minute, summary{pods: 3}},
		"restarts follow the back-off": {
			// The waits are 0, 10, 20, 40, 80, 160 and 300 s.
			Deployment, func(w *Workload) { w.Behave(Behaviour{Start: time.Minute, CrashAfter: time.Second}) }, 11 * time.Minute, summary{2, 14, 0, 0, replicaSetAvailable},
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := New(time.Unix(0, 0))
			objects := store{}
			c.Connect(objects)
			for i := range 2 {
				c.AddNode(NodeSpec{Name: fmt.Sprint("node-", i)})
			}
			w := c.Create(Spec{Kind: tt.kind, Namespace: "shop", Name: "web", Replicas: 2, Prefers: c.Nodes[1], Every: 5 * time.Minute}, healthy)
			c.wait(20 * time.Minute)
			tt.event(w)
			c.wait(tt.after)
			if got := objects.summarize(w); got != tt.want {
				t.Errorf("got %+v, want %+v", got, tt.want)
			}
		})
	}
}
