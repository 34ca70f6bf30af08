package missed

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/replicas"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/history"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/routing"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// maxOutageBytes limits the labels of the targets in an [eval.Outage], so that its request stays below [eval.MaxBody].
const maxOutageBytes = 128 << 10

// TargetHistory has the history of the targets that should be scraped. *history.History implements it.
type TargetHistory interface {
	Recent(node string) (all []history.Target, known period.Period)
	Remote() []history.Target
	Read(period.Period) history.Records
}

// A Config holds what a [Checker] needs to know about the cluster. All fields are required.
type Config struct {
	History TargetHistory
	Jobs    routing.Jobs
	// IsServed is like [routing.Router.IsServed].
	IsServed func(*eval.Operation) bool
	// Parts has, for each operation of a selector that reads shares, all operations of that selector.
	Parts map[*eval.Operation][]*eval.Operation
	// Resolution is the agents' sampling interval, and Retention the longest retention of any agent.
	Resolution, Retention time.Duration
}

// A Checker finds the missed scrapes of some operations. It holds the history's records of their periods.
// [Checker.Outage] may be called concurrently, but no other method may.
type Checker struct {
	cfg        Config
	records    history.Records
	operations []*eval.Operation
	// served caches [routing.Jobs.MayServe], which may match thousands of names.
	served map[servedKey]bool
	// servedOtherwise caches [Config.IsServed].
	servedOtherwise map[servedKey]bool
}

type servedKey struct {
	operation                *eval.Operation
	namespace, job, workload string
}

// NewChecker returns a checker for some operations with [eval.Operation.Checked]. There must be at least one.
func NewChecker(cfg Config, operations []*eval.Operation) *Checker {
	var periods []period.Period
	for _, o := range operations {
		periods = append(periods, o.Period())
	}
	// A series that has ended with its node would otherwise count as missing for its lifetime.
	p := period.Of(periods...).Bounds()
	p.From -= int64(2 * labelled.ScrapedLifetime / time.Second)
	return &Checker{
		cfg: cfg, records: cfg.History.Read(p), operations: operations,
		served: map[servedKey]bool{}, servedOtherwise: map[servedKey]bool{},
	}
}

// NodesOn returns the sorted nodes of a route that have records of targets. They need not have an agent.
func (c *Checker) NodesOn(route *routing.Route) (nodes []string) {
	if !route.Limited {
		return slices.Sorted(maps.Keys(c.records.Targets))
	}
	for _, node := range slices.Compact(append([]string{history.AnyNode}, route.Nodes...)) {
		if len(c.records.Targets[node]) > 0 {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// mayHaveSeries reports whether the target of a miss may serve a metric that an operation selects.
func (c *Checker) mayHaveSeries(o *eval.Operation, m *eval.Miss) bool {
	jobs := c.cfg.Jobs
	// A target that is refused may have come up since its job's scrapes failed.
	isRefused := m.Why != ""
	if !m.Unseen || (isRefused && jobs.IsEmpty(m.Namespace, m.Job, m.Pod)) {
		return true
	}
	key := servedKey{o, m.Namespace, m.Job, targets.WorkloadOf(m.Pod)}
	may, known := c.served[key]
	if !known {
		may = jobs.MayServe(m.Namespace, m.Job, m.Pod, o.Matchers)
		c.served[key] = may
	}
	return may
}

// isUnlikely reports whether a miss belongs to a refused target with unknown metrics and no namespace, while an operation
// selects a namespace. A ScrapeConfig that awaits its Secret must not fail the strict queries of every namespace.
func (c *Checker) isUnlikely(o *eval.Operation, m *eval.Miss) bool {
	isOutside := m.Namespace == "" && !m.OtherLabels && !o.Scope.Has("")
	isRefused := m.Unseen && m.Why != ""
	return isOutside && isRefused && !c.cfg.Jobs.IsKnown(m.Namespace, m.Job, m.Pod)
}

// Concerns reports whether a node has the record of a target whose series an operation may select.
func (c *Checker) Concerns(o *eval.Operation, node string) bool {
	return slices.ContainsFunc(c.records.Targets[node], func(t history.Target) bool {
		m, selected := o.MissOf(t.Outline)
		m.Why = t.Why
		return selected && !t.Guessed && c.mayHaveSeries(o, &m) // Every route has the guessed targets.
	})
}

// Concerned returns the nodes for which [Checker.Concerns] is true.
func (c *Checker) Concerned(o *eval.Operation) (nodes []string) {
	for node := range c.records.Targets {
		if c.Concerns(o, node) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// Outage returns what the request to a node must carry about it. omitted has the selected targets for which there is
// no room, which are the targets with the longest labels.
func (c *Checker) Outage(of *replicas.Node) (o eval.Outage, omitted []history.Target) {
	node := of.Name()
	changes := slices.Concat(c.records.Changes[node], c.records.Unlogged[node])
	o.Changes = changes[max(0, len(changes)-eval.MaxTargetChanges):]
	o.Down = c.records.Down[node].Union(of.Deleted()).Within(period.Period{To: eval.Forever})
	o.Unsynced = of.Unsynced(c.cfg.Resolution)
	if len(o.Down) == 0 {
		return o, nil
	}
	bySize := func(a, b history.Target) int { return cmp.Compare(a.Labels.ByteSize(), b.Labels.ByteSize()) }
	var bytes uint64
	for _, t := range slices.SortedStableFunc(slices.Values(c.records.Targets[node]), bySize) {
		down := eval.DownTarget{Period: t.Period, Labels: t.Labels, Interval: max(t.Interval, targets.MinInterval)}
		// The outage may apply from before Kubernetes reported it.
		reported := o.Down.Within(period.Period{From: t.From, To: t.To + targets.NoticeSeconds})
		hasZeros := !t.Remote && t.Labels.Has(targets.JobLabel)
		if len(reported) == 0 || !hasZeros || !c.selects(down.Up()) {
			continue
		}
		bytes += t.Labels.ByteSize()
		if bytes > maxOutageBytes || len(o.Targets) == targets.MaxTargets {
			omitted = append(omitted, t)
		} else {
			o.Targets = append(o.Targets, down)
		}
	}
	return o, omitted
}

// selects reports whether any operation selects a series.
func (c *Checker) selects(series labels.Labels) bool {
	return slices.ContainsFunc(c.operations, func(o *eval.Operation) bool {
		return o.Matchers.MatchSeries(series) && o.Scope.Has(series.Get(model.NamespaceLabel))
	})
}
