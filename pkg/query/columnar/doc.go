// Package columnar assembles the samples of an entity into a [Series], and
// downsamples series into steps with [Bins]. Agents use [Pushdown] to send only
// the data that a query selects. Aggregators use the package to merge the
// responses of nodes.
//
// A step can be assembled from partial steps, each with a weight. A partial
// mean is a sum, and its weight is the number of values. The weight of a last
// value is its offset in the step. Merging the partial steps of several chunks
// therefore gives exactly the same result as downsampling all their slots.
package columnar
