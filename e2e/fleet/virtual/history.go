package virtual

// A history is all data of one node. The node's agent and its holders share it.
type history struct {
	ring    *ring
	series  *seriesReader
	changes changeLog
}

// histories has the history of each node, by name. The map does not change.
type histories map[string]*history

func newHistories(c *cast) histories {
	all := make(histories, c.cfg.Nodes)
	for node := range c.cfg.Nodes {
		r := newRing(c, node)
		all[nodeName(node)] = &history{ring: r, series: &seriesReader{ring: r}}
	}
	return all
}
