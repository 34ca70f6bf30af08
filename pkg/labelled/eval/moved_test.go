package eval

import (
	"fmt"
	"slices"
	"testing"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

func TestJoinPoints(t *testing.T) {
	// A negative time is that of a stale marker.
	part := func(times ...int64) (s labelled.Series) {
		for _, at := range times {
			at *= 1000
			p := aggregate.Point{T: at, V: 1}
			if at < 0 {
				p = aggregate.Stale(-at)
			}
			s.Points = append(s.Points, p)
		}
		return s
	}
	for name, c := range map[string]struct{ a, b, want labelled.Series }{
		"with a gap":            {part(1, -2), part(3), part(1, -2, 3)},
		"late marker":           {part(1, -4), part(3, 5), part(1, 3, 5)},
		"marker with the value": {part(1, -3), part(3), part(1, 3)},
		"same time":             {part(1, 2), part(2, -3), part(1, 2, -3)},
	} {
		t.Run(name, func(t *testing.T) {
			for _, parts := range [][]labelled.Series{{c.a, c.b}, {c.b, c.a}} {
				if got := joinPoints(parts); fmt.Sprint(got) != fmt.Sprint(c.want.Points) {
					t.Errorf("got %v, want %v", got, c.want.Points)
				}
			}
		})
	}
}

func TestOriginsAreLimited(t *testing.T) {
	var origins originSet
	for i := range 2 * MaxOrigins {
		origins.add(labels.FromStrings("pod", fmt.Sprint(i)))
	}
	if got := len(origins.sorted()); got != MaxOrigins {
		t.Errorf("got %d origins, want %d", got, MaxOrigins)
	}
}

func TestAgentThatIsCutOffDoesNotChangeASeries(t *testing.T) {
	current := []aggregate.Point{{T: 30_080, V: 1}, {T: 60_000, V: 1}, {T: 90_000, V: 1}}
	cutOff := []aggregate.Point{{T: 30_000}, {T: 60_070}, aggregate.Stale(90_000)}
	if got := joinPoints([]labelled.Series{{Points: cutOff}, {Points: current}}); !slices.Equal(got, current) {
		t.Errorf("got %v, want %v", got, current)
	}
}
