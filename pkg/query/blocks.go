package query

import (
	"cmp"
	"iter"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// ReadBlocks decodes the chunks of one node or of its pods, which must arrive in block order. It calls
// visit for the part of each series that lies in one block. It holds one block at a time,
// because two of its chunks can have the same slots of a pod. With NoOwn, it visits only containers.
//
// ReadBlocks reports whether there was any chunk, and returns the first error. After an error,
// it still visits all readable samples.
func ReadBlocks(q model.Query, chunks iter.Seq2[[]byte, error], columns []model.Metric, visit func(*Series)) (known bool, failed error) {
	if q.NoOwn {
		q.Where = q.Where.With(model.Present(model.ContainerLabel))
	}
	var (
		request = Request{Query: q}
		reader  Reader
		block   int64
		held    [][]byte
		buffer  []byte // has the chunks of held
	)
	flush := func() {
		result := Collect(&request, []Reply{{Chunks: held}}, coverage.Coverage{})
		reader.Reset(request, result, columns)
		for s := range reader.Series() {
			visit(s)
		}
		failed = cmp.Or(failed, result.firstError())
		held = held[:0]
		buffer = buffer[:0]
	}
	for b, err := range chunks {
		known = known || err == nil
		c, invalid := peek(b, q.Pods)
		if err = cmp.Or(err, invalid); err != nil {
			failed = cmp.Or(failed, err)
			continue
		}
		if c.Block != block {
			flush()
			block = c.Block
		}
		buffer = append(buffer, b...)
		held = append(held, buffer[len(buffer)-len(b):])
	}
	flush()
	return known, failed
}
