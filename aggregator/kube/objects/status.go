package objects

import (
	"errors"
	"fmt"
	"net/url"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/kube/watcher"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// refusalGrace is how long a kind that was listed counts as failing instead of left out while the API
// server refuses it. An API server that is starting briefly refuses all clients.
const refusalGrace = time.Minute

// A status reports the condition of one watch to the recorder. Only that watch's goroutine uses it.
type status struct {
	recorder *changelog.Recorder
	kind     state.Kind
	resource string // as in kubectl
	refusal  func(verb, resource string) string
	// first is closed once the kind has been listed.
	first   chan struct{}
	refused time.Time // the start of the current refusals, or zero
}

// newStatus announces a watch to the recorder, which then expects its list.
func newStatus(cfg Config, kind state.Kind, resource string) status {
	cfg.Recorder.SetStatus(kind, changelog.Status{})
	if cfg.Refusal == nil {
		cfg.Refusal = accountRefusal
	}
	return status{recorder: cfg.Recorder, kind: kind, resource: resource, refusal: cfg.Refusal, first: make(chan struct{})}
}

func accountRefusal(verb, resource string) string {
	return fmt.Sprintf("this aggregator may not %s %s: grant its service account list and watch, as the ClusterRole rollcall-states does", verb, resource)
}

func (s *status) listed() bool { return closed(s.first) }

func closed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// replace records a list.
func (s *status) replace(list []changelog.Change) {
	s.recorder.Replace(s.kind, list)
	s.refused = time.Time{}
	if !s.listed() {
		close(s.first)
	}
}

// report receives a failure of the watch, or nil if it works.
func (s *status) report(failed *watcher.Failure) {
	if failed == nil {
		s.recorder.SetStatus(s.kind, changelog.Status{})
		return
	}
	var refusal string
	switch {
	case apierrors.IsForbidden(failed.Err):
		refusal = s.refusal(failed.Verb, s.resource)
	case apierrors.IsNotFound(failed.Err):
		refusal = "the API server does not serve " + s.resource
	}
	if refusal == "" {
		s.refused = time.Time{}
	} else if s.refused.IsZero() {
		s.refused = time.Now()
	}
	if refusal != "" && (!s.listed() || time.Since(s.refused) >= refusalGrace) {
		s.recorder.SetStatus(s.kind, changelog.Status{Unwatched: refusal})
		return
	}
	s.recorder.SetStatus(s.kind, changelog.Status{Failing: fmt.Sprintf("%s %s: %v", failed.Verb, s.resource, withoutURL(failed.Err)), Since: failed.Since.Unix()})
}

// withoutURL returns the cause of a request's error. The URL of a watch is long, and tells users nothing.
func withoutURL(err error) error {
	if request, ok := errors.AsType[*url.Error](err); ok {
		return request.Err
	}
	return err
}
