package memory

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"time"

	prommodel "github.com/prometheus/common/model"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/report/events"
	"github.com/rollcall-metrics/rollcall/pkg/report/top"
)

const (
	cpuByNamespace   = `sum by (namespace) (rate(` + cpuTotal + `{container!=""}[1h]))`
	memoryByWorkload = `sum by (workload) (avg_over_time(` + workingSet + `{container!=""}[1h])
		* on (namespace, pod) group_left (workload) namespace_workload_pod:kube_pod_owner:relabel)`
)

// checks returns queries of the whole history, in each protocol. plugin is the path of that program.
func (f *fleet) checks(plugin string) []check {
	truth := truthOf(f.histories...)
	always := func(x float64) values { return values{"": slices.Repeat([]float64{x}, f.histories[0].hours())} }
	nodes := float64(len(f.histories))
	return append([]check{
		{"node", f.hourly("node", ""), truth.nodeMemory},
		{"namespace", f.hourly("namespace", ""), truth.namespaceMemory},
		{"pod", f.hourly("pod", "&sum=true"), truth.podMemory.present()},
		{"top of workloads", f.ranking("workloads?step=1h&" + f.closed()), truth.workloadMemory.means()},
		{"top of pods", f.ranking("pods?" + f.closed()), truth.podMemory.present().means()},
		{"workload", f.workloads, truth.workloadMemory.means()},
		{"event", f.events, f.trueEvents()},
		{"plugin", func(ctx context.Context) (values, error) { return f.pluginTop(ctx, plugin) }, truth.namespaceMemory.means()},
		{"PromQL of rates", f.graph(cpuByNamespace, "namespace"), truth.namespaceCPU},
		{"PromQL with a join", f.graph(memoryByWorkload, "workload"), truth.workloadMemory},
		{"PromQL of a source", f.graph(`sum(rate(node_cpu_seconds_total[1h]))`, ""), always(nodes * cores)},
		{"PromQL of states", f.graph(`count(kube_pod_info)`, ""), always(nodes * podCount)},
	}, f.krrChecks(f.url()+"/strict")...)
}

// closed returns the parameters of /api/v1 for a complete result of the history.
func (f *fleet) closed() string {
	return fmt.Sprintf("start=%d&end=%d&partial=deny", f.From, f.To-slot)
}

// hourly returns the query for the mean memory of each hour.
func (f *fleet) hourly(route, parameters string) func(context.Context) (values, error) {
	type series struct {
		Name    string
		Metrics []struct{ Memory float64 }
	}
	return func(ctx context.Context) (values, error) {
		address := f.url() + "/api/v1/" + route + "?metrics=memory&step=1h&" + f.closed() + parameters
		response, err := getJSON[struct{ Nodes, Namespaces, Pods []series }](ctx, address)
		got := values{}
		for _, s := range slices.Concat(response.Nodes, response.Namespaces, response.Pods) {
			for _, point := range s.Metrics {
				got[s.Name] = append(got[s.Name], point.Memory)
			}
		}
		return got, err
	}
}

// ranking returns the query for the mean memory of all items.
func (f *fleet) ranking(request string) func(context.Context) (values, error) {
	return func(ctx context.Context) (values, error) {
		result, err := getJSON[top.Result](ctx, f.url()+"/api/v1/top/"+request+"&limit=0")
		got := values{}
		for _, item := range result.Items {
			got.add(item.Name, item.Memory.Mean)
		}
		return got, err
	}
}

// workloads returns the mean memory of each workload. Each recommendation must rest on the whole history, and
// on its throttling.
func (f *fleet) workloads(ctx context.Context) (values, error) {
	type response struct {
		Workloads         []apiv1.Workload
		ThrottlingUnknown string
	}
	result, err := getJSON[response](ctx, f.url()+"/api/v1/workload?"+f.closed())
	got := values{}
	for _, w := range result.Workloads {
		advice := w.Containers[0].Recommended
		if advice.Seconds < f.To-f.From-slot || advice.Throttled != throttledShare || result.ThrottlingUnknown != "" {
			return nil, fmt.Errorf("%s has the recommendation %+v; unknown throttling: %q", w.Name, advice, result.ThrottlingUnknown)
		}
		for _, c := range w.Containers {
			got.add(w.Name, float64(*c.Mean.Memory)*float64(w.Pods))
		}
	}
	return got, err
}

// events returns how often each event is listed.
func (f *fleet) events(ctx context.Context) (values, error) {
	list, err := getJSON[events.List](ctx, f.url()+"/api/v1/event?type=rollout,oom_kill&limit=1000&"+f.closed())
	got := values{}
	for _, e := range list.Events {
		got.add(fmt.Sprintln(e.Type, e.Name, e.Time), 1)
	}
	return got, err
}

func (f *fleet) trueEvents() values {
	want := values{}
	for _, h := range f.histories {
		for _, p := range h.pods {
			if at, ok := h.killOf(p); ok {
				want.add(fmt.Sprintln(events.OOMKill, p.Name, at), 1)
			}
			if p.revision > 1 {
				want[fmt.Sprintln(events.Rollout, p.workload, p.life.From)] = []float64{1}
			}
		}
	}
	return want
}

// pluginTop returns the mean memory of each namespace.
func (f *fleet) pluginTop(ctx context.Context, plugin string) (values, error) {
	end := time.Unix(f.To-1, 0).Format(time.RFC3339)
	cmd := exec.CommandContext(ctx, plugin, "top", "namespaces", fmt.Sprintf("--since=%dd", f.days), "--at="+end, "--output=json", "--server="+f.url())
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%w: %s", err, &stderr)
	}
	var result struct {
		Items []struct {
			Name   string
			Memory struct{ Mean float64 }
		}
	}
	err = json.Unmarshal(out, &result)
	got := values{}
	for _, item := range result.Items {
		got.add(item.Name, item.Memory.Mean)
	}
	return got, err
}

// graph returns a range query with a step at the end of each hour. A label names its groups.
func (f *fleet) graph(text string, by prommodel.LabelName) func(context.Context) (values, error) {
	parameters := url.Values{"query": {text}, "start": {fmt.Sprint(f.From + hour - slot)}, "end": {fmt.Sprint(f.To - slot)}, "step": {"1h"}}
	return func(ctx context.Context) (values, error) {
		response, err := getJSON[promResponse[prommodel.Matrix]](ctx, f.url()+"/strict/api/v1/query_range?"+parameters.Encode())
		got := values{}
		for _, s := range response.Data.Result {
			group := string(s.Metric[by])
			for _, point := range s.Values {
				got[group] = append(got[group], float64(point.Value))
			}
		}
		return got, err
	}
}

type promResponse[T prommodel.Matrix | prommodel.Vector] struct{ Data struct{ Result T } }

func getJSON[T any](ctx context.Context, address string) (decoded T, _ error) {
	body, err := get(ctx, address)
	if err == nil {
		err = json.Unmarshal(body, &decoded)
	}
	return decoded, err
}

func get(ctx context.Context, address string) ([]byte, error) {
	return send(ctx, http.MethodGet, address, nil)
}

// send returns the body of a successful response.
func send(ctx context.Context, method, address string, body io.Reader) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, address, body)
	if err != nil {
		return nil, err
	}
	request.Close = true
	client := http.Client{Timeout: 3 * time.Minute} // longer than any query
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	if response.StatusCode/100 != 2 {
		return nil, fmt.Errorf("%s: %.1000s", response.Status, content)
	}
	return content, err
}
