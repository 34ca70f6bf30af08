// Package join aggregates a node's samples by the workloads of their pods.
//
// The node has both the samples and the change log of its pods, so it returns one series per group
// instead of one per pod. An [aggregate.Merger] decodes the records.
package join

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/state"
	"github.com/rollcall-metrics/rollcall/pkg/state/series"
)

// The families that samples are joined with.
const (
	Owners = "namespace_workload_pod:kube_pod_owner:relabel"
	Info   = "kube_pod_info"
)

// Workloads is the operation that aggregates the samples of pods or containers by workload. A series
// counts at the steps at which its pod has a series in Owners and, unless that is nil, in Info.
type Workloads struct {
	// Request is an [aggregate.Request], encoded by [aggregate.Values].
	Request string            `json:"request"`
	Owners  series.Selection  `json:"owners"`
	Info    *series.Selection `json:"info,omitempty"`
}

// scheduled excludes the log of unscheduled pods, which have no samples.
var scheduled = model.Matcher{Label: model.NodeLabel, Op: "!="}

// For returns the operation for a request, and the filter of its query.
func (w Workloads) For(q aggregate.Request, resolution time.Duration) (*Workloads, state.Filter) {
	from, _ := aggregate.Span(q.Metric, q.Start-q.Window.Milliseconds(), q.End, resolution)
	filter := state.Filter{
		Period: period.Period{From: from, To: q.End/1000 + 1}, Kinds: []state.Kind{state.KindPod},
		Name: q.Pod, Where: q.Where.Without(model.ContainerLabel),
	}
	filter.Namespace = cmp.Or(q.Namespace, w.Owners.Filter(filter.Period).Namespace)
	filter.Where = filter.Where.With(scheduled)
	q.Where = q.Where.Without(model.NodeLabel)
	w.Request = aggregate.Values(q).Encode()
	return &w, filter
}

// Key identifies the pods that the operation selects, for a cache. It is empty if w is nil.
func (w *Workloads) Key() string {
	if w == nil {
		return ""
	}
	selections := [2]*series.Selection{{Matchers: w.Owners.Matchers}}
	if w.Info != nil {
		selections[1] = &series.Selection{Matchers: w.Info.Matchers}
	}
	key, _ := json.Marshal(selections) // Strings always encode.
	return string(key)
}

// Run calls yield with each group.
func (w *Workloads) Run(s *state.Source, yield func([]byte) error) error {
	q, err := w.request()
	if err != nil {
		return fmt.Errorf("aggregation by workload: %w", err)
	}
	pods, err := w.memberships(&s.Log)
	if err != nil || len(pods) == 0 {
		return err
	}
	names := map[string]bool{}
	for pod := range pods {
		names[pod.Name] = true
	}
	q.Where = q.Where.And(model.PodLabel, slices.Sorted(maps.Keys(names)))
	stored := query.Stored{Node: s.Node, Chunks: s.Chunks, Progress: s.Progress}
	_, err = stored.Read(q.Select(s.Resolution), aggregate.Columns(q.Metric), func(r *query.Reader) error {
		return aggregate.Joined(&q, r, s.Resolution, pods, yield)
	})
	return err
}

// request validates the operation, and returns its request.
func (w *Workloads) request() (aggregate.Request, error) {
	all, err := aggregate.ParseRequests(w.Request)
	switch {
	case err != nil:
		return aggregate.Request{}, err
	case len(all) != 1 || all[0].Of&(model.Pods|model.Containers) == 0 || all[0].PerSeries:
		return aggregate.Request{}, errors.New("the request must be one aggregation of pods or containers")
	case !slices.Equal(w.Owners.Families, []string{Owners}) || w.Info != nil && !slices.Equal(w.Info.Families, []string{Info}):
		return aggregate.Request{}, fmt.Errorf("the selections must be of %s and %s", Owners, Info)
	}
	return all[0], nil
}

// memberships returns when the selected pods of a log belonged to which workload.
func (w *Workloads) memberships(log *state.Log) (map[aggregate.Pod][]aggregate.Membership, error) {
	selected := map[aggregate.Pod]period.Set{}
	if w.Info != nil {
		err := w.Info.Each(log, func(s series.Series) error {
			selected[podOf(s)] = selected[podOf(s)].Union(periodsOf(s))
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	pods := map[aggregate.Pod][]aggregate.Membership{}
	err := w.Owners.Each(log, func(s series.Series) error {
		pod, m := podOf(s), aggregate.Membership{Periods: periodsOf(s)}
		m.Workload, _ = s.Labels.Get("workload")
		m.Type, _ = s.Labels.Get("workload_type")
		if w.Info != nil {
			m.Periods = m.Periods.Intersect(selected[pod])
		}
		for _, other := range pods[pod] { // Two pods of one name must not count the same samples.
			m.Periods = m.Periods.Subtract(other.Periods)
		}
		if len(m.Periods) > 0 {
			pods[pod] = append(pods[pod], m)
		}
		return nil
	})
	return pods, err
}

func podOf(s series.Series) (pod aggregate.Pod) {
	pod.Namespace, _ = s.Labels.Get("namespace")
	pod.Name, _ = s.Labels.Get("pod")
	return pod
}

func periodsOf(s series.Series) period.Set {
	all := make([]period.Period, len(s.Spans))
	for i, span := range s.Spans {
		all[i] = span.Period
	}
	return period.Of(all...)
}
