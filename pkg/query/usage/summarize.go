package usage

import (
	"iter"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// Read calls visit with the CPU and memory of each container in each block. It works like
// [query.ReadBlocks]. q must be a result of [Query].
func Read(q model.Query, chunks iter.Seq2[[]byte, error], visit func(*query.Series)) (known bool, failed error) {
	return query.ReadBlocks(q, chunks, columns, func(s *query.Series) {
		if s.Container != "" { // the pod's own series would count its containers twice
			visit(s)
		}
	})
}

// Node summarizes a node's stored chunks, which must match q, a result of
// [Query]. It calls yield for each container until yield returns false. The
// argument is an encoded [Use] for [Use.Read], and is valid only during the
// call.
//
// Node reports whether there was any chunk, and returns the first read error.
// After an error, the summaries still include all readable samples.
func Node(q model.Query, chunks iter.Seq2[[]byte, error], yield func([]byte) bool) (known bool, failed error) {
	uses := map[Container]*Use{}
	known, failed = Read(q, chunks, func(s *query.Series) {
		container := Container{s.Namespace, s.Pod, s.Container}
		u := uses[container]
		if u == nil {
			u = &Use{}
			uses[container] = u
		}
		for i := range s.Points() {
			p := &s.Points()[i]
			u.Add(&q, p.Slot, p.Has, s.Values(p))
		}
	})
	var b []byte
	for container, u := range uses {
		if b = u.Append(b[:0], container); !yield(b) {
			break
		}
	}
	return known, failed
}
