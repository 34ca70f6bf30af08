package workload

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/report/podlog"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/report/usage"
	"github.com/rollcall-metrics/rollcall/pkg/report/workload"
)

const (
	// quantile is the quantile of usage that the API reports.
	quantile = 0.95
	// maxRevisions limits the revisions in a response.
	maxRevisions = 100
)

// A group holds the merged records of one workload.
type group struct {
	name
	// revisions has the pods that were assigned by their names under "".
	revisions map[string]*workload.Record
	running   []running
	// scheduled counts the same pods by their requests.
	scheduled []scheduledPods
	// throttled has the highest share of throttled periods in a pod, if it exceeds cappedShare.
	throttled map[containerKey]float64
}

// running is a number of pods on one node.
type running struct {
	node string
	pods int
}

// result converts the workload to its API type, without its revisions. It also returns the total of its pods.
func (g *group) result(q *model.Query, missing map[string]bool, lowerLimits bool, nodes *nodeSizes) (apiv1.Workload, apiv1.Requested) {
	var all workload.Record
	for _, r := range g.revisions {
		all.Merge(r)
	}
	w := apiv1.Workload{Namespace: g.namespace, Kind: string(g.Kind), Name: g.Name, WorkloadPods: podsOf(&all, q)}
	for _, r := range g.running {
		if missing[r.node] {
			w.Missing += r.pods
		}
	}
	for i := range w.Containers {
		w.Containers[i].Recommended = g.recommend(all.Spec, w.Containers[i].Name, lowerLimits)
	}
	keepRoomForPeaks(&w)
	nodes.confine(&w, all.Spec)
	w.Notes = append(w.Notes, caveats(&w, all.Spec)...)
	for i := range w.Containers {
		judge(&w.Containers[i], g.scheduled)
	}
	return w, totalOf(&w, g.scheduled)
}

// history returns the newest revisions, oldest first, and the number of the others.
func (g *group) history(q *model.Query) (listed []apiv1.Revision, others int) {
	var newest *workload.Spec
	for _, r := range g.revisions {
		if r.Spec.Newer(newest) {
			newest = r.Spec
		}
	}
	all := slices.SortedFunc(maps.Values(g.revisions), func(a, b *workload.Record) int {
		return cmp.Or(cmp.Compare(a.Existed.From, b.Existed.From), cmp.Compare(a.Existed.To, b.Existed.To), cmp.Compare(a.Revision, b.Revision))
	})
	others = max(0, len(all)-maxRevisions)
	for _, r := range all[others:] {
		revision := apiv1.Revision{Name: r.Revision, Current: r.Spec == newest, WorkloadPods: podsOf(r, q)}
		if !r.Existed.Empty() {
			revision.First, revision.Last = r.Existed.From, max(r.Existed.From, min(r.Existed.To-1, time.Now().Unix()))
		}
		listed = append(listed, revision)
	}
	return listed, others
}

// podsOf converts a record to its API type.
func podsOf(r *workload.Record, q *model.Query) apiv1.WorkloadPods {
	pods := apiv1.WorkloadPods{Pods: r.Pods, Ended: r.Ended, Guessed: r.Guessed, Containers: []apiv1.WorkloadContainer{}}
	if r.Spec != nil {
		pods.Requests, pods.Limits = podlog.Amounts(r.Spec.Requests), podlog.Amounts(r.Spec.Limits)
	}
	for _, of := range r.Containers {
		spec := r.Spec.Container(of.Name) // zero for a container of an earlier revision, or an ephemeral one
		c := apiv1.WorkloadContainer{
			Name: of.Name, Role: spec.Role, Image: spec.Image, Requests: podlog.Amounts(spec.Requests), Limits: podlog.Amounts(spec.Limits),
			Covered: of.Use.Covered(q), Restarts: of.Restarts, OOMKills: of.OOMKills,
		}
		c.Mean.CPU, c.P95.CPU, c.Max.CPU = statistics(&of.Use.CPU, of.CPUSum)
		c.Mean.Memory, c.P95.Memory, c.Max.Memory = statistics(&of.Use.Memory, of.MemorySum)
		pods.Containers = append(pods.Containers, c)
	}
	slices.SortFunc(pods.Containers, func(a, b apiv1.WorkloadContainer) int { return cmp.Compare(a.Name, b.Name) })
	return pods
}

// statistics returns nil for an empty distribution.
func statistics(d *usage.Distribution, sum float64) (mean, p95, highest *uint64) {
	n := d.Len()
	if n == 0 {
		return nil, nil, nil
	}
	return new(uint64(math.Round(sum / float64(n)))), new(d.Quantile(quantile)), new(d.Highest)
}
