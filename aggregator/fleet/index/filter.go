package index

import "github.com/rollcall-metrics/rollcall/pkg/bloom"

// minFilterBytes is the size of the smallest filter. With 1000 names, it has 2 % false positives.
const minFilterBytes = 1 << 10

// A filter is a Bloom filter of namespaces and pods. A nil filter is empty.
//
// A node with far more pods than its filter is sized for matches most names. It then receives queries about other
// nodes' pods, and is missing from their results while it is down.
type filter bloom.Filter

// A key is the hash of a name.
type key = bloom.Key

// keyOf returns the key of a pod, or of a namespace if pod is empty.
func keyOf(namespace, pod string) key { return bloom.KeyOf(namespace + "/" + pod) }

// add adds a pod and its namespace.
func (f filter) add(namespace, pod string) {
	bloom.Filter(f).Add(keyOf(namespace, ""))
	bloom.Filter(f).Add(keyOf(namespace, pod))
}

func (f filter) has(k key) bool { return bloom.Filter(f).Has(k) }
