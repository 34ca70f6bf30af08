// Package deps holds only tests. They enforce the direction of imports: agent and aggregator
// import pkg, e2e imports everything, and each layer of the aggregator imports only lower ones.
// No package therefore needs an internal folder. Other tests check the flags, paths and links
// that documents and manifests name, and the tests that the Makefile lists.
package deps
