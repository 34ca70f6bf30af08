// Package hardware describes the current state of nodes, and derives the series about their
// hardware. The series have the names that the kubelet and node_exporter use.
package hardware
