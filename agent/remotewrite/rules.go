package remotewrite

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/exposition"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite"
	"github.com/rollcall-metrics/rollcall/pkg/remotewrite/delegation"
)

// ruleWindow is the window of the rates.
const ruleWindow = 5 * time.Minute

// A StoredHistory has the node's samples, including those that were restored from a copy.
type StoredHistory struct {
	Chunks func(ctx context.Context, q model.Query) iter.Seq2[[]byte, error]
	// Oldest returns their start in Unix seconds, or 0 if there are none.
	Oldest func() int64
}

// containerRules is the [jobSource] of [delegation.ContainerRules]. It runs the operations that the aggregator's
// definitions of these rules would send to the node.
type containerRules struct {
	agent  Agent
	ring   History
	series jobSeries // a buffer
}

func newContainerRules(a Agent, ring History) *containerRules {
	return &containerRules{agent: a, ring: ring, series: jobSeries{Metadata: remotewrite.Metadata{Type: remotewrite.Gauge}}}
}

// has needs two further slots, because a measurement may be that old when it is sampled. If the history begins within the
// window, a copy may still have more, and the aggregator computes the rules.
func (c *containerRules) has(at int64, a *assignment) bool {
	newest, _, _ := c.ring.Latest()
	isSettled := newest >= at+2*int64(c.agent.Resolution/time.Second)
	hasWindow := c.agent.Stored.Oldest() <= at-int64(ruleWindow/time.Second)
	return a.withRules && isSettled && hasWindow
}

func (c *containerRules) prepare(context.Context, delegation.Minutes, *assignment) error { return nil }

func (c *containerRules) each(ctx context.Context, metric string, at delegation.Minutes, yield func(jobSeries)) error {
	found, err := c.evaluate(ctx, metric, at)
	common := c.commonLabels(metric)
	s := &c.series
	for _, g := range found {
		s.labels = append(s.labels[:0], common...)
		g.Labels.Range(func(l labels.Label) { s.labels = append(s.labels, exposition.Label{Name: l.Name, Value: l.Value}) })
		s.values = g.Values
		yield(*s)
	}
	return err
}

// commonLabels returns the labels that all of the node's series of a rule have. The rules about memory keep cAdvisor's labels.
func (c *containerRules) commonLabels(rule string) []exposition.Label {
	common := []exposition.Label{{Name: nameLabel, Value: rule}}
	if rule == delegation.CPUIrate || rule == delegation.CPURate {
		return common
	}
	for name, value := range summary.KubeletLabels(model.Containers, exposition.Cadvisor) {
		common = append(common, exposition.Label{Name: name, Value: value})
	}
	return append(common, exposition.Label{Name: "instance", Value: c.agent.Node})
}

func (c *containerRules) evaluate(ctx context.Context, rule string, at delegation.Minutes) ([]eval.Group, error) {
	switch rule {
	case delegation.CPUIrate:
		return c.run(ctx, c.cpuRate("irate", at))
	case delegation.CPURate:
		return c.run(ctx, c.cpuRate("rate", at))
	case delegation.RSS:
		return c.run(ctx, c.perContainer("container_memory_rss", at))
	case delegation.Swap:
		return c.run(ctx, c.perContainer("container_memory_swap", at))
	case delegation.WorkingSet:
		return c.run(ctx, c.perContainer("container_memory_working_set_bytes", at))
	default:
		return c.pageCache(ctx, at)
	}
}

// perContainer returns sum by (namespace, pod, container, node) (metric{image!=""}), for a metric of the summary.
func (c *containerRules) perContainer(metric string, at delegation.Minutes) *eval.Operation {
	return &eval.Operation{
		Kind: eval.Aggregate, Summary: true, Scope: eval.Scope{AllNamespaces: true},
		Matchers: model.Matchers{model.Equal(model.NameLabel, metric), model.Present("image")},
		Start:    at.First * 1000, End: at.Last * 1000, Step: time.Minute,
		Lookback: summary.Lookback(c.agent.Resolution), DefaultLookback: true,
		Operator: aggregate.Sum, Grouping: []string{model.NamespaceLabel, model.PodLabel, model.ContainerLabel, model.NodeLabel},
	}
}

func (c *containerRules) cpuRate(f aggregate.Function, at delegation.Minutes) *eval.Operation {
	o := c.perContainer("container_cpu_usage_seconds_total", at)
	o.Function = f
	o.Window = ruleWindow
	return o
}

// pageCache returns cAdvisor's values if that source is on, and otherwise the memory in use that is not anonymous.
func (c *containerRules) pageCache(ctx context.Context, at delegation.Minutes) ([]eval.Group, error) {
	if slices.Contains(c.agent.Sources, labelled.Cadvisor) {
		o := c.perContainer("container_memory_cache", at)
		o.Summary = false
		o.Sources = []labelled.Source{labelled.Cadvisor}
		return c.run(ctx, o)
	}
	anonymous, err := c.run(ctx, c.perContainer("container_memory_rss", at))
	if err != nil {
		return nil, err
	}
	rssOf := map[labels.Labels][]float64{}
	for _, g := range anonymous {
		rssOf[g.Labels] = g.Values
	}
	used, err := c.run(ctx, c.perContainer("container_memory_usage_bytes", at))
	used = slices.DeleteFunc(used, func(g eval.Group) bool { return rssOf[g.Labels] == nil })
	for _, g := range used {
		for i, rss := range rssOf[g.Labels] {
			if eval.IsAbsent(rss) || eval.IsAbsent(g.Values[i]) {
				g.Values[i] = eval.Absent()
			} else {
				g.Values[i] -= rss
			}
		}
	}
	return used, err
}

// run returns the groups of an operation. After an error, it returns those up to it.
func (c *containerRules) run(ctx context.Context, o *eval.Operation) (groups []eval.Group, err error) {
	chunks := func(q model.Query) iter.Seq2[[]byte, error] { return c.agent.Stored.Chunks(ctx, q) }
	node := eval.Node{
		Name: c.agent.Node, Resolution: c.agent.Resolution, Sources: c.agent.Series,
		Summary: &query.Stored{Node: c.agent.Node, Chunks: chunks},
	}
	err = node.Aggregate(ctx, o, 0, func(g *eval.Group) error {
		groups = append(groups, eval.Group{Labels: g.Labels, Values: slices.Clone(g.Values)})
		return nil
	})
	return groups, err
}
