// Package node has the sources proc and host, which read the kernel's files. Their metrics have the
// names, labels and units of node_exporter.
//
// A source consists of parts, like node_exporter's collectors. A part that fails omits only its own
// metrics. Each part's success and duration are series of the source.
package node
