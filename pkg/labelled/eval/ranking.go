package eval

import (
	"maps"
	"math"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
)

// MaxTop limits [Operation.Top]. A ranking holds that many values per step.
const MaxTop = 100

// A ranking holds the best values of each step. It determines which groups topk or bottomk can choose.
// A nil ranking accepts all groups.
type ranking struct {
	size int
	sign float64     // of values, so that larger is better
	best [][]float64 // by step, ascending
}

// newRanking returns the ranking for an operation, or nil if that needs all groups.
func newRanking(o *Operation) *ranking {
	if o.Top == 0 {
		return nil
	}
	return rankingOf(o.Top, o.Steps())
}

func rankingOf(top, steps int) *ranking {
	size := max(top, -top)
	return &ranking{size: size, sign: float64(top / size), best: make([][]float64, steps)}
}

// DropOutranked deletes the groups that topk or bottomk cannot choose at any of their steps. top is like
// [Operation.Top], and not 0. reserve is called with the bytes that the ranking needs.
func DropOutranked(groups map[labels.Labels][]float64, top, steps int, reserve func(bytes int64) error) error {
	if len(groups) <= max(top, -top) {
		return nil
	}
	r := rankingOf(top, steps)
	if err := reserve(int64(r.bytes())); err != nil {
		return err
	}
	for _, values := range groups {
		r.add(&Group{Values: values})
	}
	maps.DeleteFunc(groups, func(_ labels.Labels, values []float64) bool { return !r.accepts(&Group{Values: values}) })
	return nil
}

// bytes returns the memory of the full ranking, whose slices grow by doubling.
func (r *ranking) bytes() int {
	if r == nil {
		return 0
	}
	const sliceBytes = 24
	return len(r.best) * (sliceBytes + 2*r.size*valueBytes)
}

// add adds a group that is complete.
func (r *ranking) add(g *Group) {
	if r == nil {
		return
	}
	for step, best := range r.best {
		score, ok := r.score(g, step)
		if !ok {
			continue
		}
		if len(best) == r.size {
			best = slices.Delete(best, 0, 1)
		}
		at, _ := slices.BinarySearch(best, score)
		r.best[step] = slices.Insert(best, at, score)
	}
}

// accepts reports whether a group is among the best at any step, or as good as one of them.
func (r *ranking) accepts(g *Group) bool {
	if r == nil {
		return true
	}
	for step := range r.best {
		if _, ok := r.score(g, step); ok {
			return true
		}
	}
	return false
}

// trim removes a group's values at the steps at which it is outranked. Ties stay. Over many steps, nearly
// every group ranks at least once, so omitting whole groups is not enough.
func (r *ranking) trim(g *Group) {
	if r == nil {
		return
	}
	for step := range r.best {
		if _, ok := r.score(g, step); ok {
			continue
		}
		g.Values[step] = Absent()
		if g.Counts != nil {
			g.Counts[step] = 0
		}
	}
}

// score returns a number that orders the values of a step, and whether it is good enough. PromQL chooses
// NaN last.
func (r *ranking) score(g *Group, step int) (float64, bool) {
	v := g.value(step)
	if IsAbsent(v) {
		return 0, false
	}
	score := r.sign * v
	if math.IsNaN(v) {
		score = math.Inf(-1)
	}
	best := r.best[step]
	return score, len(best) < r.size || score >= best[0]
}
