package virtual

import (
	"errors"
	"fmt"
)

// A layout assigns the places of nodes to Deployments, which it identifies by their indices.
type layout struct {
	pinned map[int][]int // by node: those that name it
	spread []int         // those that name no node, and take turns for the other places
	turns  int
}

func newLayout(deployments []Deployment) *layout {
	l := &layout{pinned: map[int][]int{}}
	for i, d := range deployments {
		if len(d.Nodes) == 0 {
			l.spread = append(l.spread, i)
		}
		for _, node := range d.Nodes {
			l.pinned[node] = append(l.pinned[node], i)
		}
	}
	return l
}

// validate returns an error unless the Deployments can fill nodes with a number of places.
func (l *layout) validate(places int) error {
	if len(l.pinned) > 0 && len(l.spread) == 0 {
		return errors.New("all deployments name their nodes, so none can take the remaining places")
	}
	for node, pinned := range l.pinned {
		if len(pinned) > places {
			return fmt.Errorf("%d deployments name %s, which has %d pods", len(pinned), nodeName(node), places)
		}
	}
	return nil
}

// next returns the Deployment and the replica at a place. It must be called once for each place, in order.
func (l *layout) next(node, place int) (deployment, replica int) {
	if pinned := l.pinned[node]; place < len(pinned) {
		return pinned[place], node
	}
	turn := l.turns
	l.turns++
	return l.spread[turn%len(l.spread)], turn / len(l.spread)
}
