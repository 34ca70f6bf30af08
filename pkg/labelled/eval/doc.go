// Package eval is the engine that runs on the nodes. It selects, lists and aggregates the series of their
// sources and of the kubelet's summary.
//
// An aggregator sends a [Request] to each agent. A [Node] runs it, and yields records and a [Report]. A
// [Merger] combines the records of all nodes for one [Operation]. The result equals that of Prometheus'
// engine over all points. Rates of the summary agree to nine significant digits. If several agents hold the
// history of a node, or its agent is too old, the aggregator runs the Node itself.
//
// # Missed scrapes
//
// A result of scraped series is incomplete only if it lacks a scrape that could have changed it. A node therefore
// reads the selected series around each gap in its scraping, and reports a [Miss] for each target whose lapse has an
// effect at some step. It also reads the markers of the scrapes that its agent has omitted or discarded. Time in which
// the node was down is no gap; see [Outage]. The aggregator adds the targets of which the node has no series.
//
// # Responses
//
// The response is a stream of the frames of package wire. Each group frame holds a record, after the
// index of its operation as a uvarint. The last one holds the report, in JSON. record.go has the format
// of records. Rules send [Standing] operations by their IDs, and get the report in a compact form.
package eval
