// Package releases tests today's programs together with the real programs of each release.
//
// It builds the releases from the repository's history, runs agents and aggregators as processes on
// loopback addresses, and lets package truth compare the results with what stand-in kubelets served.
// Fleets with agents of both versions also scrape pods whose values are known. Only these fleets have a stand-in
// for the API server, which lists little but Nodes and Pods. So the change logs, the cluster log and the ConfigMaps are left
// to the tests that read the recordings of package released. An updated agent keeps its data directory, so the
// handover between two agents of a node is not covered.
//
// The full tier runs the last release, and the release tier the older ones.
package releases
