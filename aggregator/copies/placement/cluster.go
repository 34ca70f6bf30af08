package placement

import "slices"

// spareHolders is the number of agents that are named in case the holders of the cluster log fail.
const spareHolders = 3

// ClusterHolders returns the agents that may store the cluster log, best first, and how many of them should.
// That is one more than for a node, which has its own agent. The caller must not modify the list.
func (k *Keeper) ClusterHolders() (agents []string, want int) {
	return k.Status().ClusterHolders, k.copies + 1
}

// AwaitRestore makes the keeper release no holder of the cluster log while restoring returns true. Call it
// before [Keeper.Run].
func (k *Keeper) AwaitRestore(restoring func() bool) { k.restoring = restoring }

// keepClusterHolders marks the holders of the cluster log as needed while this aggregator restores it.
func (r *round) keepClusterHolders() {
	for _, a := range r.agents {
		a.needed = a.needed || r.restoring && len(a.Cluster) > 0
	}
}

// rankClusterHolders returns the best agents for the cluster log. Those that have it keep it. An agent without a
// budget for copies is chosen only if there are too few others.
func (r *round) rankClusterHolders() (ranked []string) {
	left := pool(r.agents).where(func(a *agent) bool { return a.allowed && a.Cluster != nil })
	zones := map[string]bool{}
	rank := func(a *agent) [7]uint64 {
		return [...]uint64{bit(a.Stopping), bit(!a.stays), bit(a.Budget == 0), bit(len(a.Cluster) == 0), bit(zones[a.zone]), bit(!a.old), a.hash}
	}
	for len(left) > 0 && len(ranked) < r.copies+1+spareHolders {
		best := slices.MinFunc(left, func(a, b *agent) int {
			x, y := rank(a), rank(b)
			return slices.Compare(x[:], y[:])
		})
		ranked = append(ranked, best.Name)
		zones[best.zone] = true
		left = slices.DeleteFunc(left, func(a *agent) bool { return a == best })
	}
	return ranked
}
