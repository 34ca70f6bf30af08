package watcher

import (
	"context"
	"errors"
	"net/url"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
)

// firstRetry and maxRetry bound the wait after a request without a response. Up to as much again is added at random.
const firstRetry, maxRetry = 800 * time.Millisecond, 5 * time.Second

// request sends a request and records its result. It repeats the request until the API server responds or ctx ends.
//
// The reflector would repeat it too, but its backoff grows to a minute, and it waits twice after an outage: to find
// that its watch cannot resume, and to list. That backoff protects a server that responds, so it still applies then.
func request[T any](ctx context.Context, w *Watcher, verb string, send func() (T, error)) (T, error) {
	for retry := firstRetry; ; retry = min(2*retry, maxRetry) {
		result, err := send()
		if ctx.Err() != nil {
			return result, err
		}
		w.recordRequest(verb, err)
		if _, lacksResponse := errors.AsType[*url.Error](err); !lacksResponse {
			return result, err
		}
		select {
		case <-ctx.Done():
			return result, err
		case <-time.After(wait.Jitter(retry, 1)):
		}
	}
}
