// Package simulated tests a fleet in simulated time: metrics.k8s.io, /api/v1, Prometheus' routes,
// the plugin and the Kubernetes Dashboard's routes, with faults of kubelets, agents, aggregators
// and clients. The files history*_test.go check that history outlives its node, in fleets whose
// nodes come and go. The package has no code but tests.
//
// The samplers, rings, holders, peer APIs and aggregators are real and use mutual TLS. Kubelets,
// gossip and the network are fakes that a test controls. Each test runs in a testing/synctest
// bubble, so its result does not depend on the speed of the machine.
package simulated
