package assignment

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"
)

func day(n int) time.Time { return time.Date(2026, 1, n, 0, 0, 0, 0, time.UTC) }

// someNodes returns nodes in two zones, one of which was created each day.
func someNodes(count int) (all []Node) {
	for i := range count {
		all = append(all, Node{Name: fmt.Sprint("node-", i), Zone: fmt.Sprint("zone-", i%2), Created: day(i), Scrapes: true})
	}
	return all
}

func assign(nodes []Node, hosts int, like Host) map[string]string {
	var all []Host
	for i := range hosts {
		like.Key = fmt.Sprint("host-", i)
		like.Interval = 15 * time.Second
		all = append(all, like)
	}
	f := NewFleet(slices.Clone(nodes))
	return f.Assign(all, day(1000))
}

func loads(assigned map[string]string) map[string]int {
	counts := map[string]int{}
	for _, node := range assigned {
		counts[node]++
	}
	return counts
}

func TestOnlyTheHostsOfAFailedNodeMove(t *testing.T) {
	before := assign(someNodes(10), 60, Host{Created: day(10)})
	for name, c := range map[string]struct {
		change func(*Node)
		moves  bool
	}{
		"nothing":    {func(*Node) {}, false},
		"dead":       {func(n *Node) { n.Scrapes = false }, true},
		"cordoned":   {func(n *Node) { n.Leaving = true }, true},
		"restarting": {func(n *Node) { *n = Node{Name: n.Name, Stopped: day(1000).Add(-12 * time.Second)} }, false},
		"stopped":    {func(n *Node) { *n = Node{Name: n.Name, Stopped: day(1000).Add(-13 * time.Second)} }, true},
	} {
		t.Run(name, func(t *testing.T) {
			nodes := someNodes(30) // Others have joined.
			c.change(&nodes[3])
			slices.Reverse(nodes)
			after := assign(nodes, 60, Host{Created: day(10)})
			for host, node := range before {
				if moved := after[host] != node; after[host] == "" || moved != (c.moves && node == "node-3") {
					t.Errorf("%s was on %s, and is on %q", host, node, after[host])
				}
			}
		})
	}
}

func TestHostsAreSpread(t *testing.T) {
	got := loads(assign(someNodes(500), 1000, Host{}))
	if most := slices.Max(slices.Collect(maps.Values(got))); most > 3*hostsPerNode {
		t.Errorf("a node has %d hosts", most)
	}
	if got := loads(assign(someNodes(5), 5, Host{Large: true})); len(got) != 5 {
		t.Errorf("large hosts share a node: %v", got)
	}
}

func TestZoneIsPreferredWhileItHasEnoughNodes(t *testing.T) {
	if got := loads(assign(someNodes(4), 16, Host{Zone: "zone-1"})); got["node-1"]+got["node-3"] != 16 {
		t.Errorf("few hosts: got %v", got)
	}
	if got := loads(assign(someNodes(4), 100, Host{Zone: "zone-1"})); len(got) != 4 {
		t.Errorf("many hosts: got %v", got)
	}
}

func TestLeavingNodeIsTheLastResort(t *testing.T) {
	nodes := []Node{{Name: "dead"}, {Name: "windows", Agentless: true}, {Name: "cordoned", Leaving: true, Scrapes: true}}
	if got := loads(assign(nodes, 3, Host{Large: true})); got["cordoned"] != 3 {
		t.Errorf("got %v", got)
	}
	if got := assign(nodes[:2], 3, Host{}); len(got) != 0 {
		t.Errorf("without agents: got %v", got)
	}
}
