// Package peer serves the peer API, through which aggregators read the history of one node. An agent
// serves it over TLS. An aggregator serves it in process for the kubelets that it reads itself.
package peer
