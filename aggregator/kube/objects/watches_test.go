package objects

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"math"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher/watchertest"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// A fixture has an API server, and the recorder that its objects reach after start.
type fixture struct {
	*testing.T
	cfg      Config
	api      *watchertest.Server
	recorder *changelog.Recorder
	log      bytes.Buffer
}

func inCluster(t *testing.T, cfg Config, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{T: t, cfg: cfg, api: watchertest.New(t), recorder: changelog.New(changelog.Config{})}
		f.cfg.Client, f.cfg.Recorder = kubernetes.NewForConfigOrDie(f.api.Config()), f.recorder
		test(f)
	})
}

// discard stands in for the stores of Pods and Nodes.
type discard[O any] struct{}

func (discard[O]) Convert(*O) (bool, error) { return true, nil }
func (discard[O]) Set(bool)                 {}
func (discard[O]) Delete(bool)              {}
func (discard[O]) Replace([]bool)           {}

// start runs all watches until the test ends.
func (f *fixture) start() {
	metrics, log := watcher.NewMetrics(prometheus.NewRegistry()), slog.New(slog.NewTextHandler(&f.log, nil))
	w, core := New(f.cfg, metrics, log), f.cfg.Client.CoreV1()
	named := func(resource string) *watcher.Watcher {
		return watcher.New(resource, func() string { return "" }, log, metrics)
	}
	ctx, cancel := context.WithCancel(f.Context())
	var running sync.WaitGroup
	running.Go(func() { w.Run(ctx) })
	running.Go(func() {
		RunWith(ctx, named("pods"), watcher.Source[*corev1.PodList]{Client: core.Pods(""), PageSize: pageSize}, discard[corev1.Pod]{}, w.Pods)
	})
	running.Go(func() {
		RunWith(ctx, named("nodes"), watcher.Source[*corev1.NodeList]{Client: core.Nodes(), PageSize: pageSize}, discard[corev1.Node]{}, w.Nodes)
	})
	f.Cleanup(func() {
		cancel()
		running.Wait()
	})
	synctest.Wait()
}

func (f *fixture) wait(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// meta describes an object in the namespace shop. controller is empty or Kind/name.
func meta(name, controller string, labels ...string) metav1.ObjectMeta {
	m := metav1.ObjectMeta{Namespace: "shop", Name: name, UID: types.UID(name), Labels: map[string]string{}}
	if kind, name, ok := strings.Cut(controller, "/"); ok {
		m.OwnerReferences = []metav1.OwnerReference{{Kind: kind, Name: name, Controller: new(true)}}
	}
	for i := 0; i < len(labels); i += 2 {
		m.Labels[labels[i]] = labels[i+1]
	}
	return m
}

// pod returns a running pod on the node n1.
func pod(name, controller string, labels ...string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: meta(name, controller, labels...),
		Spec:       corev1.PodSpec{NodeName: "n1", Containers: []corev1.Container{{Name: "app"}}},
		Status:     corev1.PodStatus{Phase: corev1.PodRunning},
	}
}

func everything(kinds ...state.Kind) *state.Filter {
	return &state.Filter{Period: period.Period{To: math.MaxInt64}, Kinds: kinds}
}

func text(v any) string {
	b, _ := json.Marshal(v)
	return string(b)
}

func forbidden() watchertest.Interceptor {
	return watchertest.Status(apierrors.NewForbidden(schema.GroupResource{}, "", errors.New("no")))
}

func TestLifeOfAPod(t *testing.T) {
	inCluster(t, Config{Namespaces: []string{"shop"}}, func(f *fixture) {
		other := pod("other", "")
		other.Namespace = "bank"
		f.api.Set(other)
		f.start()
		for _, phase := range []corev1.PodPhase{corev1.PodPending, corev1.PodRunning, corev1.PodSucceeded} {
			p := pod("job", "")
			p.Status.Phase = phase
			f.api.Set(p)
			f.wait(10 * time.Second)
		}
		f.api.Remove(pod("job", ""))
		f.api.Remove(other)
		f.wait(time.Second)
		log := f.recorder.NodeLog("n1", everything(state.KindPod))
		if len(log.Histories) != 1 || log.Histories[0].Ended() != time.Now().Unix()-1 {
			t.Fatalf("recorded %s", text(log))
		}
		var phases string
		for p, o := range log.Histories[0].States() {
			if phases += " " + o.Pod.Phase; p.To-p.From != 10 {
				t.Errorf("%s lasted %v", o.Pod.Phase, p)
			}
		}
		if phases != " Pending Running Succeeded" {
			t.Errorf("phases:%s", phases)
		}
	})
}

// Annotations, environment variables, commands and messages are not stored. Neither they nor heartbeats
// create versions.
func TestIgnoredFields(t *testing.T) {
	objects := func(secret string) []watchertest.Object {
		now := metav1.Now()
		p, node := pod("web", ""), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n1"}}
		p.Spec.Containers[0].Env, p.Spec.Containers[0].Args = []corev1.EnvVar{{Name: "SECRET", Value: secret}}, []string{secret}
		p.Status.Message = secret
		p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: "False", Message: secret, LastProbeTime: now}}
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{
			Name: "app", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff", Message: secret}},
			LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Reason: "Error", Message: secret}},
		}}
		node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: "True", Message: secret, LastHeartbeatTime: now}}
		node.Status.Images = []corev1.ContainerImage{{Names: []string{secret}}}
		template := corev1.PodTemplateSpec{Spec: p.Spec}
		all := []watchertest.Object{
			p, node,
			&appsv1.ReplicaSet{ObjectMeta: meta("web", ""), Spec: appsv1.ReplicaSetSpec{Template: template}},
			&batchv1.Job{ObjectMeta: meta("web", ""), Spec: batchv1.JobSpec{Template: template}},
		}
		for _, o := range all {
			o.SetAnnotations(map[string]string{"secret": secret})
		}
		return all
	}
	inCluster(t, Config{}, func(f *fixture) {
		f.api.Set(objects("secret-1")...)
		f.start()
		f.wait(10 * time.Second)
		f.api.Set(objects("secret-2")...)
		f.wait(time.Second)
		sets, _ := f.recorder.KindLog(state.KindReplicaSet, nil)
		jobs, _ := f.recorder.KindLog(state.KindJob, nil)
		log := state.Merge(f.recorder.NodeLog("n1", nil), sets, jobs)
		if len(log.Histories) != 4 || strings.Contains(strings.ToLower(text(log)), "secret") {
			t.Errorf("recorded %s", text(log))
		}
		for _, h := range log.Histories {
			if len(h.Versions) != 1 {
				t.Errorf("%v has %d versions", h.Ref, len(h.Versions))
			}
		}
	})
}

func (f *fixture) wantUnrecorded(kind state.Kind, want string) {
	f.Helper()
	if err := f.recorder.Unrecorded(kind); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		f.Errorf("%s is unrecorded because of %v, want %q", kind, err, want)
	}
}

func TestKindsThatAreLeftOut(t *testing.T) {
	inCluster(t, Config{}, func(f *fixture) {
		f.api.Intercept(watchertest.JobsPath, forbidden())
		f.start()
		f.wait(5 * time.Minute)
		f.wantUnrecorded(state.KindJob, "may not list jobs.batch: grant")
		f.wantUnrecorded(state.KindCronJob, "does not serve cronjobs.batch")
		f.wantUnrecorded(state.KindReplicaSet, "")
		for _, resource := range []string{"jobs.batch", "cronjobs.batch"} {
			if n := strings.Count(f.log.String(), "resource="+resource); n != 1 {
				t.Errorf("%s is logged %d times", resource, n)
			}
		}

		f.api.Intercept(watchertest.JobsPath, nil)
		f.wait(watcher.PermissionEvery)
		f.wantUnrecorded(state.KindJob, "")

		f.api.Intercept(watchertest.JobsPath, forbidden())
		f.api.Cut()
		f.wait(refusalGrace / 2)
		f.wantUnrecorded(state.KindJob, "")
		f.wait(3 * refusalGrace)
		f.wantUnrecorded(state.KindJob, "may not list jobs.batch")
	})
}

func TestOutageIsReported(t *testing.T) {
	inCluster(t, Config{}, func(f *fixture) {
		f.start()
		f.wait(time.Minute)
		down := time.Now().Unix()
		f.api.SetDown(true)
		f.wait(time.Minute)
		f.api.SetDown(false)
		f.wait(3 * time.Minute)
		for _, kind := range []state.Kind{state.KindPod, state.KindNode, state.KindJob, state.KindEvent} {
			gaps := f.recorder.Gaps(kind, period.Period{From: down - 30, To: math.MaxInt64})
			if len(gaps) != 1 || !gaps[0].Failing || gaps[0].From > down+2 || gaps[0].To < down+60 || gaps[0].To > down+180 {
				t.Errorf("%s has the gaps %+v after an outage at %d", kind, gaps, down)
			}
		}
	})
}

func TestOff(t *testing.T) {
	inCluster(t, Config{Off: "turned off"}, func(f *fixture) {
		f.start()
		f.wantUnrecorded(state.KindJob, "turned off")
		f.wantUnrecorded(state.KindEvent, "turned off")
		if n := len(f.api.Requests(watchertest.JobsPath)) + len(f.api.Requests(watchertest.EventsPath)); n > 0 {
			t.Errorf("%d requests", n)
		}
	})
}
