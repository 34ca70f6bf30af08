package export

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

const (
	// maxWait is how long the export waits for a node that has just gone missing, or repeats a query that has just begun to
	// fail. That outlasts the restart of an agent, and Kubernetes' delay in reporting a node as down.
	maxWait = 3 * time.Minute
	// minAttempts is the number of attempts for minutes that are already older than maxWait.
	minAttempts = 3
)

// lacks describes what some results lack. The zero value is nothing.
type lacks struct {
	// nodes has the nodes that have not responded, and failures the errors of queries by their subjects. Both may pass.
	nodes    map[string]bool
	failures map[string]error
	// why describes the first lack of any kind. It is empty if the results are complete.
	why string
}

func (l *lacks) note(why string) {
	if l.why == "" {
		l.why = why
	}
}

func (l *lacks) addNode(name string) {
	if l.nodes == nil {
		l.nodes = map[string]bool{}
	}
	l.nodes[name] = true
}

func (l *lacks) addFailure(subject string, err error) {
	if l.failures == nil {
		l.failures = map[string]error{}
	}
	l.failures[subject] = err
}

// addResult adds what the result of a query lacks. A source that is off is no lack if the result is empty, because the
// store then gets no wrong value.
func (l *lacks) addResult(q query, r *promql.Result, isEmpty bool) {
	covered := r.Coverage
	covered.Uncollected = slices.DeleteFunc(slices.Clone(covered.Uncollected), func(a coverage.Absence) bool {
		return (isEmpty && a.Off && !a.MayBeUnread) || q.agentsSeries != ""
	})
	for _, m := range covered.Missing {
		l.addNode(m.Node)
	}
	if sentences := covered.Sentences(); !covered.WholeExceptSampleGaps() && len(sentences) > 0 {
		l.note(q.subject + ": " + sentences[0])
	}
	if len(r.FailedRules) > 0 {
		l.note(q.subject + ": a recording rule has failed")
	}
}

func (l *lacks) add(other lacks) {
	l.note(other.why)
	for name := range other.nodes {
		l.addNode(name)
	}
	for subject, err := range other.failures {
		l.addFailure(subject, err)
	}
}

// exceeds reports whether l has a node or a failed query that other lacks.
func (l *lacks) exceeds(other lacks) bool {
	for name := range l.nodes {
		if !other.nodes[name] {
			return true
		}
	}
	for subject := range l.failures {
		if other.failures[subject] == nil {
			return true
		}
	}
	return false
}

// firstFailure returns one of the failures, or nil.
func (l *lacks) firstFailure() error {
	for _, subject := range slices.Sorted(maps.Keys(l.failures)) {
		return fmt.Errorf("read %s: %w", subject, l.failures[subject])
	}
	return nil
}

// A patience decides whether to send incomplete results or to try again. The store keeps what it gets for good, but a dead
// node must not delay every minute.
type patience struct {
	// began is when this aggregator took the claim. After a restart of the cluster, agents may start later.
	began time.Time
	// known has what the previous batch lacked.
	known lacks
	// attempts counts the refusals for the current batch.
	attempts int
}

// accepts reports whether results up to the minute last may be sent.
func (p *patience) accepts(l lacks, last int64) bool {
	if !l.exceeds(p.known) {
		return true
	}
	p.attempts++
	hasWaited := time.Since(time.Unix(last, 0)) >= maxWait && time.Since(p.began) >= maxWait
	return hasWaited && p.attempts >= minAttempts
}

// finish records what a whole batch has lacked.
func (p *patience) finish(l lacks) {
	p.known = l
	p.attempts = 0
}
