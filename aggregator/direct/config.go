package direct

import (
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/sampler"
)

// Defaults of a [Config].
const (
	DefaultRetention   = 15 * time.Minute
	DefaultMaxNodes    = 500
	DefaultMaxBytes    = 64 << 20
	DefaultConcurrency = 32
)

// A Kubelet fetches the summaries of one node. Reuse is called as soon as a response is decoded, so
// the kubelets of all nodes can share their buffers.
type Kubelet interface {
	sampler.Kubelet
	// Close releases the connections.
	Close()
}

// A Config selects the kubelets to read. A zero limit means its default.
type Config struct {
	// Nodes returns the sorted names of the nodes. Its result is not modified. See also [Env.NodesChanged].
	Nodes func() []string
	// Kubelet returns the client of a node, and must not block. If it fails, the node is missing with
	// that error, and it is called again in the next slot.
	Kubelet func(node string) (Kubelet, error)
	// Retention is how long samples are kept.
	Retention time.Duration
	// MaxNodes limits the number of nodes. Further ones are reported as unsupported.
	MaxNodes int
	// MaxBytes limits the encoded samples of all nodes. Beyond it, the oldest are dropped early.
	MaxBytes int
	// Concurrency limits the requests in flight. A request that takes longer than 250 ms counts against
	// MaxSlow instead, if there is room, so that it does not delay the others. The default of MaxSlow is
	// DefaultMaxNodes.
	Concurrency, MaxSlow int
}
