package index

import "slices"

// bytesPerPod sizes the filter of a [Past] for about 0.1 % false positives.
const bytesPerPod = 3

// A Past holds the pods of a node's older history, without their times. It may also match other pods. The
// zero Past is empty.
type Past struct {
	// Until is the slot from which the rest of the index has all pods of the node.
	Until int64
	// Unlisted is set if the node may have samples of any pod before Until.
	Unlisted bool

	pods filter
}

// NewPast returns a Past with room for a number of pods. Its size is capped at maxBytes, but is at least 1 KiB.
func NewPast(pods, maxBytes int) Past {
	return Past{pods: make(filter, max(minFilterBytes, min(bytesPerPod*pods, maxBytes)))}
}

// Add adds a pod to a result of [NewPast] that is not in use yet.
func (p *Past) Add(namespace, pod string) { p.pods.add(namespace, pod) }

// mayHave reports whether any of some pods or namespaces may have samples at or after from.
func (p *Past) mayHave(keys []key, from int64) bool {
	return p.Until > max(from, 0) && (p.Unlisted || slices.ContainsFunc(keys, p.pods.has))
}
