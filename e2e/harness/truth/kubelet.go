package truth

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/kubelet"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// sandbox is the usage of a pod beside its containers.
var sandbox = Load{CPU: 2e6, Memory: 1 << 20}

// A Kubelet serves one node of a scenario to a sampler, and records its responses.
type Kubelet struct {
	Scenario *Scenario
	Node     *Node
	History  *History
	Now      func() time.Time
	// Repeats makes it repeat the first response of each slot. An agent that has lost its disk
	// samples the current slot again, and would otherwise leave two true samples of it.
	Repeats bool

	first int64 // the time of the first response in the latest slot, in Unix seconds
}

// Reuse implements the sampler's interface. There is no body to reuse.
func (*Kubelet) Reuse([]byte) {}

// Fetch returns the last measurement of the node and of everything that runs on it.
func (k *Kubelet) Fetch(_ context.Context, form kubelet.Form) (kubelet.Response, error) {
	resp := kubelet.Response{Form: form, At: k.Now()}
	now := resp.At.Unix()
	if slices.ContainsFunc(k.Node.Outages, func(s Span) bool { return s.Contains(now) }) {
		return resp, &kubelet.Error{Kind: kubelet.Unreachable, Err: errors.New("connection refused")}
	}
	if k.Repeats {
		if k.first/Slot != now/Slot {
			k.first = now
		}
		now = k.first
	}
	node := measure("", Span{k.Node.Boot, now - now%k.Node.Interval}, k.Node.Interval, form, k.Node.Load)
	groups := []model.PodSamples{{Samples: []model.Sample{node}}}
	for _, p := range k.Scenario.Pods {
		if p.Node == k.Node.Name && p.Contains(now) && now-p.From >= p.Interval {
			groups = append(groups, p.measure(now, form))
		}
	}
	slices.SortFunc(groups, func(a, b model.PodSamples) int { return a.Pod.Compare(b.Pod) })
	resp.Status, resp.Scrape.Groups = 200, groups
	k.History.Add(k.Node.Name, now-now%Slot, groups)
	return resp, nil
}

// measure returns the last measurement of a pod and of its running containers.
func (p *Pod) measure(now int64, form kubelet.Form) model.PodSamples {
	at := now - (now-p.From)%p.Interval
	loads := []Load{sandbox}
	var samples []model.Sample
	for _, c := range p.Containers {
		loads = append(loads, c.Load)
		for _, run := range c.Runs {
			if run.Contains(now) && run.From < at {
				samples = append(samples, measure(c.Name, Span{run.From, at}, p.Interval, form, c.Load))
			}
		}
	}
	samples = append(samples, measure("", Span{p.From, at}, p.Interval, form, loads...))
	slices.SortFunc(samples, func(a, b model.Sample) int { return cmp.Compare(a.Name, b.Name) })
	return model.PodSamples{Pod: model.PodRef{Namespace: p.Namespace, Name: p.Name, UID: p.UID}, Samples: samples}
}

// measure returns the sample of an entity that has had these loads during life. The other metrics
// are different fractions of CPU and memory, so that a query for the wrong one is noticed.
func measure(name string, life Span, interval int64, form kubelet.Form, loads ...Load) model.Sample {
	recent := Span{max(life.From, life.To-interval), life.To}
	var total, rate, memory uint64
	for _, l := range loads {
		total += l.used(life)
		rate += l.used(recent) / uint64(recent.To-recent.From)
		memory += l.memory(life.To)
	}
	s := model.Sample{Name: name, Start: life.From}
	s.Set(model.Measured, uint64(life.To))
	s.Set(model.CPU, rate)
	s.Set(model.CPUTotal, total)
	s.Set(model.WorkingSet, memory)
	s.Set(model.PSICPUSome, total/10_000)
	s.Set(model.PSIMemorySome, total/50_000)
	switch {
	case form == kubelet.Light:
	case name == "":
		s.Set(model.NetworkRx, total/1000)
		s.Set(model.NetworkTx, total/4000)
	default:
		s.Set(model.RootFS, 2*memory)
	}
	return s
}
