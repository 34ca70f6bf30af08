// Package direct reads the kubelets of nodes that have no agent. For each such node it runs the
// agent's sampler over a short history in memory, and serves the peer API in process. Queries
// therefore treat these nodes like any other.
package direct
