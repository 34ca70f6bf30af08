// Package eval has the operations on labelled series: select, list and aggregate.
//
// An aggregator sends a [Request] to each agent. A [Node] runs it, and yields records and a [Report]
// on the node's sources. A [Merger] combines the records of all nodes for one [Operation]. If several
// agents hold the history of a node, the aggregator runs the Node itself, on a [Memory].
//
// The response is a stream of the frames of package wire. Each group frame holds a record, after the
// index of its operation as a uvarint. The last one holds the report, in JSON. record.go has the format
// of records.
package eval
