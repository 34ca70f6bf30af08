package obs

import (
	"log/slog"
	"regexp"
	"strings"
	"sync"
	"time"
)

// A TransitionLog logs one line each time the outcome of a repeated operation
// changes:
//
//   - "failing" (warn) at the first failure;
//   - "failing differently" (warn) when the kind of failure changes;
//   - "recovered" (info), with the duration and the number of failed attempts.
//
// Create one with [NewTransitionLog]. It is safe for concurrent use.
type TransitionLog struct {
	log *slog.Logger

	mu       sync.Mutex
	kind     string // of the newest failure; "" while there is none
	err      error
	since    time.Time
	failures int
}

// NewTransitionLog returns a TransitionLog that writes to log. The subject
// names the operation ("kubelet", "ring") and is the attribute "what" of every
// line.
func NewTransitionLog(log *slog.Logger, subject string) *TransitionLog {
	return &TransitionLog{log: log.With("what", subject)}
}

// Set records the outcome of an attempt, nil for success. It reports whether
// the outcome changed and was logged. Failures are of the same kind if [Kind]
// returns the same string for their texts.
func (c *TransitionLog) Set(err error) bool { return c.SetKind("", err) }

// SetKind is like [TransitionLog.Set], but the caller classifies the failure.
// If kind is empty, it is derived from the error's text. If err is nil, kind is
// ignored.
func (c *TransitionLog) SetKind(kind string, err error) bool {
	if err == nil {
		kind = ""
	} else if kind == "" {
		kind = Kind(err.Error())
	}
	now := time.Now()

	// Logging under the lock keeps the lines in the order of the events.
	c.mu.Lock()
	defer c.mu.Unlock()
	was, first, start := c.kind, c.since.IsZero(), c.since
	failed := c.failures
	c.kind, c.err = kind, err
	if first || (was == "") != (kind == "") {
		c.since = now
	}
	if err == nil {
		c.failures = 0
	} else {
		c.failures++
	}

	switch {
	case was == kind:
		return false
	case kind == "":
		c.log.Info("recovered", "after", now.Sub(start).Round(time.Millisecond), "failures", failed)
	case was == "":
		c.log.Warn("failing", "err", err)
	default:
		c.log.Warn("failing differently", "err", err, "failures", c.failures)
	}
	return true
}

// Err returns the error of the latest attempt, or nil if there was no attempt.
func (c *TransitionLog) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

// Since returns the start of the current run of successes or failures, or the
// zero time before the first attempt. A change in the kind of failure does not
// start a new run.
func (c *TransitionLog) Since() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.since
}

// Failures returns the number of failed attempts since the last success.
func (c *TransitionLog) Failures() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failures
}

// Kind normalizes an error's text, so that failures of one kind compare equal.
// It masks numbers, and words that begin with a digit, such as addresses and
// durations. It keeps three-digit numbers, which are usually HTTP statuses.
//
// For example, "read 10.0.0.1:43123: timeout after 812ms" is of the same kind
// as a timeout on another port after 1.2s. "status 401" and "status 500"
// differ.
func Kind(text string) string {
	words := strings.Fields(text)
	for i, w := range words {
		switch bare := strings.Trim(w, ",;:.()[]\""); {
		case len(bare) == 3 && strings.Trim(bare, "0123456789") == "":
			// An HTTP status.
		case bare != "" && '0' <= bare[0] && bare[0] <= '9':
			words[i] = "#"
		default:
			words[i] = digits.ReplaceAllString(w, "#")
		}
	}
	return strings.Join(words, " ")
}

var digits = regexp.MustCompile(`[0-9]+`)
