package truth

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/prometheus/prometheus/model/value"
)

// A Key identifies one number of a result.
type Key struct {
	Series string
	Time   int64 // Unix milliseconds
}

// Values holds the numbers of a result in any protocol.
type Values map[Key]float64

// ended stands for a stale marker, which cannot be compared. No metric is negative.
const ended = -1

// add adds a number. A second one for the same key becomes NaN, which equals nothing.
func (v Values) add(series string, milliseconds int64, x float64) {
	k := Key{series, milliseconds}
	if _, twice := v[k]; twice {
		x = math.NaN()
	} else if value.IsStaleNaN(x) {
		x = ended
	}
	v[k] = x
}

// A Tolerance is how far a number may be from the truth: Absolute plus Relative times the truth.
type Tolerance struct{ Absolute, Relative float64 }

// exact allows for the order in which floating-point numbers are added.
var exact = Tolerance{1e-9, 1e-9}

// Compare returns an error that lists the first differences from the truth. With several truths,
// each number, or its absence, must agree with one of them.
func (v Values) Compare(t Tolerance, truths ...Values) error {
	keys := maps.Clone(v)
	for _, want := range truths {
		maps.Copy(keys, want)
	}
	var wrong []Key
	for k := range keys {
		got, has := v[k]
		if !slices.ContainsFunc(truths, func(truth Values) bool {
			want, ok := truth[k]
			return has == ok && math.Abs(got-want) <= t.Absolute+t.Relative*math.Abs(want)
		}) {
			wrong = append(wrong, k)
		}
	}
	if len(wrong) == 0 {
		return nil
	}
	slices.SortFunc(wrong, func(a, b Key) int { return cmp.Or(cmp.Compare(a.Time, b.Time), cmp.Compare(a.Series, b.Series)) })
	var lines strings.Builder
	for _, k := range wrong[:min(len(wrong), 3)] {
		fmt.Fprintf(&lines, "\n\t%s at %.3f is %s, want %s", k.Series, float64(k.Time)/1000, v.text(k), truths[0].text(k))
	}
	return fmt.Errorf("%d of %d numbers are wrong:%s", len(wrong), len(keys), &lines)
}

func (v Values) text(k Key) string {
	if x, ok := v[k]; ok {
		return fmt.Sprint(x)
	}
	return "absent"
}
