// Package state records how Kubernetes objects change over time.
//
// A [Log] holds the [History] of some objects, the Warning events about them, and the periods in
// which an aggregator watched them. Each node has a log of itself and its pods, which its agent
// stores. Aggregators hold one log per kind for the objects without a node.
//
// Logs are merged, never edited: [Merge] gives the same result if a change arrives twice, late, or
// from two aggregators. An aggregator sends an [Update] to bring an agent's log up to date.
//
// All times are in Unix seconds. Objects are immutable and share their parts. The JSON of these
// types is a stored format, so a field may be added but not renamed. No type has a field for
// annotations or environment variables.
package state
