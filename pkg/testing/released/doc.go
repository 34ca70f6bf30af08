// Package released provides recordings of released versions for compatibility
// tests. With them, a package verifies that it can open a release's history,
// parse its responses, and send responses that the release can parse. [Interfaces]
// collects the interfaces that users depend on, such as flags and metrics.
//
// The README in this directory describes the recordings and how to make them.
// docs/design.md states the compatibility guarantees.
package released
