// Package usage summarizes the CPU and memory usage of containers over a time
// range. Each node computes histograms from its own samples, and returns one
// [Use] per container instead of thousands of samples. Unlike quantiles,
// histograms can be merged, so an aggregator can compute quantiles over many
// containers.
package usage
