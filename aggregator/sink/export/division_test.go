package export

import (
	"fmt"
	"slices"
	"testing"
)

func TestSetsFitAtAnyDensity(t *testing.T) {
	for _, c := range []struct{ nodes, pods int }{{1, 7000}, {64, 110}, {5000, 30}, {5000, 0}} {
		var nodes, covered []string
		for i := range c.nodes {
			nodes = append(nodes, fmt.Sprint("node-", i))
		}
		for _, set := range setsOf(map[minutes][]string{{First: 60, Last: 60}: nodes}, func(string) int { return c.pods }) {
			covered = append(covered, set.nodes...)
			if size := len(set.nodes); size > 1 && size*max(c.pods, minPodsPerNode) > maxPodsPerSet {
				t.Errorf("%+v: a set has %d nodes", c, size)
			}
		}
		if !slices.Equal(covered, nodes) {
			t.Errorf("%+v: the sets have %d nodes", c, len(covered))
		}
	}
}
