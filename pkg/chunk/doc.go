// Package chunk encodes the samples of one group (a node, or a pod with its
// containers) over one block of 15 minutes. A chunk is encoded by row on the
// wire and while it grows, and by column once its block is closed. A [Decoder]
// reads both formats.
//
// # Format 1: rows
//
// A chunk consists of a header (pod, block and resolution) and one tuple for
// each slot that has samples. A tuple holds one row for each entity in that
// slot. A row records which metrics changed, and by how much:
//
//	tuple = uvarint(slots since the previous tuple << 1 | set changed)
//	        [ uvarint(n) n × (uvarint(len) name, zigzag(start − block start))
//	          bitmap of the entities that have a row, one bit per entity so far ]
//	        row…
//	row   = uvarint(mask of changed metrics << 1 | presence changed)
//	        [ uvarint(0: the presence before this one | mask of present metrics + 1) ]
//	        delta…, one per changed metric
//
// A delta is a zigzag varint of the difference modulo 2^64, so every uint64
// round-trips, even after a counter reset or an underflow. An unchanged value
// takes no space, so values are transformed to change as little as possible.
// Memory and storage are encoded in pages, the working set as its difference
// from usage, and the time of measurement as its offset from the slot.
//
// A tuple refers only to earlier tuples, so a chunk can be truncated after any
// tuple. The open block is written to disk tuple by tuple, and is closed by
// concatenating the tuples.
//
// # Format 2: columns
//
// The header is followed by the entities, and then by any of their columns. A
// column has one metric, either of the containers or of the pod itself. A strip
// is its part for one entity, and is empty if that lacks the metric.
//
//	body      = string(entity…) (byte(ColumnID) string(column))…
//	entity    = string(name) zigzag(start − block start) string(bitmap of its slots)
//	column    = string(strip)…, one per entity of its kind
//	strip     = byte(shift << 2 | sparse << 1 | partial)
//	            [ bitmap of the rows that have a value, if partial ]
//	            uvarint(first value) [ deltas, unless all are 0 ]
//	deltas    = [ bitmap of those that are not 0, if sparse ] byte(width) bits exception…
//	exception = uvarint(index of a delta) uvarint(its bits beyond the width)
//	string    = uvarint(length) bytes
//
// An empty bitmap of slots stands for all. A delta is the difference from the
// previous value, shifted right and then zigzagged. bits has the lowest bits of
// each, least significant first. Usage is stored as its difference from the
// working set, and the time of measurement as its offset from the slot.
//
// A [Pack] stores the same column of several chunks together, so that a query
// reads only its metrics. The store must verify it with a checksum.
//
//	directory = uvarint(mask of its ColumnIDs) string(header string(entity…))…
//	columns   = string(column)…, one per chunk
package chunk
