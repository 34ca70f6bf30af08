package scrape

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/agent/collect"
	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// Each entity has the labels of its series from the summary, and cAdvisor's value and time.
func TestCadvisorRecorded(t *testing.T) {
	got := mustRead(t, NewCadvisor(recorded(t, "metrics-cadvisor"), testNode, slot), recordedAt)
	throttled := model.PodRef{Namespace: "shop", Name: "throttled-585d6f6948-djjkw"}
	for _, c := range []struct {
		kind  model.Kinds
		name  string
		extra []string
		value float64
		time  int64
	}{
		{model.Containers, "container_cpu_cfs_periods_total", nil, 4459, 1798235322376},
		{model.Pods, "container_cpu_cfs_periods_total", nil, 4465, 1798235320274},
		{model.Pods, "container_memory_cache", nil, 24576, 1798235320274},
		{model.Pods, "container_network_receive_packets_total", []string{"interface", "eth0"}, 5, 1798235310080},
		{model.Nodes, "container_fs_reads_total", []string{"device", "/dev/vda"}, 252949, 1798235321536},
	} {
		pairs := append([]string{"__name__", c.name}, c.extra...)
		for _, l := range (exposition.Target{Node: testNode, KubePrometheus: true}).AppendLabels(nil, c.kind, throttled, "app", exposition.Cadvisor) {
			pairs = append(pairs, l.Name, l.Value)
		}
		want := labels.FromStrings(pairs...)
		s := got[c.name+want.MatchLabels(false, "job", "metrics_path", "node", "instance").String()]
		if !labels.Equal(s.Labels, want) || s.V != c.value || s.T != c.time {
			t.Errorf("got %v, want %v %v at %d", s, want, c.value, c.time)
		}
	}
}

func TestCadvisorFullNode(t *testing.T) {
	count := map[string]int{}
	for _, s := range mustRead(t, NewCadvisor(recorded(t, "full-node-metrics-cadvisor"), testNode, slot), fullNodeAt) {
		count[s.Labels.Get("__name__")]++
	}
	// The response has 319 cgroups: the node's, three of Kubernetes, and three for each of 105 pods.
	for name, want := range map[string]int{"container_memory_cache": 211, "container_network_receive_packets_total": 106, "container_fs_reads_total": 1} {
		if count[name] != want {
			t.Errorf("%s has %d series, want %d", name, count[name], want)
		}
	}
}

func TestCadvisorLabels(t *testing.T) {
	const (
		cache   = "container_memory_cache"
		packets = "container_network_receive_packets_total"
		slice   = "/kubepods.slice/kubepods-pod1.slice"
		uid     = "06aea36e-fd9a-439f-ba09-a8e44ba7b414"
		ofPod   = `namespace="n", pod="p"`
		ofApp   = `{container="app", image="unknown", ` + ofPod + `}`
	)
	line := func(metric, id, more string, value int) string {
		return fmt.Sprintf("%s{id=%q,namespace=\"n\",pod=\"p\",%s} %d\n", metric, id, more, value)
	}
	root := func(metric, more string, value int) string {
		return fmt.Sprintf("%s{id=\"/\",%s} %d\n", metric, more, value)
	}
	for name, c := range map[string]struct {
		text string
		want map[string]float64
	}{
		"CRI-O with systemd": {
			line(cache, slice, "", 1) +
				line(cache, slice+"/crio-a", `container="POD",name="k8s_POD_p"`, 2) +
				line(cache, slice+"/crio-conmon-b.scope", "", 3) +
				line(startMetric, slice+"/crio-conmon-b.scope", "", 9) +
				line(cache, slice+"/crio-b.scope/container", `container="app"`, 4) +
				line(cache, slice+"/crio-b.scope", `container="app",image="i",name="k8s_app_p"`, 5) +
				line(packets, slice+"/crio-a", `container="POD",interface="eth0"`, 6) +
				line(packets, slice+"/crio-b.scope", `container="app",interface="eth0"`, 7),
			map[string]float64{cache + "{" + ofPod + "}": 1, cache + ofApp: 5, packets + `{interface="eth0", ` + ofPod + "}": 6},
		},
		"only the runtime's names": {
			cache + `{id="a",name="k8s_app_p_n_` + uid + `_3"} 1` + "\n" + packets + `{id="b",name="k8s_POD_p_n_` + uid + `_0",interface="eth0"} 2` + "\n",
			map[string]float64{cache + ofApp: 1, packets + `{interface="eth0", ` + ofPod + "}": 2},
		},
		"other cgroups": {
			cache + `{id="/system.slice/kubelet.service",namespace="",pod=""} 1` + "\n" + root(cache, "", 2),
			map[string]float64{cache + `{id="/"}`: 2},
		},
		"a restart": {
			line(cache, "/a", `container="app"`, 1) + line(cache, "/b", `container="app"`, 2) + line(cache, "/c", `container="app"`, 3) +
				line("container_fs_reads_total", "/a", `container="app",device="/dev/sda"`, 4) +
				line(startMetric, "/a", `container="app"`, 10) + line(startMetric, "/b", `container="app"`, 30) + line(startMetric, "/c", `container="app"`, 20),
			map[string]float64{cache + ofApp: 2},
		},
		"newer cgroups below a container": {
			line(cache, "/pod1", "", 1) + line(cache, "/pod1/a", `container="app"`, 2) + line(packets, "/pod1/s", `name="s",interface="eth0"`, 3) +
				line(cache, "/pod1/a/x/a", `container="app"`, 4) + line(startMetric, "/pod1/a/x/a", `container="app"`, 10) +
				line(cache, "/pod1/a/pod1", "", 5) + line(startMetric, "/pod1/a/pod1", "", 10) +
				line(packets, "/pod1/s/s", `name="s",interface="eth0"`, 6) + line(startMetric, "/pod1/s/s", `name="s"`, 10),
			map[string]float64{cache + "{" + ofPod + "}": 1, cache + ofApp: 2, packets + `{interface="eth0", ` + ofPod + "}": 3},
		},
		"a new pod with the same name": {
			line(cache, "/pod1", "", 1) + line(cache, "/pod2", "", 2) +
				line(packets, "/pod1/a", `name="a",interface="eth0"`, 3) + line(packets, "/pod2/b", `name="b",interface="eth0"`, 4) +
				line(startMetric, "/pod2", "", 20) + line(startMetric, "/pod2/b", `name="b"`, 21),
			map[string]float64{cache + "{" + ofPod + "}": 2, packets + `{interface="eth0", ` + ofPod + "}": 4},
		},
		"a pod in the host network": {
			root(packets, `interface="ens3"`, 1) + line(packets, "/a", `name="a",interface="ens3"`, 1),
			map[string]float64{packets + `{id="/", interface="ens3"}`: 1},
		},
		"an unused tunnel": {
			root(packets, `interface="tunl0"`, 0) + line(packets, "/a", `name="a",interface="tunl0"`, 0),
			map[string]float64{packets + `{id="/", interface="tunl0"}`: 0, packets + `{interface="tunl0", ` + ofPod + "}": 0},
		},
	} {
		t.Run(name, func(t *testing.T) {
			got := map[string]float64{}
			for series, s := range mustRead(t, NewCadvisor(body(c.text), testNode, slot), recordedAt) {
				got[series] = s.V
			}
			if !maps.Equal(got, c.want) {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}

// A lastBatch is a store that keeps the newest batch.
type lastBatch struct{ labelled.Batch }

func (l *lastBatch) Append(b labelled.Batch) { l.Batch = b }

// A metric is either complete, or absent and reported as dropped.
func TestCadvisorReportsIncompleteMetrics(t *testing.T) {
	const (
		cache   = "container_memory_cache"
		slice   = "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod0a_1b.slice"
		ofApp   = `id="` + slice + `/a",namespace="n",pod="p",container="app"`
		ofOther = `id="` + slice + `/b",namespace="n",pod="p",container="other"`
	)
	line := func(labels string, ageSeconds int64) string {
		return fmt.Sprintf("%s{%s} 1 %d\n", cache, labels, recordedAt.UnixMilli()-ageSeconds*1000)
	}
	app := line(ofApp, 0)
	for name, c := range map[string]struct {
		text    string
		dropped bool
	}{
		"an ID instead of a path":      {app + line(`id="0b",name="web"`, 0), true},
		"a name that lacks parts":      {app + line(`id="0b",name="k8s_web_p_n"`, 0), true},
		"a container without its pod":  {app + line(`id="`+slice+`/b",image="web"`, 0), true},
		"no known container, systemd":  {line(`id="`+slice+`/docker-b.scope"`, 0), true},
		"no known container, cgroupfs": {line(`id="/kubepods/pod0a-1b/b"`, 0), true},
		"a helper of the runtime":      {app + line(`id="`+slice+`/crio-conmon-a.scope"`, 0), false},
		"a container in a container":   {app + line(`id="`+slice+`/a/b",image="web"`, 0), false},
		"a container outside of pods":  {app + line(`id="/system.slice/docker-b.scope",name="web",image="web"`, 0), false},
		"the cgroup of a deleted pod":  {line(`id="`+slice+`"`, 0), false},
		"a timestamp within the limit": {app + line(ofOther, 120), false},
		"an old timestamp":             {line(ofOther, 121) + app, true},
		"a timestamp in the future":    {app + line(ofOther, -121), true},
		"an old, superseded container": {app + line(`id="/z",namespace="n",pod="p",container="app"`, 600), false},
	} {
		t.Run(name, func(t *testing.T) {
			text := c.text + line(`id="/"`, 0) + `container_oom_events_total{id="/"} 0` + "\n"
			var store lastBatch
			sources := []collect.Source{NewCadvisor(body(text), testNode, slot)}
			collect.New(collect.Config{Node: testNode}, sources, &store, slog.New(slog.DiscardHandler), prometheus.NewRegistry()).Collect(t.Context(), recordedAt)
			var want []string
			if c.dropped {
				want = []string{cache}
			}
			if store.Err != nil || !slices.Equal(store.Dropped, want) {
				t.Errorf("got %v and the dropped metrics %v, want %v", store.Err, store.Dropped, want)
			}
			if onlyOtherMetric := len(store.Samples) == 1; onlyOtherMetric != c.dropped {
				t.Errorf("got the samples %v", store.Samples)
			}
		})
	}
}

func TestCadvisorError(t *testing.T) {
	_, err := read(NewCadvisor(body("container_scrape_error 1\nmachine_cpu_cores 2\n"), testNode, slot), recordedAt)
	if err == nil || !strings.Contains(err.Error(), "could not list the containers") {
		t.Errorf("got %v, want an error", err)
	}
}
