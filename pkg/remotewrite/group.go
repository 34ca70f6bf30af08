package remotewrite

import "cmp"

// A Group identifies some series of a [Feed] that share a request. Each feed sets only the fields that it needs.
// Agents store a group as JSON in [Mark.After], so the fields' names and a feed's values are a released format.
type Group struct {
	// Namespace and Name identify a group that has a name, such as a pod or a metric.
	Namespace, Name string
	// UID is always empty. It is a field of the released format.
	UID string
	// Part and Shard identify a group that has a number.
	Part, Shard int `json:",omitzero"`
}

// Compare returns the order in which groups are sent.
func (g Group) Compare(other Group) int {
	return cmp.Or(
		cmp.Compare(g.Namespace, other.Namespace),
		cmp.Compare(g.Name, other.Name),
		cmp.Compare(g.Part, other.Part),
		cmp.Compare(g.Shard, other.Shard),
	)
}
