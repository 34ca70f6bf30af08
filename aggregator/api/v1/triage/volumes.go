package triage

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/columnar"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/report/problems"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// volumeSlots is how far back a volume's newest sample may be. Agents read volumes every fourth slot,
	// so one reading may fail.
	volumeSlots = 10
	// maxVolumes limits the full volumes of a result.
	maxVolumes = 1000
	// inodeHistory is how far back a free inode proves that a volume has a limit of inodes, in seconds. The
	// alert VolumeAlmostOutOfInodes has the same window.
	inodeHistory = 24 * 3600
	// inodeStep is the step in which that history is read, in seconds.
	inodeStep = 3600
)

// The columns of a volume's sample. Each total follows its free part.
const (
	availableColumn = iota
	capacityColumn
	freeInodesColumn
	inodesColumn
	usedColumn
)

// volumeRequest returns a request for the samples of volumes in the last seconds.
func (r *run) volumeRequest(seconds int64) query.Request {
	return query.Request{Timeout: time.Until(r.deadline), Query: model.Query{
		Pods: true, Volumes: true, Namespace: r.request.Namespace, From: r.facts.Now - seconds, To: r.facts.Now,
	}}
}

func (r *run) fetchVolumes(ctx context.Context) (full []problems.Volume, note string, err error) {
	columns := []model.Metric{
		availableColumn: model.FSAvailable, capacityColumn: model.FSCapacity,
		freeInodesColumn: model.FSInodesFree, inodesColumn: model.FSInodes, usedColumn: model.FSUsed,
	}
	total := 0
	covered, err := r.read(ctx, r.volumeRequest(volumeSlots*int64(r.Resolution/time.Second)), columns, func(s *query.Series, p *columnar.Point) {
		v := volumeOf(s, p)
		if max(v.Space, v.Inodes) < problems.Full {
			return
		}
		total++
		if total <= maxVolumes {
			full = append(full, v)
		}
	})
	if err != nil {
		return nil, "", err
	}
	earlier, err := r.clearUnlimitedInodes(ctx, full)
	missing := cmp.Or(len(covered.Missing), len(earlier.Missing))
	switch {
	case total > len(full):
		note = fmt.Sprintf("only %d of %d full volumes were read", len(full), total)
	case !covered.AllResponded(), !earlier.AllResponded():
		note = "the volumes of " + obs.Count(missing, "node") + " could not be read"
	}
	return full, note, err
}

func volumeOf(s *query.Series, p *columnar.Point) problems.Volume {
	values := s.Values(p)
	has := func(column int) bool { return p.Has&(1<<column) != 0 }
	usedShare := func(free int) float64 {
		if !has(free) {
			return 0
		}
		all := values[free+1]
		return share(all-min(values[free], all), all)
	}
	v := problems.Volume{
		Claim: problems.Name{Namespace: s.Namespace, Name: s.Pod}, Node: s.Node,
		Space: usedShare(availableColumn), Inodes: usedShare(freeInodesColumn), Available: values[availableColumn],
	}
	if has(usedColumn) && values[usedColumn] == 0 { // A raw block volume has neither available nor used bytes.
		v.Space = 0
	}
	return v
}

// clearUnlimitedInodes sets the used share of inodes to 0 for the volumes that had no free inode within
// inodeHistory. Some file systems without a limit report their files as the total, and 0 as free.
func (r *run) clearUnlimitedInodes(ctx context.Context, volumes []problems.Volume) (coverage.Coverage, error) {
	var namespaces, names []string
	for _, v := range volumes {
		if v.Inodes == 1 {
			namespaces = append(namespaces, v.Claim.Namespace)
			names = append(names, v.Claim.Name)
		}
	}
	if len(names) == 0 {
		return coverage.Coverage{}, nil
	}
	slices.Sort(namespaces)
	q := r.volumeRequest(inodeHistory)
	q.Where = model.Select(model.OneOf(model.NamespaceLabel, slices.Compact(namespaces)), model.OneOf(model.PodLabel, names))
	q.Step, q.Agg = inodeStep, model.Max
	limited := map[problems.Name]bool{}
	covered, err := r.read(ctx, q, []model.Metric{model.FSInodesFree}, func(s *query.Series, _ *columnar.Point) {
		if slices.ContainsFunc(s.Points(), func(p columnar.Point) bool { return s.Values(&p)[0] > 0 }) {
			limited[problems.Name{Namespace: s.Namespace, Name: s.Pod}] = true
		}
	})
	for i := range volumes {
		if v := &volumes[i]; v.Inodes == 1 && !limited[v.Claim] {
			v.Inodes = 0
		}
	}
	return covered, err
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
