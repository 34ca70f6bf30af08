package prometheus

import (
	"cmp"
	"encoding/json"
	"fmt"
	"iter"
	"maps"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/prompb"

	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// fullCluster has two nodes with a pod each, and every field that a metric needs.
type fullCluster struct{ started int64 }

var fullNamespaces = []string{"shop", "batch"} // by node

func (c fullCluster) logs() map[string]state.Log {
	all := logs{}
	add := func(node string, ref state.Ref, o state.Object) {
		all.add(node, ref, state.Version{At: c.started, Object: &o})
	}
	for i, namespace := range fullNamespaces {
		node, both := fmt.Sprint("node-", i+1), amounts(float64(i+1), float64(i+1)*1e9)
		owners := []state.Owner{{Kind: state.KindReplicaSet, Name: "web-abc"}, {Kind: state.KindDeployment, Name: "web"}}
		add(node, podRef(namespace, fmt.Sprint("pod-", i+1)), state.Object{Labels: state.Labels{{"app", "web"}}, Owners: owners, Pod: &state.Pod{
			Node: node, Phase: "Running", Containers: []state.ContainerStatus{{Name: "app", Running: c.started, Restarts: 3}},
			Spec: &state.PodSpec{Containers: []state.Container{{Name: "app", Resources: state.Resources{Requests: both, Limits: both}}}},
		}})
		add(node, state.Ref{Kind: state.KindNode, Name: node}, state.Object{Node: &state.Node{Conditions: []state.Condition{{Type: "Ready", Status: "True"}}}})
		add("", state.Ref{Kind: state.KindReplicaSet, Namespace: namespace, Name: "web-abc"}, state.Object{Owners: owners[1:], Resource: &state.Resource{}})
		add("", state.Ref{Kind: state.KindDeployment, Namespace: namespace, Name: "web"}, state.Object{
			Resource: &state.Resource{Samples: []state.Sample{{Metric: "kube_deployment_spec_replicas", Value: 1}}},
		})
	}
	return all
}

// someStates has a family of the change logs for each way in which they are read. Package kubemetrics tests the others.
var someStates = []string{
	"kube_pod_info", "kube_pod_labels", "kube_pod_status_phase", "kube_pod_container_resource_requests", "kube_pod_container_status_restarts_total",
	"kube_node_status_condition", "kube_replicaset_owner", "kube_deployment_spec_replicas", "namespace_workload_pod:kube_pod_owner:relabel",
}

func (c fullCluster) Nodes() iter.Seq[*hardware.Node] {
	var all []*hardware.Node
	for i := range 2 {
		amounts := []hardware.Amount{{Resource: "cpu", Value: 2}, {Resource: "memory", Value: float64(i+1) * 8e9}}
		all = append(all, &hardware.Node{
			Name: fmt.Sprint("node-", i+1), Start: c.started, Kernel: "6.12", Capacity: amounts, Allocatable: amounts,
			Labels: maps.All(map[string]string{"node-role.kubernetes.io/worker": "true"}),
		})
	}
	return slices.Values(all)
}

// fullFleet returns the samples of fullCluster since started: every metric of every kind. All
// values grow in each slot, so that a value from another time shows.
func fullFleet(t *testing.T, started int64) *fakeFleet {
	t.Helper()
	f := &fakeFleet{volumes: map[string][][]byte{}}
	for n, namespace := range fullNamespaces {
		chunks := func(pod model.PodRef, kinds ...model.Kinds) (all [][]byte) {
			for block := started; block <= time.Now().Unix(); block += model.BlockSeconds {
				b := chunk.NewBuilder(chunk.Header{Pod: pod, Block: block, Resolution: resolution})
				for slot := block; slot < block+model.BlockSeconds && slot <= model.NewestVisibleSlot(time.Now(), resolution); slot += 15 {
					samples := make([]model.Sample, len(kinds))
					for i, kind := range kinds {
						s, age := &samples[i], uint64(slot-started)
						if s.Start = started; kind == model.Containers {
							s.Name = "app"
						}
						for m := range model.NumMetrics {
							if m.Describe().Of&kind != 0 && !model.Derived.Has(m) {
								s.Set(m, (1000+age+age*age/1000)*uint64(n+1)*uint64(model.NumMetrics-m)*1000)
							}
						}
						s.Set(model.Measured, uint64(slot))
					}
					if err := b.Append(slot, samples); err != nil {
						t.Fatal(err)
					}
				}
				all = append(all, b.AppendChunk(nil))
			}
			return all
		}
		node, pod := fmt.Sprint("node-", n+1), model.PodRef{Namespace: namespace, Name: fmt.Sprint("pod-", n+1), UID: "uid"}
		f.replies = append(f.replies, query.Reply{Node: node, Chunks: append(chunks(model.PodRef{}, model.Nodes), chunks(pod, model.Pods, model.Containers)...)})
		f.volumes[node] = chunks(model.PodRef{Namespace: namespace, Name: "data"}, model.Volumes)
	}
	return f
}

// A catalogueClient queries a full fleet.
type catalogueClient struct {
	*testing.T
	http.Handler
}

func newCatalogueClient(t *testing.T) (catalogueClient, *fakeFleet) {
	started := model.BlockOf(time.Now().Unix()) - model.BlockSeconds
	f := fullFleet(t, started)
	return catalogueClient{t, handlerOf(f, func(c *promql.Config) { c.Objects = fullCluster{started} })}, f
}

// data decodes the field data of a response.
func (c catalogueClient) data(into any, path string, parameters ...string) {
	c.Helper()
	w := get(c.Handler, "/api/v1/"+path, parameters...)
	if err := json.Unmarshal(w.Body.Bytes(), &struct{ Data any }{into}); err != nil || w.Code != http.StatusOK {
		c.Fatalf("%s %q: %d %s: %v", path, parameters, w.Code, w.Body, err)
	}
}

// A vector maps the labels of series to their values.
type vector map[labels.Labels]float64

// query returns the last value of each series.
func (c catalogueClient) query(path, text string, parameters ...string) vector {
	c.Helper()
	var data struct {
		Result []struct {
			Metric labels.Labels
			Value  [2]any
			Values [][2]any
		}
	}
	c.data(&data, path, append(parameters, "query", text)...)
	all := vector{}
	for _, s := range data.Result {
		if len(s.Values) > 0 {
			s.Value = s.Values[len(s.Values)-1]
		}
		v, err := strconv.ParseFloat(fmt.Sprint(s.Value[1]), 64)
		if err != nil {
			c.Fatal(err)
		}
		all[s.Metric] = v
	}
	return all
}

func (c catalogueClient) instant(text string, at int64) vector {
	c.Helper()
	return c.query("query", text, "time", fmt.Sprint(at))
}

func (c catalogueClient) equal(form string, got, want vector) {
	c.Helper()
	if !maps.EqualFunc(got, want, func(a, b float64) bool { return math.Abs(a-b) <= 1e-8*math.Abs(b) }) {
		c.Errorf("%s:\n got %v\nwant %v", form, got, want)
	}
}

// sameSeries compares only the labels.
func (c catalogueClient) sameSeries(form string, got []labels.Labels, want vector) {
	c.Helper()
	slices.SortFunc(got, labels.Compare)
	if sorted := slices.SortedFunc(maps.Keys(want), labels.Compare); !slices.EqualFunc(got, sorted, labels.Equal) {
		c.Errorf("%s:\n got %v\nwant %v", form, got, sorted)
	}
}

func (v vector) where(name string, keep func(value string) bool) vector {
	kept := maps.Clone(v)
	maps.DeleteFunc(kept, func(l labels.Labels, _ float64) bool { return !keep(l.Get(name)) })
	return kept
}

// labelValues returns the sorted values of each label.
func (v vector) labelValues() map[string][]string {
	all := map[string][]string{}
	for l := range v {
		l.Range(func(l labels.Label) {
			all[l.Name] = slices.Compact(slices.Sorted(slices.Values(append(all[l.Name], l.Value))))
		})
	}
	return all
}

// Every metric has the same series in every form of a query, and on every route.
func TestEveryMetricInEveryForm(t *testing.T) { still(t, testEveryMetricInEveryForm) }

func testEveryMetricInEveryForm(t *testing.T) {
	c, _ := newCatalogueClient(t)
	now, names := time.Now().Unix(), slices.Sorted(maps.Keys(catalog.Metadata()))
	var listed []string
	if c.data(&listed, "label/__name__/values"); !slices.Equal(listed, names) {
		t.Errorf("the names are %v, and the metadata has %v", listed, names)
	}
	everything := c.instant(`{__name__=~".+"}`, now)
	for _, name := range names {
		if kubemetrics.Lookup(name) != nil && !slices.Contains(someStates, name) {
			continue
		}
		want := everything.where("__name__", func(v string) bool { return v == name })
		if len(want) == 0 { // It needs a source; see TestCollectedMetricsInEveryForm.
			continue
		}
		c.equal(name, c.instant(name, now), want)
		c.equal(name+" by a pattern", c.instant(`{__name__=~"nothing|`+name+`"}`, now), want)
		c.checkMatchers(name, want)
		c.checkTimes(name)
		c.checkLabelRoutes(name, want)
		c.checkExports(name, want)
	}
}

// checkMatchers selects and groups by each label of a metric, and by labels that it may lack.
func (c catalogueClient) checkMatchers(name string, want vector) {
	now, values := time.Now().Unix(), want.labelValues()
	delete(values, "__name__")
	for _, label := range []string{"node", "instance", "kubernetes_node", "pod", "job", "resource", "cluster"} {
		values[label] = append(values[label], "")
	}
	for label, all := range values {
		text := fmt.Sprintf("%s{%s=%q}", name, label, all[0])
		c.equal(text, c.instant(text, now), want.where(label, func(v string) bool { return v == all[0] }))
		text = fmt.Sprintf("%s{%s!~%q}", name, label, `\Q`+all[0]+`\E`)
		c.equal(text, c.instant(text, now), want.where(label, func(v string) bool { return v != all[0] }))
		by, without := vector{}, vector{}
		for l, v := range want {
			by[labels.NewBuilder(l).Keep(label).Labels()] += v
			without[labels.NewBuilder(l).Del("__name__", label).Labels()]++
		}
		text = fmt.Sprintf("sum by (%s) (%s)", label, name)
		c.equal(text, c.instant(text, now), by)
		text = fmt.Sprintf("count without (%s) (%s)", label, name)
		c.equal(text, c.instant(text, now), without)
	}
}

// checkTimes reaches one earlier time in all the ways that PromQL has.
func (c catalogueClient) checkTimes(name string) {
	now := time.Now().Unix()
	then := (now-180)/60*60 + 7 // not the start of a slot
	want, offset := c.instant(name, then), now-then
	for _, text := range []string{
		fmt.Sprintf("%s @ %d", name, then),
		fmt.Sprintf("%s offset %ds", name, offset),
		fmt.Sprintf("%s @ %d offset 1m", name, then+60),
		fmt.Sprintf("last_over_time((%s offset 53s)[2m:1m] @ %d)", name, then+60),
		fmt.Sprintf("last_over_time((%s @ %d)[2m:1m])", name, then),
	} {
		c.equal(text, c.instant(text, now), want)
	}
	for _, step := range []int64{7, 100} { // The end is not a step.
		got := c.query("query_range", name, "start", fmt.Sprint(then-3*step), "end", fmt.Sprint(then+5), "step", fmt.Sprint(step))
		c.equal(fmt.Sprintf("%s every %d s", name, step), got, want)
	}
	c.equal(name+"[2m]", c.instant(name+"[2m]", then), c.instant(name, then-7))
}

func (c catalogueClient) checkLabelRoutes(name string, want vector) {
	var series []labels.Labels
	c.data(&series, "series", "match[]", name)
	c.sameSeries("series of "+name, series, want)
	values := want.labelValues()
	var got []string
	if c.data(&got, "labels", "match[]", name); !slices.Equal(got, slices.Sorted(maps.Keys(values))) {
		c.Errorf("labels of %s: %v, want those of %v", name, got, values)
	}
	for label, all := range values {
		if c.data(&got, "label/"+label+"/values", "match[]", name); !slices.Equal(got, all) {
			c.Errorf("values of %s in %s: %v, want %v", label, name, got, all)
		}
	}
}

// checkExports reads a metric by federation and by remote read.
func (c catalogueClient) checkExports(name string, want vector) {
	body := get(c.Handler, "/federate", "match[]", name).Body.String()
	for l := range want {
		text := strings.ReplaceAll(labels.NewBuilder(l).Del("__name__").Labels().String(), `", `, `",`)
		if !strings.Contains(body, "\n"+name+strings.TrimSuffix(text, "{}")+" ") {
			c.Errorf("/federate lacks %v:\n%s", l, body)
		}
	}
	if d := catalog.Metadata()[name]; !strings.Contains(body, "# TYPE "+cmp.Or(d.Family, name)+" "+d.Type+"\n") || strings.Count(body, "\n"+name) != len(want) {
		c.Errorf("/federate of %s, want a type and %d series:\n%s", name, len(want), body)
	}
	// Prometheus reads from the beginning of time for a request without a start.
	w := remoteRead(c.T, c.Handler, "/api/v1/read", &prompb.ReadRequest{Queries: []*prompb.Query{
		{StartTimestampMs: math.MinInt64, EndTimestampMs: time.Now().UnixMilli(), Matchers: []*prompb.LabelMatcher{{Name: "__name__", Value: name}}},
	}})
	var response prompb.ReadResponse
	plain, err := s2.Decode(nil, w.Body.Bytes())
	if err != nil || response.Unmarshal(plain) != nil || len(response.Results) != 1 {
		c.Fatalf("remote read of %s: %d %s", name, w.Code, w.Body)
	}
	var series []labels.Labels
	for _, s := range response.Results[0].Timeseries {
		series = append(series, s.ToLabels(&labels.ScratchBuilder{}, nil))
	}
	c.sameSeries("remote read of "+name, series, want)
}

// Computed metrics join with the measured ones, and nodes compute their aggregations.
func TestComputedMetrics(t *testing.T) { still(t, testComputedMetrics) }

func testComputedMetrics(t *testing.T) {
	c, f := newCatalogueClient(t)
	now := time.Now().Unix()
	for text, same := range map[string]string{
		`container_memory_working_set_bytes{pod="pod-2"} / container_spec_memory_limit_bytes`:                                `container_memory_working_set_bytes{pod="pod-2", container="app"} / 2e9`,
		`container_memory_cache + container_memory_rss`:                                                                      `container_memory_usage_bytes + 0`,
		`sum(container_spec_cpu_quota / container_spec_cpu_period)`:                                                          `vector(3)`,
		`sum(node_memory_MemTotal_bytes - node_memory_MemAvailable_bytes)`:                                                   `sum(node_memory_working_set_bytes)`,
		`sum(node_memory_MemTotal_bytes - node_memory_MemFree_bytes - node_memory_Buffers_bytes - node_memory_Cached_bytes)`: `sum(node_memory_working_set_bytes)`,
		`sum(instance:node_cpu_utilisation:rate5m * instance:node_num_cpu:sum)`:                                              `sum(rate(node_cpu_seconds_total{mode="user"}[5m]))`,
	} {
		want := c.instant(same, now)
		if len(want) == 0 {
			t.Errorf("%s is empty", same)
		}
		c.equal(text, c.instant(text, now), want)
	}
	const irate = "node_namespace_pod_container:container_cpu_usage_seconds_total:sum_irate"
	for _, text := range []string{
		irate, `sum by (cluster, namespace) (` + irate + `{cluster=""})`, `topk(3, sum by (node, pod) (` + irate + `))`, `max_over_time(` + irate + `[5m])`,
		`sum by (pod) (node_namespace_pod_container:container_memory_rss{job="kubelet"})`, `sum by (instance) (kubelet_running_pods)`,
	} {
		f.pulled.Store(0)
		if got := c.query("query_range", text, "start", fmt.Sprint(now-300), "end", fmt.Sprint(now), "step", "15"); len(got) == 0 || f.pulled.Load() > 0 {
			t.Errorf("%s: %d series, %d requests for raw samples", text, len(got), f.pulled.Load())
		}
	}
}
