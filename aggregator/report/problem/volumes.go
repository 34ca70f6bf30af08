package problem

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// inodeHistory is how far back a free inode proves that a volume has a limit of inodes, in seconds. The
// alert VolumeAlmostOutOfInodes has the same window.
const inodeHistory = 24 * 3600

const claimLabel = "persistentvolumeclaim"

// ofVolumes selects a metric of each volume, as the built-in alerts do.
func ofVolumes(metric string) string {
	return fmt.Sprintf("max by (namespace, persistentvolumeclaim, node) (kubelet_volume_stats_%s)", metric)
}

// scarce returns an expression for the free shares of a resource that count as full.
func scarce(free, total string) string {
	return fmt.Sprintf("(%s / %s <= %g)", ofVolumes(free), ofVolumes(total), 1-problems.Full)
}

// spaceQuery returns the free share of each volume that lacks space. A raw block volume has neither available nor used bytes.
func spaceQuery() string {
	return scarce("available_bytes", "capacity_bytes") + " unless on (namespace, persistentvolumeclaim) kubelet_volume_stats_used_bytes == 0"
}

// availableQuery returns the available bytes of each volume that lacks space.
func availableQuery() string {
	return scarce("available_bytes", "capacity_bytes") + " * " + ofVolumes("capacity_bytes")
}

// inodesQuery returns the free share of each volume that lacks inodes. Some file systems without a limit report their
// files as the total, and 0 as free, so a volume must have had a free inode within inodeHistory.
func inodesQuery() string {
	return scarce("inodes_free", "inodes") + " < on (namespace, persistentvolumeclaim) group_left () " +
		fmt.Sprintf("max by (namespace, persistentvolumeclaim) (max_over_time(kubelet_volume_stats_inodes_free[%ds]))", inodeHistory)
}

// readVolumes takes the full volumes from a search.
func (r *run) readVolumes(found *searchResult) {
	results := []promql.BatchResult{found.results[spaceSearch], found.results[availableSearch], found.results[inodesSearch]}
	if slices.ContainsFunc(results, func(result promql.BatchResult) bool { return result.Err != nil }) {
		r.skip("the search for full volumes failed or timed out", problems.VolumeFull)
		return
	}
	type place struct {
		claim problems.Name
		node  string
	}
	volumes := map[place]*problems.Volume{}
	volumeOf := func(l labels.Labels) *problems.Volume {
		at := place{problems.Name{Namespace: l.Get(model.NamespaceLabel), Name: l.Get(claimLabel)}, l.Get(model.NodeLabel)}
		if volumes[at] == nil {
			volumes[at] = &problems.Volume{Claim: at.claim, Node: at.node}
		}
		return volumes[at]
	}
	for l, free := range r.selected(found.results[spaceSearch]) {
		volumeOf(l).Space = 1 - free
	}
	for l, bytes := range r.selected(found.results[availableSearch]) {
		volumeOf(l).Available = uint64(math.Round(bytes))
	}
	for l, free := range r.selected(found.results[inodesSearch]) {
		volumeOf(l).Inodes = 1 - free
	}
	for _, v := range volumes {
		if max(v.Space, v.Inodes) >= problems.Full {
			r.facts.Volumes = append(r.facts.Volumes, *v)
		}
	}
	lacking := slices.Concat(r.unreadVolumes(results), r.interruptedVolumes(found))
	if unread := r.countNeeded(lacking); unread > 0 {
		r.skip("the volumes of "+obs.Count(unread, "node")+" could not be read", problems.VolumeFull)
	}
}

// unreadVolumes returns the nodes of which some results lack the newest samples. The volumes of a silent node
// leave the result about six slots after its last sample.
func (r *run) unreadVolumes(results []promql.BatchResult) (nodes []string) {
	for _, result := range results {
		for _, m := range result.Result.Coverage.Missing {
			nodes = append(nodes, m.Node)
		}
		for _, m := range result.Result.Coverage.Behind {
			if m.Age > model.StaleSlots*r.Resolution {
				nodes = append(nodes, m.Node)
			}
		}
	}
	return nodes
}

// interruptedVolumes returns the nodes that respond, but have a gap or a loss at the time of a search. It ignores the
// query for inodes, whose coverage describes a whole day.
func (r *run) interruptedVolumes(found *searchResult) (nodes []string) {
	covered := &found.results[spaceSearch].Result.Coverage
	// The slot of the search counts, and so does the slot before it: a kubelet that has restarted omits the volumes at first.
	slot := int64(r.Resolution / time.Second)
	at := found.at.Unix()
	since := at - at%slot - slot
	for _, m := range covered.Gaps {
		if m.GapEnd > since {
			nodes = append(nodes, m.Node)
		}
	}
	for _, a := range covered.Lost {
		if a.To > since {
			nodes = append(nodes, a.Node)
		}
	}
	return nodes
}

// readClaims reads the current claims if a volume is full. Volumes are also checked if claims are not watched.
func (r *run) readClaims(ctx context.Context) error {
	if len(r.facts.Volumes) == 0 {
		return nil
	}
	r.facts.Claims = map[problems.Name]*state.Object{}
	filter := state.Filter{Period: r.since(0), Namespace: r.request.Namespace, Kinds: []state.Kind{state.KindClaim}}
	_, err := r.Fleet.Current(ctx, filter, func(log state.Log) {
		for i := range log.Histories {
			if h := &log.Histories[i]; h.Ended() == 0 {
				r.facts.Claims[problems.Name{Namespace: h.Namespace, Name: h.Name}] = h.Last()
			}
		}
	})
	return err
}
