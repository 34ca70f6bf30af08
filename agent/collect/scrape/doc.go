// Package scrape has the sources that read Prometheus' text format: [Cadvisor] and [Kubelet].
//
// A response is read as a stream. Lines of metrics outside the catalogue are discarded by their name,
// before they are parsed. An incomplete or invalid response fails as a whole, because the series that
// it lacks would otherwise seem to have ended.
package scrape
