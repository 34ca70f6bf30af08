// Package apiserver is a stand-in for the Kubernetes API server, for benchmarks. It serves
// what aggregators and metrics-server request: lists and watches of nodes, pods, Deployments, Services,
// custom resources and the agents' DaemonSet, empty lists of the other recorded kinds, the front proxy's
// configuration, and token and access reviews.
//
// Objects have realistic sizes and change at a realistic rate. All but ConfigMaps are read-only, selectors
// are ignored, and every request is allowed. Tests of behaviour use a real API server, in
// e2e/cluster.
package apiserver
