package workload

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog/podlogtest"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	t0   = podlogtest.T0
	hour = 3600
)

func sourceOf(f *podlogtest.Fleet) *Source { return &Source{Reader: f.Reader()} }

// twoHours is the period of most queries.
var twoHours = apiv1.WorkloadRequest{From: t0, To: t0 + 2*hour - 1, Timeout: time.Minute}

func selectWorkloads(t *testing.T, f *podlogtest.Fleet, q apiv1.WorkloadRequest) *apiv1.WorkloadResult {
	t.Helper()
	result, err := sourceOf(f).Select(t.Context(), q)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

// describe lists the counts and statistics that are not zero. Memory is in MiB.
func describe(p apiv1.WorkloadPods) (text string) {
	add := func(name string, n uint64) {
		if n > 0 {
			text += fmt.Sprintf(" %s=%d", name, n)
		}
	}
	add("pods", uint64(p.Pods))
	add("ended", uint64(p.Ended))
	add("guessed", uint64(p.Guessed))
	add("request", p.Requests.CPU)
	add("limit", p.Limits.Memory/mebibyte)
	for _, c := range p.Containers {
		text += strings.TrimSuffix("; "+c.Name+" "+string(c.Role), " ")
		add("request", c.Requests.CPU)
		add("limit", c.Limits.Memory/mebibyte)
		if c.Max.CPU != nil {
			add("mean", *c.Mean.CPU)
			add("p95", *c.P95.CPU)
			add("max", *c.Max.Memory/mebibyte)
		}
		add("restarts", uint64(c.Restarts))
		add("kills", uint64(c.OOMKills))
	}
	return text
}

func TestWorkloads(t *testing.T) {
	const web, report = "ReplicaSet/web-1 Deployment/web", "Job/report-29912345 CronJob/report"
	for name, c := range map[string]struct {
		build func(*testing.T, *podlogtest.Fleet)
		want  []string
	}{
		"a rollout": {func(t *testing.T, f *podlogtest.Fleet) {
			f.Start(t0-hour, "web-a", web, podlogtest.Limit("memory", 64*mebibyte)).Uses(t, "app", t0, 30, 100).Change(t0 + hour)
			f.Start(t0+hour, "web-b", web, podlogtest.Limit("memory", 128*mebibyte), podlogtest.On("node-2")).Uses(t, "app", t0+hour, 10, 20)
			f.Start(t0+hour+60, "web-undone", web, podlogtest.Limit("memory", mebibyte)).Change(t0 + hour + 90)
			f.Start(t0-hour, "web-before", web).Change(t0 - 1)
			f.Start(t0+2*hour, "web-after", web)
		}, []string{"Deployment web: pods=1 ended=2; app limit=128 mean=80 p95=100 max=100"}},
		"a CronJob that finished before the watch": {func(t *testing.T, f *podlogtest.Fleet) {
			f.Since = t0 + hour
			f.Start(t0, "report-29912345-x7k2p", report, podlogtest.Terminates(t0+300, "Completed", "Succeeded")).Uses(t, "app", t0, 5, 90)
		}, []string{"CronJob report: ended=1; app mean=90 p95=90 max=90"}},
		"pods that finished before the period": {func(_ *testing.T, f *podlogtest.Fleet) {
			f.Start(t0-hour, "report-a", report, podlogtest.Terminates(t0-hour, state.OOMKilled, "Failed"))
			f.Start(t0-hour, "once-a", "Job/once", podlogtest.Terminates(t0-hour, "Completed", "Succeeded"))
		}, []string{"CronJob report:; app"}},
		"kills without samples": {func(_ *testing.T, f *podlogtest.Fleet) {
			f.Start(t0-hour, "web-a", web).Crashes(t0 - 100).Crashes(t0).Crashes(t0 + 100).Crashes(t0 + 2*hour - 1)
			f.Start(t0, "once-a", "Job/once").Change(t0+5, podlogtest.Terminates(t0+4, state.OOMKilled, "Running")).
				Change(t0+6, func(o *state.Object) { o.Pod.Phase = "Failed" }).Change(t0 + 99)
		}, []string{"Job once: ended=1; app kills=1", "Deployment web: pods=1; app restarts=2 kills=3"}},
		"restarts before the watch": {func(_ *testing.T, f *podlogtest.Fleet) {
			f.Since = t0 + hour
			eight := func(o *state.Object) { o.Pod.Containers[0].Restarts = 8 }
			f.Start(t0, "new", "", podlogtest.Terminates(t0+60, state.OOMKilled, "Running"), podlogtest.Restarts(t0+70), eight)
			f.Start(t0-hour, "old", "", podlogtest.Terminates(t0+60, state.OOMKilled, "Running"), podlogtest.Restarts(t0+70), eight)
		}, []string{"Pod new: pods=1; app restarts=8 kills=1", "Pod old: pods=1; app restarts=1 kills=1"}},
		"roles and pod-level resources": {func(t *testing.T, f *podlogtest.Fleet) {
			f.Start(t0-hour, "db-0", "StatefulSet/db", podlogtest.Composite).Uses(t, "proxy", t0, 1, 7).Uses(t, "debug", t0, 1, 3)
		}, []string{"StatefulSet db: pods=1 request=2000 limit=4096; app; boot init; debug mean=3 p95=3 max=3; proxy sidecar request=570 mean=7 p95=7 max=7"}},
		"pending pods": {func(_ *testing.T, f *podlogtest.Fleet) {
			f.Start(t0, "web-a", web, podlogtest.On("")).Change(t0 + 60)
			f.Start(t0+60, "web-a", web)
			f.Start(t0, "web-b", web, podlogtest.On(""))
		}, []string{"Deployment web: pods=2; app"}},
		"a period before the watch": {func(t *testing.T, f *podlogtest.Fleet) {
			f.Since = t0 + 3*hour
			f.Start(t0, "odd", web).Uses(t, "app", t0, 2, 10)
			f.Start(t0+3*hour, "later", "")
		}, []string{"Deployment web: pods=1; app mean=10 p95=10 max=10"}},
		"pods that no aggregator saw": {func(t *testing.T, f *podlogtest.Fleet) {
			f.Since = t0 + hour
			f.Start(t0, "web-5d7bc94f68-x7k2p", web)
			f.Unseen("web-77777b4c5d-bbbbb").Uses(t, "app", t0, 20, 30).Uses(t, "proxy", t0, 1, 1)
			f.Unseen("web-frontend-bbbbb").Uses(t, "app", t0, 1, 999)
			f.Unseen("db-0").Uses(t, "app", t0, 1, 10)
			f.Start(t0+hour, "db-0", "StatefulSet/db").Uses(t, "app", t0+hour, 1, 20)
		}, []string{
			"StatefulSet db: pods=1 guessed=1; app mean=15 p95=20 max=20",
			"Deployment web: pods=1 guessed=1; app mean=30 p95=30 max=30; proxy mean=1 p95=1 max=1", "2 guessed, 1 unassigned",
		}},
		"a name that fits two workloads": {func(t *testing.T, f *podlogtest.Fleet) {
			f.Start(t0, "a", "DaemonSet/log")
			f.Start(t0, "b", "Job/log")
			f.Unseen("log-x7k2p").Uses(t, "app", t0, 1, 1)
		}, []string{"DaemonSet log: pods=1; app", "Job log: pods=1; app", "0 guessed, 1 unassigned"}},
		"a missing node": {func(_ *testing.T, f *podlogtest.Fleet) {
			f.Missing = "node-2"
			f.Start(t0, "etcd-node-1", "Node/node-1")
			f.Start(t0, "etcd-node-2", "Node/node-2", podlogtest.On("node-2"))
		}, []string{"StaticPod etcd: pods=2; app", "1 missing"}},
	} {
		t.Run(name, func(t *testing.T) {
			f := new(podlogtest.Fleet)
			c.build(t, f)
			result := selectWorkloads(t, f, twoHours)
			var got []string
			for _, w := range result.Workloads {
				if got = append(got, w.Kind+" "+w.Name+":"+describe(w.WorkloadPods)); w.Missing > 0 {
					got = append(got, fmt.Sprint(w.Missing, " missing"))
				}
			}
			if result.Guessed+result.Unassigned > 0 {
				got = append(got, fmt.Sprintf("%d guessed, %d unassigned", result.Guessed, result.Unassigned))
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("got  %q\nwant %q", got, c.want)
			}
		})
	}
}

// The pods of a StatefulSet have one name, and each counts for its own revision.
func TestRevisions(t *testing.T) {
	f := new(podlogtest.Fleet)
	f.Start(t0, "other", "")
	f.Start(t0-hour, "db-0", "StatefulSet/db", podlogtest.Label("controller-revision-hash", "old"), podlogtest.Limit("memory", 64*mebibyte)).
		Uses(t, "app", t0, 5, 60).Crashes(t0 + 200).Change(t0 + 299)
	f.Start(t0+300, "db-0", "StatefulSet/db", podlogtest.Label("controller-revision-hash", "new")).Uses(t, "app", t0+300, 5, 100)
	q := twoHours
	q.Namespace, q.Workload = "shop", state.Owner{Kind: "statefulset", Name: "db"}
	var got []string
	for _, w := range selectWorkloads(t, f, q).Workloads {
		got = append(got, w.Name)
		for _, r := range w.Revisions {
			got = append(got, fmt.Sprintf("%s %v %d-%d:%s", r.Name, r.Current, r.First-t0, r.Last-t0, describe(r.WorkloadPods)))
		}
	}
	want := []string{"db", "old false 0-299: ended=1; app limit=64 mean=60 p95=60 max=60 restarts=1 kills=1", "new true 300-7199: pods=1; app mean=100 p95=100 max=100"}
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestRecommendations(t *testing.T) {
	const job = "Job/a"
	for name, c := range map[string]struct {
		build func(*testing.T, *podlogtest.Fleet)
		want  [4]uint64 // the request and limit of CPU, and of memory in MiB
	}{
		"a peak": {func(t *testing.T, f *podlogtest.Fleet) {
			f.Start(t0, "a", job, podlogtest.Limit("cpu", 0.4)).Uses(t, "app", t0, 61, 63).Uses(t, "app", t0+hour+60, 1, 400)
		}, [4]uint64{73, 500, 74, 500}},
		"idle, with a CPU limit": {func(t *testing.T, f *podlogtest.Fleet) {
			f.Start(t0, "a", job, podlogtest.Limit("cpu", 1)).Uses(t, "app", t0, 61, 1)
		}, [4]uint64{10, 1000, 16, 16}},
		"idle, without a CPU limit": {func(t *testing.T, f *podlogtest.Fleet) { f.Start(t0, "a", job).Uses(t, "app", t0, 61, 1) }, [4]uint64{10, 0, 16, 16}},
		"less than an hour":         {func(t *testing.T, f *podlogtest.Fleet) { f.Start(t0, "a", job).Uses(t, "app", t0, 59, 100) }, [4]uint64{}},
		"a completed run": {func(t *testing.T, f *podlogtest.Fleet) {
			f.Start(t0, "a", job).Uses(t, "app", t0, 20, 100).Change(t0+1200, podlogtest.Terminates(t0+1200, "Completed", "Succeeded"))
		}, [4]uint64{115, 0, 115, 125}},
		"too few samples": {func(t *testing.T, f *podlogtest.Fleet) {
			f.Start(t0, "a", job).Uses(t, "app", t0, 19, 100).Change(t0+1200, podlogtest.Terminates(t0+1200, "Completed", "Succeeded"))
		}, [4]uint64{}},
		"killed at start-up": {func(_ *testing.T, f *podlogtest.Fleet) {
			f.Start(t0, "a", job, podlogtest.Limit("memory", 128*mebibyte)).Crashes(t0 + 1)
		}, [4]uint64{0, 0, 128, 192}},
		"killed, and just resized": {func(_ *testing.T, f *podlogtest.Fleet) {
			f.Start(t0, "a", job, podlogtest.Limit("memory", 128*mebibyte)).Crashes(t0+1).Change(t0+60, podlogtest.Limit("memory", 512*mebibyte))
		}, [4]uint64{}},
		"killed at the previous limit": {func(t *testing.T, f *podlogtest.Fleet) {
			f.Start(t0, "a", job, podlogtest.Limit("memory", 128*mebibyte)).Crashes(t0 + 1).Change(t0 + 60)
			f.Start(t0+60, "b", job, podlogtest.Limit("memory", 512*mebibyte)).Uses(t, "app", t0+60, 61, 100)
		}, [4]uint64{115, 0, 128, 192}},
		"killed with the previous image": {func(t *testing.T, f *podlogtest.Fleet) {
			f.Start(t0, "a", job, podlogtest.Limit("memory", 512*mebibyte)).Uses(t, "app", t0, 9, 500).Crashes(t0 + 1).Change(t0 + 600)
			f.Start(t0+60, "b", job, podlogtest.Limit("memory", 512*mebibyte), podlogtest.Image("app:2")).Uses(t, "app", t0+60, 61, 100)
		}, [4]uint64{115, 0, 115, 125}},
	} {
		t.Run(name, func(t *testing.T) {
			f := new(podlogtest.Fleet)
			c.build(t, f)
			q := twoHours
			q.LowerLimits = true
			r := selectWorkloads(t, f, q).Workloads[0].Containers[0].Recommended
			if got := [4]uint64{r.Requests.CPU, r.Limits.CPU, r.Requests.Memory / mebibyte, r.Limits.Memory / mebibyte}; got != c.want {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}

// Containers are listed by name, but a patch needs their order in the pod.
func TestRecommendationHasThePosition(t *testing.T) {
	f := new(podlogtest.Fleet)
	f.Start(t0, "a", "Job/a", func(o *state.Object) {
		o.Pod.Spec.Containers = append([]state.Container{{Name: "proxy", Role: state.Sidecar}}, o.Pod.Spec.Containers...)
	}).Uses(t, "app", t0, 61, 1)
	if c := selectWorkloads(t, f, twoHours).Workloads[0].Containers[0]; c.Name != "app" || c.Recommended.Position != 1 {
		t.Errorf("got %+v, want app at position 1", c)
	}
}

func TestManualQuotesTheRule(t *testing.T) {
	page, err := os.ReadFile("../../../docs/workloads.md")
	unquoted := strings.NewReplacer("\n>\n> ", "\n", "\n> ", " ").Replace(string(page))
	if err != nil || !strings.Contains(unquoted, Rule) {
		t.Errorf("docs/workloads.md does not quote the rule: %v", err)
	}
}

func TestRefusedWithoutWatch(t *testing.T) {
	_, err := sourceOf(&podlogtest.Fleet{WatchErr: errors.New("grant it")}).Select(t.Context(), twoHours)
	if e, ok := errors.AsType[*query.Error](err); !ok || e.Code != query.Unavailable || !strings.Contains(e.Message, "grant it") {
		t.Errorf("got the error %v", err)
	}
}

func TestRefusedWhileMemoryIsInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := new(podlogtest.Fleet)
		f.Start(t0, "a", "")
		s := sourceOf(f)
		s.Memory = budget.NewMemory(16000, 16000)
		other, err := s.Memory.Open(t.Context(), 13000, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer other.Close()
		_, err = s.Select(t.Context(), twoHours)
		if e, ok := errors.AsType[*query.Error](err); !ok || e.Code != query.TooManyRequests {
			t.Errorf("got %v, want too many requests", err)
		}
	})
}

func TestMemoryDoesNotFollowEndedPods(t *testing.T) {
	f := new(podlogtest.Fleet)
	for i := range int64(1000) {
		f.Start(t0+i, fmt.Sprint("report-", i), fmt.Sprintf("Job/report-%d CronJob/report", i), podlogtest.On(fmt.Sprint("node-", i%100))).
			Uses(t, "app", t0, 1, 100).Change(t0 + i + 5)
	}
	s := sourceOf(f)
	s.Memory = budget.NewMemory(16000, 16000)
	if result, err := s.Select(t.Context(), twoHours); err != nil || result.Workloads[0].Ended != 1000 {
		t.Errorf("got %+v, %v", result, err)
	}
}
