package trial

import (
	"net/http"
	"time"

	"k8s.io/client-go/util/flowcontrol"
)

const (
	// MaxKubelets limits the kubelets that are read, because all of their responses pass through the
	// API server.
	MaxKubelets = 500
	// maxClusterNodes limits the nodes of the cluster, selected or not. It is twice what Kubernetes supports.
	maxClusterNodes = 10_000
	// meanRate and peakRate limit the requests to kubelets, per second. The requests of a slot are due
	// together. At these rates they take a fifth of it, by which a sampler can start early.
	meanRate, peakRate = 10, 50
	// maxInFlight limits the open requests to kubelets, including slow ones.
	maxInFlight = 100
	// retention is that of an installation.
	retention = 24 * time.Hour
	// maxHistory limits the encoded samples, in bytes.
	maxHistory = 256 << 20
)

// interval returns the shortest sampling interval at which that many kubelets stay within meanRate.
func interval(kubelets int) time.Duration {
	seconds := 15
	for kubelets > meanRate*seconds && seconds < 60 {
		seconds *= 2
	}
	return time.Duration(seconds) * time.Second
}

// A throttled transport sends at most peakRate requests per second.
type throttled struct {
	next  http.RoundTripper
	limit flowcontrol.RateLimiter
}

func throttle(next http.RoundTripper) throttled {
	return throttled{next, flowcontrol.NewTokenBucketRateLimiter(peakRate, 1)}
}

// RoundTrip implements [http.RoundTripper].
func (t throttled) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := t.limit.Wait(r.Context()); err != nil {
		return nil, err
	}
	return t.next.RoundTrip(r)
}
