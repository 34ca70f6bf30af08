package delivery

import (
	"unique"

	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// maxKnownBytes limits the names in the catalogs that are remembered of one agent. That is about 150 jobs.
const maxKnownBytes = 16 << 10

// knownCatalogs has the catalogs of an agent's last reply, so that its next replies can omit them. The zero value has none.
type knownCatalogs struct {
	hash string
	// all is interned, because replicas have the same catalogs.
	all []unique.Handle[targets.Catalog]
}

// complete adds the catalogs to an abridged reply, and remembers the catalogs of any other.
func (k *knownCatalogs) complete(reply *targets.Reply) {
	if reply.Abridged {
		reply.Catalogs = make([]targets.Catalog, len(k.all))
		for i, c := range k.all {
			reply.Catalogs[i] = c.Value()
		}
		return
	}
	*k = knownCatalogs{}
	const handleBytes = 8
	size := 0
	for _, c := range reply.Catalogs {
		size += handleBytes + len(c.Namespace) + len(c.Job) + len(c.Workload) + len(c.Hash)
	}
	if size > maxKnownBytes {
		return
	}
	k.hash = reply.Hash()
	for _, c := range reply.Catalogs {
		k.all = append(k.all, unique.Make(c))
	}
}
