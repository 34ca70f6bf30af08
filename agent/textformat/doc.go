// Package textformat reads responses in Prometheus' text format and in OpenMetrics.
//
// A response is read in pieces, so the memory does not depend on its size. An endpoint mostly repeats the lines of its
// last response in the same order, with other numbers. [Lines] remembers them, each with what the caller has derived from its
// labels. Of a line that comes as expected, only the numbers are read. All others go to Prometheus' parser.
package textformat
