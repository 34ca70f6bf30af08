package promql

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/budget"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/missed"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// whyOfOthers is the reason for an absent target that a trusted rule reads, and that its reader may not see.
const whyOfOthers = "a target of another namespace, which a trusted recording rule reads, was not scraped"

// The texts of the failures of a trusted rule, whose details may describe other namespaces.
var (
	errHiddenCause = errors.New("its evaluation fails; a user who may see all namespaces gets the cause by querying it")
	errHiddenRules = errors.New("a rule that it uses fails or is not loaded")
)

// errOfCluster is the warning for a reader who selects trusted rules by name, and may see none of their series.
var errOfCluster = errors.New("a trusted recording rule gives its series no label namespace, so only users who may see nodes get them")

// A confinedReader is a caller who may see only a part of the cluster, and who selects the series of trusted rules.
//
// A recorded series has one value, so these rules read the whole cluster all the same. The reader gets the resulting series that
// it may see, and pays for the rest; see [allowances]. No warning or error describes the rest.
type confinedReader struct {
	// pods is the grant for the namespace of the selector, or for all namespaces if it names none.
	pods query.Grant
	// seesNodes is set if the selector matches series without a namespace, and the reader may see them.
	seesNodes bool
	// account identifies the reader in the allowances.
	account allowanceKey
}

// confinedReader returns the reader of a selector, or nil if trusted rules have the rights of the caller.
func (q *querier) confinedReader(ctx context.Context, ms model.Matchers) (*confinedReader, error) {
	if query.CallerOf(ctx) == nil || !q.resolver.Recordings.IsInstalled() {
		return nil, nil
	}
	scope := q.fleet.Policy().Scope(ctx)
	if seesAll, err := scope.SeesEverything(ctx); err != nil || seesAll {
		return nil, err
	}
	pods, err := scope.Samples(ctx, query.Subject{Pods: true, Namespace: ms.Required(model.NamespaceLabel)})
	if err != nil {
		return nil, err
	}
	reader := &confinedReader{pods: pods}
	reader.account = allowanceKey{grant: pods.Key(), inBatch: q.session.opts.inBatch, isStrict: q.session.opts.Strict}
	if ms.Match(model.NamespaceLabel, "") {
		nodes, err := scope.Objects(ctx, query.Subject{})
		if err != nil {
			return nil, err
		}
		reader.seesNodes = !nodes.Empty()
	}
	return reader, nil
}

// sees reports whether the reader may see the series of a namespace, which may be empty.
func (c *confinedReader) sees(namespace string) bool {
	if namespace == "" {
		return c.seesNodes
	}
	return c.pods.Has(namespace)
}

// matchersFor returns the matchers of the series of a trusted rule that the reader may see. Any reader may see a constant without
// a namespace. The result is false if the reader may see no series.
func (c *confinedReader) matchersFor(rule *recording.Entry) (model.Matchers, bool) {
	withoutNamespace := c.seesNodes || rule.IsConstant()
	names, all := c.pods.Namespaces()
	switch {
	case !withoutNamespace && !rule.MayHave(model.NamespaceLabel):
		return nil, false
	case all && withoutNamespace:
		return nil, true
	case all:
		return model.Matchers{model.Present(model.NamespaceLabel)}, true
	case withoutNamespace:
		names = append(names, "")
	}
	return model.Matchers{model.AnyOf(model.NamespaceLabel, names...)}, len(names) > 0
}

// covers reports whether a selector reads only series that the reader may see.
func (c *confinedReader) covers(ms model.Matchers) bool {
	return slices.ContainsFunc(ms.Only(model.NamespaceLabel), func(m *labels.Matcher) bool {
		switch {
		case m.Type == labels.MatchEqual:
			return c.sees(m.Value)
		case m.Type == labels.MatchRegexp && len(m.SetMatches()) > 0:
			return !slices.ContainsFunc(m.SetMatches(), func(namespace string) bool { return !c.sees(namespace) })
		}
		return c.pods.SeesAll() && !m.Matches("")
	})
}

// uncovered returns the selectors of a rule's expression that may read more than the reader may see.
func (c *confinedReader) uncovered(rule *recording.Entry, expr parser.Expr) [][]*labels.Matcher {
	if rule.Namespace != "" && c.sees(rule.Namespace) {
		return nil
	}
	return slices.DeleteFunc(parser.ExtractSelectors(expr), func(ms []*labels.Matcher) bool { return c.covers(ms) })
}

// evaluateForReader is like [ruleRun.evaluateExpr], for a trusted rule and a confined reader.
func (r *ruleRun) evaluateForReader(ctx context.Context, q *querier, expr parser.Expr, maxBytes int64) {
	inner := q.using(q.resolver)
	inner.covered = q.session.newUnion()
	inner.session.covered = q.session.newUnion()
	inner.session.failures = newRuleFailures()
	if inner.session.payer == nil {
		inner.session.payer = r.reader
	}
	r.evaluateExpr(query.Unrestricted(ctx), inner, expr, maxBytes)
	if r.err != nil {
		r.err = fmt.Errorf("recording rule %s: %w", r.rule.Name, redactError(r.err))
		return
	}
	if len(inner.session.failures.failed()) > 0 {
		q.session.failures.add(r.rule.ID(), fmt.Errorf("recording rule %s: %w", r.rule.Name, errHiddenRules))
	}
	covered := inner.covered.coverage()
	r.reader.redact(covered)
	set := q.newSet()
	r.err = q.reportMissing(covered, set)
	r.warnings = set.Annotations
}

// redact removes the targets and nodes that the reader may not see from a coverage.
func (c *confinedReader) redact(covered *coverage.Coverage) {
	covered.Uncollected = slices.Clone(covered.Uncollected)
	for i, a := range covered.Uncollected {
		if !a.OfTarget() || c.sees(a.Target.Namespace) {
			continue
		}
		hidden := coverage.Absence{Source: a.Source, Node: a.Node, Target: coverage.AnyTarget(), Slight: a.Slight, From: a.From, To: a.To}
		hidden.Why = whyOfOthers
		if a.Target.OtherNamespaces {
			hidden.Why = missed.WhyHidden
		}
		covered.Uncollected[i] = hidden
	}
	covered.Uncollected = coverage.Merge(covered.Uncollected)
	c.pods.Redact(covered)
}

// redactError returns the error of a trusted rule without the names and labels that it may quote. The limits of the query
// keep their texts.
func redactError(err error) error {
	for _, limit := range []error{errNeedsTime, errRuleTime, errAllowance, errCycle, context.DeadlineExceeded, context.Canceled} {
		if errors.Is(err, limit) {
			return limit
		}
	}
	if limit, ok := errors.AsType[*TooManySamplesError](err); ok {
		return limit
	}
	if limit, ok := errors.AsType[*budget.TooLargeError](err); ok {
		return limit
	}
	known, ok := errors.AsType[*query.Error](err)
	switch {
	case !ok || known.Code == query.Invalid:
		return errHiddenCause
	case known.Code == query.Incomplete:
		return query.Errorf(query.Incomplete, "%v", errHiddenRules)
	}
	return shortenedError{known.Message, err}
}

// A shortenedError has the types of its cause, which decide whether a query is repeated, but only a part of its text.
type shortenedError struct {
	text  string
	cause error
}

func (e shortenedError) Error() string { return e.text }

func (e shortenedError) Unwrap() error { return e.cause }
