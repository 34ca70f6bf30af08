package missed

// addRefused adds only the refused targets to the coverage, for an agent of ddd9cfb. Such an agent reports no
// misses, so the coverage already has each gap in its scraping, whatever the targets.
func (n *nodeCheck) addRefused() {
	for _, m := range n.targetMisses() {
		n.add(n.absencesOf(m))
	}
}
