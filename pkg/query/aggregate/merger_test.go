package aggregate

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// Two agents serve adjacent periods. Each step comes from exactly one of them.
func TestMergerJoinsPeriods(t *testing.T) {
	q := Request{Start: 10_500, End: 55_000, Step: 10 * time.Second, Operator: Avg}
	m := NewMerger(&q, false, 100)
	for i, period := range [][2]int64{{0, 30}, {31, 40}} {
		part, ok := q.Within(period[0], period[1])
		g := newGroup(Avg, part.Steps())
		g.add(Avg, slices.Repeat([]float64{float64(i + 1)}, part.Steps()))
		if err := m.AddPart("a", &part, g.append((Key{}).append(nil, Labels{}), true)); !ok || err != nil {
			t.Fatal(ok, err)
		}
	}
	if got, want := fmt.Sprint(m.Groups()[Key{}]), "[1 1 1 2 NaN]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	for _, q := range []Request{q, {Start: 10_500, End: 10_500}} {
		if part, ok := q.Within(11, 19); ok {
			t.Errorf("got %+v, want no steps", part)
		}
	}
}
