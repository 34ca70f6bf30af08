package problem

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/search"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// inodeHistory is how far back a free inode proves that a volume has a limit of inodes, in seconds. The
// alert VolumeAlmostOutOfInodes has the same window.
const inodeHistory = 24 * 3600

// volumeStartUp is how long a kubelet that has restarted may omit its volumes. It lists them once a minute, and then measures them.
const volumeStartUp = 2 * time.Minute

// maxNamedNodes limits the nodes that a query names. For more, it reads all.
const maxNamedNodes = 100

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

// The queries for volumes. The last one runs only while a volume is full.
const (
	spaceSearch = iota
	availableSearch
	inodesSearch
	measuredSearch
)

// volumeQueries returns the queries for volumes. window is as in [search.Query].
func volumeQueries(window time.Duration, last volumeReport) (all []search.Query) {
	texts := []string{spaceSearch: spaceQuery(), availableSearch: availableQuery(), inodesSearch: inodesQuery()}
	if len(last.found) > 0 {
		texts = append(texts, last.measuredQuery())
	}
	for _, text := range texts {
		all = append(all, search.Query{Text: text, Window: window})
	}
	return all
}

type volumeOnNode struct {
	claim problems.Name
	node  string
}

func volumeOf(l labels.Labels) volumeOnNode {
	return volumeOnNode{problems.Name{Namespace: l.Get(model.NamespaceLabel), Name: l.Get(claimLabel)}, l.Get(model.NodeLabel)}
}

// A volumeReport has the full volumes.
type volumeReport struct {
	found search.Findings[volumeOnNode, problems.Volume]
	gaps  search.Gaps
	nodes int
}

// measuredQuery returns the volumes that have a sample, on the nodes of the full volumes. A kubelet may omit a volume
// without any trace in the coverage, as it does after a restart.
func (last volumeReport) measuredQuery() string {
	var nodes []string
	for v := range last.found {
		nodes = append(nodes, v.node)
	}
	slices.Sort(nodes)
	nodes = slices.Compact(nodes)
	var ms model.Matchers
	if len(nodes) <= maxNamedNodes {
		ms = ms.With(model.AnyOf(model.NodeLabel, nodes...))
	}
	return fmt.Sprintf("max by (namespace, persistentvolumeclaim, node) (%s)", ms.Selector("kubelet_volume_stats_capacity_bytes"))
}

// next returns the report for the results of [volumeQueries].
func (last volumeReport) next(results []search.Result) volumeReport {
	values := make([]map[volumeOnNode]float64, measuredSearch+1)
	next := volumeReport{found: search.Findings[volumeOnNode, problems.Volume]{}}
	for i, result := range results {
		next.gaps = append(next.gaps, result.Gaps...)
		next.nodes = max(next.nodes, result.Nodes)
		values[i] = map[volumeOnNode]float64{}
		for _, sample := range result.Series {
			values[i][volumeOf(sample.Metric)] = sample.F
		}
	}
	used := func(query int, at volumeOnNode) float64 {
		if free, isScarce := values[query][at]; isScarce {
			return 1 - free
		}
		return 0
	}
	for _, sample := range slices.Concat(results[spaceSearch].Series, results[inodesSearch].Series) {
		at := volumeOf(sample.Metric)
		next.found.Add(at, problems.Volume{
			Claim: at.claim, Node: at.node, Space: used(spaceSearch, at), Inodes: used(inodesSearch, at),
			Available: uint64(math.Round(values[availableSearch][at])),
		})
	}
	next.found.Hold(last.found, func(at volumeOnNode) search.Outcome {
		if _, isMeasured := values[measuredSearch][at]; !isMeasured {
			return search.Unknown
		}
		return next.gaps.Outcome(at.node)
	})
	return next
}

// readVolumes reads the full volumes that the caller may see.
func (r *run) readVolumes(report volumeReport) {
	for at, found := range report.found {
		if r.concerns(at.claim.Namespace) {
			found.Value.Held = found.Held
			r.facts.Volumes = append(r.facts.Volumes, found.Value)
		}
	}
	r.skipGaps(problems.VolumeFull, "the volumes", report.gaps, report.nodes)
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
