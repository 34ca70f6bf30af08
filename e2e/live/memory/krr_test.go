package memory

import (
	"context"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strings"

	prommodel "github.com/prometheus/common/model"
)

// KRR's default step, in seconds, and the number of pods in one of its queries.
const krrStep, krrBatch = 75, 50

// sizedPods returns all pods of [sizedWorkload].
func (f *fleet) sizedPods() (all []*pod) {
	for _, h := range f.histories {
		all = append(all, h.pods...)
	}
	return slices.DeleteFunc(all, func(p *pod) bool { return p.workload != sizedWorkload })
}

// krrChecks returns the queries with which KRR finds the pods of a workload, and sizes one of its containers.
func (f *fleet) krrChecks(server string) []check {
	found := values{}
	for _, p := range f.sizedPods() {
		found.add(p.Name, 1)
	}
	owners := fmt.Sprintf(`last_over_time(kube_pod_owner{namespace=%q, owner_kind="ReplicaSet", owner_name=~"%s-.*"}[%dd])`, sizedNamespace, sizedWorkload, f.days)
	return append(f.krrUsage(server, ""), check{"KRR's pods", f.byPod(server, owners), found})
}

// krrUsage returns KRR's queries of samples. The selectors end with more, which may defeat caches.
func (f *fleet) krrUsage(server, more string) (all []check) {
	for pods := range slices.Chunk(f.sizedPods(), krrBatch) {
		var names []string
		p95, peak, count := values{}, values{}, values{}
		for _, p := range pods {
			names = append(names, p.Name)
			rates, memory := f.krrSteps(p)
			p95.add(p.Name, quantile(0.95, rates))
			peak.add(p.Name, slices.Max(memory))
			count.add(p.Name, float64(len(memory)))
		}
		selector := fmt.Sprintf(`{namespace=%q, pod=~%q, container="app"%s}`, sizedNamespace, strings.Join(names, "|"), more)
		add := func(name, function, operand string, want values) {
			text := fmt.Sprintf("%smax by (container, pod, job) (%s)[%dd:%ds])", function, operand, f.days, krrStep)
			all = append(all, check{name, f.byPod(server, text), want})
		}
		add("KRR's CPU", "quantile_over_time(0.95, ", fmt.Sprintf("rate(%s%s[%ds])", cpuTotal, selector, krrStep), p95)
		add("KRR's memory", "max_over_time(", workingSet+selector, peak)
		add("KRR's count of CPU", "count_over_time(", cpuTotal+selector, count)
		add("KRR's count of memory", "count_over_time(", workingSet+selector, count)
	}
	return all
}

// krrSteps returns the values of a pod's first container at KRR's steps. Pods begin and end at such steps.
func (f *fleet) krrSteps(p *pod) (rates, memory []float64) {
	for at := f.From; at < f.To; at += krrStep {
		last := at
		if u, ok := p.slots[at]; ok {
			memory = append(memory, float64(u.memory))
		} else {
			last -= slot // A rate is extrapolated over the slot after the pod's end.
		}
		first := at - krrStep + slot
		if u, ok := p.slots[first]; ok {
			rates = append(rates, float64(p.slots[last].cpuTotal-u.cpuTotal)/1e9/float64(last-first))
		}
	}
	return rates, memory
}

// quantile interpolates between two values, as PromQL does.
func quantile(share float64, all []float64) float64 {
	slices.Sort(all)
	rank, weight := math.Modf(share * float64(len(all)-1))
	return all[int(rank)]*(1-weight) + all[int(rank)+1]*weight
}

// byPod returns an instant query at the end of the history.
func (f *fleet) byPod(server, text string) func(context.Context) (values, error) {
	parameters := url.Values{"query": {text}, "time": {fmt.Sprint(f.To - slot)}}
	return func(ctx context.Context) (values, error) {
		response, err := getJSON[promResponse[prommodel.Vector]](ctx, server+"/api/v1/query?"+parameters.Encode())
		got := values{}
		for _, s := range response.Data.Result {
			got.add(string(s.Metric["pod"]), float64(s.Value))
		}
		return got, err
	}
}
