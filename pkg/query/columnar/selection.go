package columnar

import (
	"github.com/rollcall-metrics/rollcall/pkg/chunk"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A selection holds a query's conditions on the rows of chunks.
type selection struct {
	model.Query

	// header is from the first chunk that has the container or, if none has it,
	// from the first chunk. sawChunk reports whether header is set. If
	// sawContainer is true, slot is a slot in which the container has a row.
	header       chunk.Header
	sawChunk     bool
	sawContainer bool
	slot         int64
}

func selectionOf(q model.Query) selection {
	if q.Metrics == 0 {
		q.Metrics = model.AllMetrics &^ model.Extended
	}
	q.Metrics &= model.AllMetrics
	return selection{Query: q}
}

// all reports whether the whole chunk is selected. It ignores model.Extended,
// because a chunk has those metrics only if the query names them.
func (s *selection) all(c *chunk.Chunk) bool {
	return s.Container == "" && s.Where == nil && !s.NoOwn && !s.Sum && s.Metrics|model.Extended == model.AllMetrics && s.Step == 0 &&
		c.Block >= s.From && c.Block+model.BlockSeconds-1 <= s.To
}

// observe records that a chunk exists.
func (s *selection) observe(c *chunk.Chunk) {
	if !s.sawChunk {
		s.header, s.sawChunk = c.Header, true
	}
}

// matches reports whether a row is selected, ignoring noOwn.
func (s *selection) matches(c *chunk.Chunk, row *chunk.Row) bool {
	if s.Container != "" {
		if row.Name != s.Container {
			return false
		}
		if !s.sawContainer {
			s.header, s.slot, s.sawContainer = c.Header, row.Slot, true
		}
	}
	if !s.Where.Match(model.ContainerLabel, row.Name) {
		return false
	}
	return row.Slot >= s.From && row.Slot <= s.To && row.Present()&uint32(s.Metrics) != 0
}

// placeholder returns a chunk without values that shows whether the container
// exists. It returns nil if the query names no container or there were no
// chunks.
func (s *selection) placeholder() []byte {
	if s.Container == "" || !s.sawChunk {
		return nil
	}
	b := chunk.NewBuilder(s.header)
	if s.sawContainer {
		// This cannot fail, because the slot lies in the chunk's block.
		_ = b.Append(s.slot, []model.Sample{{Name: s.Container}})
	}
	return b.AppendChunk(nil)
}
