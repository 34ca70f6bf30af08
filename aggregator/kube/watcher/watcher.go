package watcher

import (
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
)

// The verbs of requests to the API server.
const (
	verbList  = "list"
	verbWatch = "watch"
)

// verbStore stands for passing a list to the store. It fails only if the store panics.
const verbStore = "store"

// A Watcher lists and watches one resource, and records whether its requests succeed. It is
// safe for concurrent use.
type Watcher struct {
	resource  string
	impact    func() string
	log       *slog.Logger
	metrics   *Metrics
	forbidden atomic.Bool
	// unchecked is set while the permission for an optional source cannot be checked.
	unchecked atomic.Pointer[Failure]
	notify    func(*Failure)

	mu     sync.Mutex
	last   time.Time          // of the last response or event; zero: never
	failed map[string]Failure // by verb: one may work and the other not
}

// A Failure describes a verb whose requests are failing.
type Failure struct {
	Verb  string    // "list", "store" or "watch"
	Since time.Time // of the first failure since the last success
	Err   error     // of the latest failure
}

// New returns a Watcher, which sends no request until [Run]. resource is the plural
// name, as in RBAC rules. impact describes the effect of an outage of the API server, for
// the log.
func New(resource string, impact func() string, log *slog.Logger, metrics *Metrics) *Watcher {
	w := &Watcher{resource: resource, impact: impact, log: log, metrics: metrics, notify: func(*Failure) {}, failed: map[string]Failure{}}
	metrics.add(w)
	return w
}

// Notify makes w call f after each failed request, and with nil whenever a watch has begun.
// Each call adds a function, and must precede [Run].
func (w *Watcher) Notify(f func(*Failure)) {
	others := w.notify
	w.notify = func(failed *Failure) {
		others(failed)
		_ = obs.Guard(w.log, func() error {
			f(failed)
			return nil
		}, slog.String("resource", w.resource))
	}
}

// State returns the time of the API server's last response or event, zero if there was none,
// and the current failure, nil if there is none. A failing list takes precedence over a
// failing watch.
func (w *Watcher) State() (last time.Time, failed *Failure) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, verb := range []string{verbList, verbStore, verbWatch} {
		if f, ok := w.failed[verb]; ok {
			return w.last, &f
		}
	}
	return w.last, nil
}

// Hint returns advice for the operator, as a sentence with a leading space. It returns "" if
// there is none. grant completes the sentence "Grant this aggregator's service account list
// and watch on …".
func (f *Failure) Hint(grant string) string {
	switch {
	case apierrors.IsForbidden(f.Err):
		return " Grant this aggregator's service account list and watch on " + grant + "."
	case apierrors.IsUnauthorized(f.Err):
		return " Check that the API server accepts this aggregator's service account token."
	case errors.Is(f.Err, obs.ErrPanic):
		return " This is a bug. Please report it with the stack from the log."
	case errors.Is(f.Err, errListExpired):
		return " Check why the API server lists them so slowly."
	case apierrors.ReasonForError(f.Err) == "": // The error is not from the API server.
		return " Check that this aggregator can reach the API server."
	}
	return ""
}

// recordContact records that the API server has just sent a response or an event.
func (w *Watcher) recordContact() {
	w.metrics.contact.WithLabelValues(w.resource).SetToCurrentTime()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.last = time.Now()
}

// recordRequest counts a request, and records its result.
func (w *Watcher) recordRequest(verb string, err error) {
	if err != nil && !apierrors.IsResourceExpired(err) && !apierrors.IsGone(err) { // these two only require a new list
		w.metrics.requests.WithLabelValues(w.resource, verb, "failed").Inc()
		w.recordResult(verb, err)
		return
	}
	if verb == verbWatch && err == nil {
		w.notify(nil)
	}
	w.metrics.requests.WithLabelValues(w.resource, verb, "ok").Inc()
	w.recordContact()
	w.recordResult(verb, nil)
}

// recordResult starts, updates or ends the failure of a verb.
func (w *Watcher) recordResult(verb string, err error) {
	if err != nil {
		w.notify(w.fail(verb, err))
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if f, ok := w.failed[verb]; ok {
		delete(w.failed, verb)
		w.log.Info("API server requests succeed again", "resource", w.resource, "verb", verb, "after", time.Since(f.Since))
	}
}

func (w *Watcher) fail(verb string, err error) *Failure {
	impact := w.impact()
	w.mu.Lock()
	defer w.mu.Unlock()
	before, known := w.failed[verb]
	f := Failure{Verb: verb, Since: time.Now(), Err: err}
	if known {
		f.Since = before.Since
	}
	w.failed[verb] = f
	// Compare reasons, not texts: a network error has a different port each time.
	if !known || apierrors.ReasonForError(before.Err) != apierrors.ReasonForError(err) {
		w.log.Warn("API server request failed", "resource", w.resource, "verb", verb, "err", err, "meanwhile", impact)
	}
	return &f
}
