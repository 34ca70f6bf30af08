// Package stranger connects to the members of a fleet as a client that is no member:
// it knows everything about the protocols, and has neither certificate nor key.
package stranger
