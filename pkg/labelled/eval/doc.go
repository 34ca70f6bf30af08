// Package eval is the engine that runs on the nodes. It selects, lists and aggregates the series of their
// sources and of the kubelet's summary.
//
// An aggregator sends a [Request] to each agent. A [Node] runs it, and yields records and a [Report]. A
// [Merger] combines the records of all nodes for one [Operation]. The result equals that of Prometheus'
// engine over all points. Rates of the summary agree to nine significant digits. If several agents hold the
// history of a node, or its agent is too old, the aggregator runs the Node itself.
//
// The response is a stream of the frames of package wire. Each group frame holds a record, after the
// index of its operation as a uvarint. The last one holds the report, in JSON. record.go has the format
// of records.
package eval
