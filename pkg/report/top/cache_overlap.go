package top

import (
	"slices"
	"sync"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// An Overlap describes the samples that a [CacheRun] has counted of the nodes that run the operation themselves. It is
// safe for concurrent use.
type Overlap struct {
	request *Request
	// counted has the slots of each node and metric that are in the cached sums.
	counted map[string][2]period.Set

	mu sync.Mutex
	// confirmed has the nodes in counted whose records have all those slots.
	confirmed   map[string]bool
	needsProbes bool
}

// Subtract returns a node's record without the values that are in the cached sums.
func (o *Overlap) Subtract(node string, record []byte) ([]byte, error) {
	s, err := o.request.read(record)
	if err != nil {
		return nil, err
	}
	o.note(node, s)
	counted, overlaps := o.counted[node]
	if !overlaps {
		return record, nil
	}
	for m := range s.tracks {
		s.tracks[m].subtract(o.request.buckets(), counted[m])
	}
	return o.request.appendRecord(nil, s), nil
}

func (o *Overlap) note(node string, s *summary) {
	o.mu.Lock()
	defer o.mu.Unlock()
	counted, overlaps := o.counted[node]
	if overlaps && s.name == "" && s.hasAll(counted) {
		o.confirmed[node] = true
	}
	o.needsProbes = o.needsProbes || s.tracks[cpu].varies() || s.tracks[memory].varies()
}

// Overcounts reports whether the cached sums have samples that no record has. The ranking would then differ from the
// nodes' ranking, and the cache must be replaced.
func (o *Overlap) Overcounts() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.confirmed) < len(o.counted)
}

// NeedsProbes reports whether a node has several samples in a bucket. Probes would lack the cached sums.
func (o *Overlap) NeedsProbes() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.needsProbes
}

// hasAll reports whether each metric has samples in all of its slots.
func (s *summary) hasAll(slots [2]period.Set) bool {
	return s.tracks[cpu].sampled.Contains(slots[cpu]) && s.tracks[memory].sampled.Contains(slots[memory])
}

// varies reports whether the sum of a group changes within a bucket.
func (t *track) varies() bool {
	return t.bounds != nil && slices.ContainsFunc(t.bounds.above.values, func(v float64) bool { return v > 0 })
}

// subtract removes the values of some slots from the curve and the total. The slots consist of whole buckets.
func (t *track) subtract(buckets grid, slots period.Set) {
	last := buckets.n - 1
	if beyond := slots.Bounds().To - buckets.bucket(last).To; beyond > 0 { // The total has all of the last slot.
		t.total -= t.curve.at(last) * float64(beyond/buckets.width)
	}
	for _, p := range slots {
		for bucket := range buckets.overlaps(p) {
			if v := t.curve.at(bucket); v > 0 {
				t.total -= v
				t.curve.set(bucket, 0)
			}
		}
	}
	t.total = max(0, t.total)
}
