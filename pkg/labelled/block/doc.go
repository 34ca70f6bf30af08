// Package block encodes the labelled series that a node collected in up to 15 minutes.
//
// A [Builder] holds an open block in memory, and a [Block] reads an encoded one. A block depends on no
// other block.
//
// # Format 1
//
//	block   = byte(format) part(head) part(index) part(section)…
//	part(x) = uint32(length) uint32(CRC-32C) snappy(x)
//	head    = a JSON list of [Record], one for each source
//	index   = uvarint(count) string… entry…
//	entry   = symbol(metric) symbol(source) uvarint(length of the section's part)
//	section = series…
//	series  = uvarint(count) (symbol(name) symbol(value))… string(chunk)
//	symbol  = uvarint(position among the strings of the index)
//	string  = uvarint(length) bytes
//
// Numbers of fixed size are big-endian. The length and the checksum of a part are those of its compressed
// bytes. A section has series of one metric, so a query reads only the metrics that it matches. A metric may
// have several adjacent sections. Its series are sorted across them, so a query can begin in the middle.
// Labels are sorted by name. A chunk has Prometheus' XOR encoding.
//
// # Entries
//
// An open block is stored as a log. Each entry has what was added since the previous one.
//
//	log entry = byte(format) snappy(string(head) uvarint(count) new… string(size…) string(tail)…)
//	new       = string(source) uvarint(count) (string(name) string(value))…
//	size      = uvarint(unchanged series since the last size) uvarint(new points)
//
// The head has only the records that changed. Series are numbered in the order in which they are new. Each
// size has a tail, which replaces the last byte of the series' points, if it has any.
//
// # The end of a series
//
// A series has a stale marker at each reading of its source from which it is missing, unless it has
// already ended. That includes the block's first reading, if the series appears later. A series that is
// missing from the whole block has ended at [Record.EndOf]. The reader of several blocks adds that marker.
//
// Neither applies to the source scrape. Its series have only the markers that the agent has written. The index calls
// that source "scraped", so that agents of 52dc209 skip its sections.
package block
