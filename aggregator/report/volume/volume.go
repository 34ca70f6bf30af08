// Package volume serves /api/v1/volume: how full the persistent volume claims and the file systems of nodes are, and
// whether their usage grows steadily. Package pkg/report/growth judges the growth.
package volume

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/report/trend"
	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/growth"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
)

// leastOfCapacity is the smallest rise of a volume's usage that counts, as a share of its capacity.
const leastOfCapacity = 0.005

const claimLabel = "persistentvolumeclaim"

// A family has the metrics of one kind of volume.
type family struct {
	// owner and name are the labels that identify a volume.
	owner, name                             string
	always                                  model.Matchers
	capacity, available, inodes, freeInodes string
}

var (
	claims = &family{
		owner: model.NamespaceLabel, name: claimLabel,
		capacity: "kubelet_volume_stats_capacity_bytes", available: "kubelet_volume_stats_available_bytes",
		inodes: "kubelet_volume_stats_inodes", freeInodes: "kubelet_volume_stats_inodes_free",
	}
	// As in the built-in alerts, file systems exclude images and those in memory.
	fileSystems = &family{
		owner: model.NodeLabel, name: "mountpoint", always: model.Matchers{model.Not(model.Matching("fstype", "tmpfs|ramfs|overlay|squashfs|erofs|iso9660|udf"))},
		capacity: "node_filesystem_size_bytes", available: "node_filesystem_avail_bytes",
		inodes: "node_filesystem_files", freeInodes: "node_filesystem_files_free",
	}
)

// by aggregates the series of each volume. Several nodes may mount a claim.
func (f *family) by(operator, series string) string {
	return fmt.Sprintf("%s by (%s, %s) (%s)", operator, f.owner, f.name, series)
}

// A volume is a result with the labels of its series.
type volume struct {
	apiv1.Volume
	family *family
	labels labels.Labels
	inodes float64
}

// A Source implements [apiv1.VolumeSource]. It is safe for concurrent use.
type Source struct {
	// Policy decides whether a request is refused. Evaluator must apply the same policy.
	Policy    query.Policy
	Evaluator trend.Evaluator
}

// Volumes implements [apiv1.VolumeSource].
func (s *Source) Volumes(ctx context.Context, q apiv1.TrendRequest) (apiv1.VolumeList, coverage.Coverage, error) {
	grant, err := s.Policy.Scope(ctx).Samples(ctx, query.Subject{Pods: true, Namespace: q.Namespace})
	if err = cmp.Or(err, grant.Refusal); err != nil {
		return apiv1.VolumeList{}, coverage.Coverage{}, err
	}
	r := trend.NewReader(s.Evaluator, q.At, q.Timeout)
	all := selectVolumes(ctx, r, q)
	slices.SortFunc(all, fullestFirst)
	listed := all[:min(len(all), q.Limit)]
	moved := addGrowth(ctx, r, claims, listed, q.Node)
	addGrowth(ctx, r, claims, moved, "")
	addGrowth(ctx, r, fileSystems, listed, "")
	slices.SortFunc(listed, fullestFirst) // Some may have turned out to have no limit of inodes.
	list := apiv1.VolumeList{Volumes: []apiv1.Volume{}, Total: len(all)}
	for _, v := range listed {
		list.Volumes = append(list.Volumes, v.Volume)
	}
	covered, err := r.Finish()
	grant.Redact(&covered)
	return list, covered, err
}

func fullestFirst(a, b *volume) int {
	return cmp.Or(cmp.Compare(max(b.Used, b.InodesUsed), max(a.Used, a.InodesUsed)), labels.Compare(a.labels, b.labels))
}

// selectVolumes returns the volumes of a request, without their growth.
func selectVolumes(ctx context.Context, r *trend.Reader, q apiv1.TrendRequest) []*volume {
	var of model.Matchers
	if q.Namespace != "" {
		of = of.With(model.Equal(model.NamespaceLabel, q.Namespace))
	}
	if q.Node != "" {
		of = of.With(model.Equal(model.NodeLabel, q.Node))
	}
	if len(q.Pods) > 0 {
		return claimsOfPods(ctx, r, q, of)
	}
	all := readVolumes(ctx, r, claims, of)
	if q.Namespace == "" {
		all = append(all, readVolumes(ctx, r, fileSystems, of)...)
	}
	return all
}

func claimsOfPods(ctx context.Context, r *trend.Reader, q apiv1.TrendRequest, of model.Matchers) []*volume {
	mounts := trend.OfPods(q.Pods).Selector("kube_pod_spec_volumes_persistentvolumeclaims_info")
	mounted := map[labels.Labels]bool{}
	var namespaces, names []string
	for l := range r.Values(ctx, fmt.Sprintf("group by (namespace, pod, %s) (%s)", claimLabel, mounts)) {
		if slices.Contains(q.Pods, trend.PodOf(l)) {
			mounted[l.MatchLabels(true, model.NamespaceLabel, claimLabel)] = true
			namespaces, names = append(namespaces, l.Get(model.NamespaceLabel)), append(names, l.Get(claimLabel))
		}
	}
	if len(mounted) == 0 {
		return nil
	}
	all := readVolumes(ctx, r, claims, of.With(model.AnyOf(model.NamespaceLabel, namespaces...), model.AnyOf(claimLabel, names...)))
	return slices.DeleteFunc(all, func(v *volume) bool { return !mounted[v.labels] })
}

// readVolumes returns the current values of a family's volumes.
func readVolumes(ctx context.Context, r *trend.Reader, f *family, of model.Matchers) (all []*volume) {
	of = slices.Concat(of, f.always)
	texts := []string{
		f.by("max", of.Selector(f.capacity)), f.by("min", of.Selector(f.available)),
		f.by("max", of.Selector(f.inodes)), f.by("min", of.Selector(f.freeInodes)),
	}
	if f == claims { // A raw block volume has neither available nor used bytes.
		texts = append(texts, f.by("max", of.Selector("kubelet_volume_stats_used_bytes"))+" == 0")
	}
	values := r.ValuesOfEach(ctx, texts...)
	capacities, available, inodes, freeInodes, raw := values[0], values[1], values[2], values[3], values[4]
	for l, capacity := range capacities {
		free, known := available[l]
		if _, unused := raw[l]; !known || capacity == 0 || unused && free == 0 {
			continue
		}
		v := &volume{family: f, labels: l, Volume: apiv1.Volume{
			Namespace: l.Get(model.NamespaceLabel), Node: l.Get(model.NodeLabel), Name: l.Get(f.name),
			Capacity: uint64(capacity), Available: uint64(free), Used: usedShare(free, capacity),
		}}
		if free, known := freeInodes[l]; known && inodes[l] > 0 {
			v.inodes, v.InodesUsed = inodes[l], usedShare(free, inodes[l])
		}
		all = append(all, v)
	}
	return all
}

func usedShare(free, total float64) float64 { return max(0, 1-free/total) }

// minPointsOnNode is the number of points that shows that a volume has been on one node all day. The oldest may have expired.
const minPointsOnNode = growth.History/growth.Step - 2

// addGrowth sets the growth of those volumes that belong to a family. If node is set, it reads only that node, and returns the
// volumes that may have been on others instead.
func addGrowth(ctx context.Context, r *trend.Reader, f *family, all []*volume, node string) (moved []*volume) {
	all = slices.DeleteFunc(slices.Clone(all), func(v *volume) bool { return v.family != f })
	if len(all) == 0 {
		return nil
	}
	var owners, names []string
	for _, v := range all {
		owners, names = append(owners, v.labels.Get(f.owner)), append(names, v.Name)
	}
	of := f.always.With(model.AnyOf(f.owner, owners...), model.AnyOf(f.name, names...))
	if node != "" {
		of = of.With(model.Equal(model.NodeLabel, node))
	}
	used := func(total, free string) string {
		return f.by("max", "max_over_time("+trend.OverStep(of, total)+")") + " - " + f.by("max", "max_over_time("+trend.OverStep(of, free)+")")
	}
	points := r.PointsOfEach(ctx, r.At.Add(-growth.History*time.Second), used(f.capacity, f.available), used(f.inodes, f.freeInodes))
	space, inodes := points[0], points[1]
	var everFree map[labels.Labels]float64
	if slices.ContainsFunc(all, func(v *volume) bool { return v.InodesUsed == 1 }) {
		everFree = r.Values(ctx, f.by("max", "max_over_time("+of.Selector(f.freeInodes)+"[1d])"))
	}
	for _, v := range all {
		if node != "" && len(space[v.labels]) < minPointsOnNode {
			moved = append(moved, v)
			continue
		}
		v.Growth = growth.Find(space[v.labels], leastOfCapacity*float64(v.Capacity), float64(v.Capacity))
		// Some file systems without a limit report their files as the total, and 0 as free.
		if v.InodesUsed == 1 && everFree[v.labels] == 0 {
			v.InodesUsed = 0
		}
		if v.InodesUsed > 0 {
			v.InodeGrowth = growth.Find(inodes[v.labels], leastOfCapacity*v.inodes, v.inodes)
		}
	}
	return moved
}

// FullQuery returns a query for one series, which is 1 while a claim on a node lacks space or inodes, and else 0.
func FullQuery(namespace, claim, node string) string {
	of := model.Matchers{model.Equal(model.NamespaceLabel, namespace), model.Equal(claimLabel, claim), model.Equal(model.NodeLabel, node)}
	isFull := func(available, capacity string) string {
		return fmt.Sprintf("(1 - min(%s) / max(%s) >= bool %g)", of.Selector(available), of.Selector(capacity), problems.Full)
	}
	return fmt.Sprintf("%s > 0 or %s", isFull(claims.freeInodes, claims.inodes), isFull(claims.available, claims.capacity))
}
