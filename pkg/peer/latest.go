package peer

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/sampler"
	"github.com/rollcall-metrics/rollcall/pkg/wire"
)

const (
	// maxListBytes limits the list of pods. Aggregators accept 1 MiB for the list and the newest scrape.
	maxListBytes = 768 << 10
	// maxWholeListBytes replaces it for [wire.SinceEver], for which aggregators accept 4 MiB by default. That
	// is about 60,000 pods.
	maxWholeListBytes = 3 << 20
	// podFrameBytes is the most that a frame adds to a pod's names.
	podFrameBytes = 10
	// listTimeout limits the search for all pods of a long history, from the start of the request.
	// The aggregator gives up after 1.5 s, and would then lack the newest values too.
	listTimeout = 1200 * time.Millisecond
	// listStep is the time whose pods are read at once for [wire.SinceEver], in seconds.
	listStep = 3600
)

var errLongList = errors.New("the node has samples of too many pods to list them")

// Restored is a ring that also serves a restored copy of its node. The newest values never come from
// a copy, so they are read from Sampled, which is the ring alone.
type Restored struct {
	Ring
	Sampled Ring
}

// latest writes the newest scrape, and the names of pods that have samples but are not in
// it.
func (p *server) latest(ctx context.Context, s *source, out *wire.Writer, q wire.Latest) (known bool, _ error) {
	began := time.Now()
	p.ring.Await(ctx, q.To)
	from := q.To - model.StaleSlots*int64(p.cfg.Resolution/time.Second)
	slot, groups, failed := Newest(ctx, p.ring, from, q.To)
	if slot == q.To && p.ring.Late(slot) { // other aggregators may already have the previous slot
		earlier, before, err := Newest(ctx, p.ring, from, q.To-1)
		if earlier != 0 || !q.Late {
			slot, groups, failed = earlier, before, err
		}
	}
	if slot < q.To {
		out.Silent(p.cfg.KubeletFailure.Until(q.To))
	}
	known, err := p.writeScrape(out, slot, groups, q.Base)
	if err != nil {
		return known, err
	}
	if failed != nil {
		return known, failed
	}
	// The list extends beyond To, because the next request may use the same Since. An
	// unreadable older block makes the list incomplete, but does not invalidate the scrape.
	var names []model.PodRef
	if q.Since == wire.SinceEver {
		s.queue = &p.long
		_, err = s.run(ctx, out, func(ctx context.Context) (_ bool, err error) {
			names, err = p.allPods(ctx, q.To, func() error { return s.progress(ctx, out) })
			return true, err
		})
	} else {
		names, err = p.recentPods(ctx, q, began)
	}
	out.Unlisted(err)
	for _, ref := range names {
		if len(Named(groups, ref.Namespace, ref.Name)) == 0 && out.Pod(ref.Namespace, ref.Name) != nil {
			return known, wire.ErrBroken
		}
	}
	return known, nil
}

// recentPods returns the sorted names of the pods since q.Since, or none if an aggregator would not accept that
// many. It treats a node without a list as one that may have any pod.
func (p *server) recentPods(ctx context.Context, q wire.Latest, began time.Time) ([]model.PodRef, error) {
	if q.To-q.Since > wire.MediumSeconds {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, began.Add(listTimeout))
		defer cancel()
	}
	pods, err := p.ring.Pods(ctx, model.Query{Pods: true, From: q.Since, To: 1 << 62})
	names, size := PodNames(pods), 0
	for _, name := range names {
		size += listedBytes(name)
	}
	if len(names) > wire.MaxListedPods || size > maxListBytes {
		return nil, errLongList
	}
	return names, err
}

// allPods is like recentPods for the whole history. It reads in steps, and stops as soon as the list is too long.
func (p *server) allPods(ctx context.Context, now int64, progress func() error) ([]model.PodRef, error) {
	names, size := map[model.PodRef]bool{}, 0
	q := model.Query{Pods: true, From: wire.SinceEver}
	for left := int64(p.cfg.Retention/time.Second) / listStep; left >= 0; left-- {
		q.To = max(q.From, (now/listStep-left)*listStep-1)
		if left == 0 {
			q.To = 1 << 62
		}
		pods, err := p.ring.Pods(ctx, q)
		if err == nil {
			err = progress()
		}
		if err != nil {
			return nil, err
		}
		for _, name := range PodNames(pods) {
			if !names[name] {
				names[name] = true
				size += listedBytes(name)
			}
		}
		if size > maxWholeListBytes {
			return nil, errLongList
		}
		q.From = q.To + 1
	}
	return slices.SortedFunc(maps.Keys(names), model.PodRef.Compare), nil
}

func listedBytes(p model.PodRef) int { return len(p.Namespace) + len(p.Name) + podFrameBytes }

// PodNames drops the UIDs from sorted pods, and returns each name once.
func PodNames(pods []model.PodRef) []model.PodRef {
	names := slices.Clone(pods)
	for i := range names {
		names[i].UID = ""
	}
	return slices.Compact(names)
}

// Build encodes one group as a chunk. It returns false for an invalid group, which the
// ring has also rejected.
func Build(b *chunk.Builder, slot int64, resolution time.Duration, g *model.PodSamples) bool {
	for _, name := range []string{g.Pod.Namespace, g.Pod.Name, g.Pod.UID} {
		if len(name) > model.MaxName {
			return false
		}
	}
	if slot%int64(resolution/time.Second) != 0 { // it was sampled at another resolution
		resolution = time.Second
	}
	b.Reset(chunk.Header{Pod: g.Pod, Block: model.BlockOf(slot), Resolution: resolution})
	return b.Append(slot, g.Samples) == nil
}

// Named returns the groups of a pod, one for each of its UIDs.
func Named(groups []model.PodSamples, namespace, pod string) []model.PodSamples {
	from, _ := slices.BinarySearchFunc(groups, model.PodRef{Namespace: namespace, Name: pod}, func(g model.PodSamples, ref model.PodRef) int {
		return model.PodRef{Namespace: g.Pod.Namespace, Name: g.Pod.Name}.Compare(ref)
	})
	to := from
	for to < len(groups) && groups[to].Pod.Namespace == namespace && groups[to].Pod.Name == pod {
		to++
	}
	return groups[from:to]
}

// Newest returns the newest scrape at or before to, sorted by PodRef. The ring holds the
// last two scrapes in memory. An older one is decoded from the chunks since from. If
// there is no scrape, slot is 0.
func Newest(ctx context.Context, ring Ring, from, to int64) (slot int64, groups []model.PodSamples, failed error) {
	if slot, scrape, ok := ring.Scrape(to); ok {
		return slot, sorted(scrape.Groups), nil
	}
	if r, ok := ring.(Restored); ok {
		ring = r.Sampled
	}
	return sampler.Recall(ctx, ring, from, to)
}

func compareGroups(a, b model.PodSamples) int { return a.Pod.Compare(b.Pod) }
