package changelog

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// Budget is the default of [Config.Budget].
	Budget = 64 << 20
	// nodeBudget limits the history of one node, in bytes, so that a whole update fits into a request.
	nodeBudget = 6 << 20
	// maxDefaultBudget limits [MaxBudget], in bytes. More would take too long to restore.
	maxDefaultBudget = 512 << 20
	// The history may take 1/memoryPart of GOMEMLIMIT by default. Queries may take three eighths of that limit,
	// and the history is in memory twice while a file of the cluster log is decoded.
	memoryPart = 5
)

// MaxBudget returns the default of [Config.MaxBudget] for a GOMEMLIMIT.
func MaxBudget(memoryLimit int64) int { return int(min(memoryLimit/memoryPart, maxDefaultBudget)) }

// budgetFor returns the limit of the history in bytes, for a retention in seconds.
func (c *Config) budgetFor(retention int64) int {
	days := max(1, float64(retention)/DefaultRetention.Seconds())
	return int(min(days*float64(c.Budget), float64(c.MaxBudget)))
}

// evictedTime returns the time that the log of a kind has lost for lack of room, here or in earlier aggregators.
func (w *watch) evictedTime() period.Set {
	if !w.log.tight {
		return w.evictedEarlier
	}
	return w.watched.Union(w.log.restored).Within(period.Period{To: w.log.floor}).Union(w.evictedEarlier)
}

func (r *Recorder) whyEvicted(kind state.Kind) string {
	return fmt.Sprintf("the changes of kind %s exceeded their share of the %d MiB that an aggregator has for history; raise --state-budget", kind, r.budget>>20)
}

// Evicted reports whether the log of a node has lost history at or after from for lack of room.
func (r *Recorder) Evicted(node string, from int64) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	l := r.nodes[node]
	return l != nil && from < l.evictedUntil
}

// charge adds to the size of a log's history.
func (r *Recorder) charge(l *log, bytes int) {
	l.bytes += bytes
	if !l.ownBudget {
		r.bytes += bytes
	}
	if l.node != "" && l.bytes > nodeBudget {
		r.oversized = l
	}
}

// enforceBudget drops the oldest history of the largest logs while there is too much. Each kind has an
// equal claim, and so have all nodes together. What one does not use goes to the others. It frees a
// tenth more than necessary, so that it rarely has work.
func (r *Recorder) enforceBudget() {
	r.enforceAlertBudget()
	if l := r.oversized; l != nil {
		r.oversized = nil
		r.shrink(l, nodeBudget/10*9)
	}
	if r.bytes <= r.budget {
		return
	}
	var kinds, nodes []int
	ofNodes := r.bytes
	for _, w := range r.kinds {
		if !w.log.ownBudget {
			kinds = append(kinds, w.log.bytes)
			ofNodes -= w.log.bytes
		}
	}
	for _, l := range r.nodes {
		nodes = append(nodes, l.bytes)
	}
	share := fairShare(append(kinds, ofNodes), r.budget/10*9)
	for _, w := range r.kinds {
		if !w.log.ownBudget {
			r.shrink(w.log, share)
		}
	}
	share = fairShare(nodes, share)
	for _, l := range r.nodes {
		r.shrink(l, share)
	}
}

// fairShare returns the limit for each of the sizes at which their sum is at most total.
func fairShare(sizes []int, total int) int {
	slices.Sort(sizes)
	rest := total
	for i, size := range sizes {
		if share := rest / (len(sizes) - i); size > share {
			return share
		}
		rest -= size
	}
	return total
}

// shrink drops the oldest history of a log until it has at most limit bytes.
func (r *Recorder) shrink(l *log, limit int) {
	if l.bytes <= limit {
		return
	}
	type piece struct {
		ended int64
		size  int
	}
	var pieces []piece
	for _, e := range l.entries {
		for i := 1; i < len(e.Versions); i++ {
			pieces = append(pieces, piece{e.Versions[i].At, historySize(&state.History{Ref: e.Ref, Versions: e.Versions[i-1 : i+1]})})
		}
	}
	for i := range l.events {
		pieces = append(pieces, piece{l.events[i].Last, eventSize(&l.events[i].Event)})
	}
	slices.SortFunc(pieces, func(a, b piece) int { return cmp.Compare(a.ended, b.ended) })
	size, rest := l.bytes, l.bytes
	for _, p := range pieces {
		rest -= p.size
		if rest <= limit {
			r.evict(l, p.ended+1)
			break
		}
	}
	l.tight, l.evictedUntil = true, l.floor
	r.evicted += size - l.bytes
}
