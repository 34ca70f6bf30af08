package main

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// whole is the range of a selector that covers the story if it is evaluated at its end.
func (s *story) whole() string { return s.end.Sub(s.start).String() }

// value returns the only value of a query at the end of the story.
func (s *story) value(server, query string) float64 {
	s.Helper()
	r := s.instant(server, query, s.end)
	if len(r.Data.Result) != 1 {
		s.Fatalf("%s: %d series, want one: %+v", query, len(r.Data.Result), r.Data.Result)
	}
	return r.Data.Result[0].Value.value
}

// labelValues returns the sorted values of a label in the result of a query at the end of the story.
func (s *story) labelValues(server, label, query string) (values []string) {
	s.Helper()
	for _, series := range s.instant(server, query, s.end).Data.Result {
		values = append(values, series.Metric[label])
	}
	slices.Sort(values)
	return slices.Compact(values)
}

// webRates selects the CPU usage of the pods of the Deployment web.
const webRates = `rate(container_cpu_usage_seconds_total{namespace="shop",container="web"}[1m])`

// webMean returns bounds for the mean CPU usage of web, without a join. A busy machine gives the
// pods less than they request, so the rates are Rollcall's. A pod counts while Prometheus has it.
// slots is the number of slots with a rate.
func (w *witness) webMean() (low, high float64, slots int) {
	rates, err := w.slots(webRates, w.end)
	if err != nil {
		w.Fatal(err)
	}
	exists := func(pod string, t time.Time) bool {
		return len(w.instant(w.prometheus, fmt.Sprintf("kube_pod_owner{pod=%q}", pod), t).Data.Result) > 0
	}
	steps := map[float64]bool{}
	for _, series := range rates.Data.Result {
		for _, p := range series.Values {
			steps[p.at] = true
			pod, t := series.Metric["pod"], time.Unix(int64(p.at), 0)
			before, after := exists(pod, t.Add(-2*scrapeInterval)), exists(pod, t.Add(2*scrapeInterval))
			if before && after {
				low += p.value
			}
			if before || after {
				high += p.value
			}
		}
	}
	return low / float64(len(steps)), high / float64(len(steps)), len(steps)
}

// meanCPU checks that a join with the owner, as in dashboards, includes the pod from before the
// rollout.
func (w *witness) meanCPU() {
	const rounding = 1e-6 // cores
	low, high, slots := w.webMean()
	for _, join := range []string{
		` * on (namespace, pod) group_left (workload, workload_type) namespace_workload_pod:kube_pod_owner:relabel{namespace="shop",workload="web",workload_type="deployment"}`,
		` * on (namespace, pod) group_left () kube_pod_owner{namespace="shop",owner_kind="ReplicaSet",owner_name=~"web-.*"}`,
	} {
		steps := fmt.Sprintf("[%s:%v]", w.whole(), slot)
		// avg_over_time would skip a slot in which the old pod is gone and the new one has no rate yet.
		got := w.value(w.url, "sum_over_time(sum("+webRates+join+")"+steps+")") / float64(slots)
		w.Logf("%.1fm joined with the owner, want %.1fm to %.1fm", got*1000, low*1000, high*1000)
		if !(low > 0 && got >= low-rounding && got <= high+rounding) {
			w.Errorf("%s: %v cores, want %v to %v", join, got, low, high)
		}
		if pods := w.labelValues(w.url, "pod", "("+webRates+join+")"+steps); len(pods) != 2 {
			w.Errorf("%s: pods %v, want one from before the rollout and one from after it", join, pods)
		}
	}
}

// restarts checks the restarts and the limit of the pod that the second rollout replaced.
func (w *witness) restarts() {
	counter := fmt.Sprintf(`kube_pod_container_status_restarts_total{namespace="shop",pod=%q}[%s]`, w.killed, w.whole())
	restarts := w.value(w.url, "max_over_time("+counter+")")
	// A busy machine may allow a further restart, just before the pod is deleted.
	if most := w.value(w.prometheus, "max_over_time("+counter+")"); restarts < crashes || restarts > most {
		w.Errorf("%v restarts, want %v", restarts, most)
	}
	// increase extrapolates by half a slot at the end of a series.
	increase := w.value(w.url, "increase("+counter+")")
	w.Logf("the increase is %.2f for %v restarts", increase, restarts)
	if math.Round(increase) != restarts {
		w.Errorf("the increase is %v, want %v", increase, restarts)
	}
	if sum := w.value(w.url, "sum(increase("+counter+"))"); math.Abs(sum-increase) > 1e-6 {
		w.Errorf("the sum of the increase is %v, want %v", sum, increase)
	}

	const limit = `kube_pod_container_resource_limits{namespace="shop",container=%q,resource="memory",node!=""}[%s]`
	for _, tt := range []struct {
		query, container string
		want             float64
	}{
		{"min(min_over_time(%s))", "hold", 32 * mebibyte},
		{"max(max_over_time(%s))", "hold", 128 * mebibyte},
		{"min_over_time(%s)", "db", 48 * mebibyte},
		{"last_over_time(%s)", "db", 96 * mebibyte},
		{"changes(%s)", "db", 1},
	} {
		query := fmt.Sprintf(tt.query, fmt.Sprintf(limit, tt.container, w.whole()))
		if got := w.value(w.url, query); got != tt.want {
			w.Errorf("%s is %v, want %v", query, got, tt.want)
		}
	}
}

// A workloadContainer is a part of a response of /api/v1/workload.
type workloadContainer struct {
	Name     string
	Max      struct{ Memory float64 }
	OOMKills int
}

// container returns the only main container of a workload during a period.
func (w *witness) container(kind, workload, name string, start, end time.Time) workloadContainer {
	w.Helper()
	var r struct {
		answer
		Workloads []struct {
			Kind, Name string
			Containers []workloadContainer
		}
	}
	address := fmt.Sprintf("%s/api/v1/workload/shop?timeout=50s&start=%d&end=%d", w.url, start.Unix(), end.Unix())
	if err := getJSON(w.Context(), plainClient(), address, "", &r); err != nil {
		w.Fatal(err)
	}
	if !r.Coverage.Complete {
		w.Errorf("coverage %+v", r.Coverage)
	}
	for _, found := range r.Workloads {
		for _, c := range found.Containers {
			if found.Kind == kind && found.Name == workload && c.Name == name {
				return c
			}
		}
	}
	w.Fatalf("no container %s of %s %s in %+v", name, kind, workload, r.Workloads)
	return workloadContainer{}
}

// killedAtStart checks that a container is found which never ran long enough to be measured.
func (w *witness) killedAtStart() {
	query := fmt.Sprintf(`max_over_time(kube_pod_container_status_last_terminated_reason{reason="OOMKilled"}[%s]) == 1`, w.whole())
	if pods := w.labelValues(w.url, "pod", query); !slices.Equal(pods, []string{w.killed}) {
		w.Errorf("%s: pods %v, want %s", query, pods, w.killed)
	}
	if c := w.container("Deployment", "leak", "hold", w.start, w.end); c.OOMKills == 0 {
		w.Errorf("no OOM kills in %+v", c)
	}
}

// podsOfWorkloads finds the pods of workloads as KRR and the VPA recommender do.
func (w *witness) podsOfWorkloads() {
	for _, tt := range []struct{ kind, name, metric, label, between string }{
		{"Deployment", "web", "kube_replicaset_owner", "replicaset", "ReplicaSet"},
		{"Deployment", "leak", "kube_replicaset_owner", "replicaset", "ReplicaSet"},
		{"CronJob", "report", "kube_job_owner", "job_name", "Job"},
	} {
		find := func(server string) []string {
			owners := w.labelValues(server, tt.label, fmt.Sprintf(`%s{owner_name=%q,owner_kind=%q,namespace="shop"}[14d]`, tt.metric, tt.name, tt.kind))
			return w.labelValues(server, "pod", fmt.Sprintf(`last_over_time(kube_pod_owner{owner_name=~%q,owner_kind=%q,namespace="shop"}[14d])`, strings.Join(owners, "|"), tt.between))
		}
		if got, want := find(w.url), find(w.prometheus); len(want) < 2 || !slices.Equal(got, want) {
			w.Errorf("KRR finds %v for %s, want %v, which are at least two", got, tt.name, want)
		}
	}
	const labels = `kube_pod_labels{job="kube-state-metrics",namespace="shop"}[8d]`
	if got, want := w.labelValues(w.url, "pod", labels), w.labelValues(w.prometheus, "pod", labels); len(want) == 0 || !slices.Equal(got, want) {
		w.Errorf("the VPA recommender finds %v, want %v", got, want)
	}
}

// cronJob checks that a CronJob without a pod is a workload, with the usage of its runs.
func (w *witness) cronJob() {
	if c := w.container("CronJob", "report", "work", w.start, w.end); c.Max.Memory == 0 {
		w.Errorf("no usage in %+v", c)
	}
}
