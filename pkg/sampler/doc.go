// Package sampler reads the kubelet once per slot and appends the samples to the ring.
//
// Each node is sampled at a fixed offset within the slot; see [Phase]. Every fourth slot requests
// the full form of the summary. The other slots request the light form, which is also the fallback
// if the full form fails. Failures are counted, shown at /debug/summary and logged once per change.
// The next slot tries again.
package sampler
