// Package labelled defines series with any labels and float values, which agents collect beside the
// kubelet's summary.
//
// Each series comes from one [Source]. The catalogue lists the metrics of each source. Agents store
// only those, and aggregators use it to decide which selectors need a request to the nodes. The
// exception is [Scrape], whose series may have any other name.
//
// A series is stored with all the labels that it has in PromQL. Package block encodes series, and
// package eval has the operations that nodes run on them.
package labelled
