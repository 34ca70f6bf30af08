package promql

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/batch"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

const (
	// maxConcurrentRules is how many rules of a selector are evaluated at a time.
	maxConcurrentRules = 4
	// manyRules is the number of rules from which a selector gets the timeout of a long query.
	manyRules = 16
	// Beside other series, the rules of an untrusted namespace may use 1/namespaceMemoryPart of a query's memory. They leave
	// 1/spareTimePart of its time.
	namespaceMemoryPart, spareTimePart = 4, 5
	// foreignTimeInBatch limits their time within a trusted alerting rule, for which all alerts wait.
	foreignTimeInBatch = 30 * time.Second
)

var errRuleTime = errors.New("the query's time ran out before the rule was evaluated")

// A recordedRead evaluates the users' rules that one selector matches. A rule that fails does not take the series of
// other namespaces with it.
type recordedRead struct {
	*querier
	matchers model.Matchers
	timing   func(*recording.Entry) timing
	// besideOthers is set if the selector also has series that no rule records.
	besideOthers bool
	// reader is set if the selector has trusted rules, and the caller may see only a part of their series.
	reader *confinedReader

	mu sync.Mutex
	// set accounts for the result, and gets the warnings.
	set *seriesset.Set
}

// run returns the matching series of some rules, which are sorted by namespace.
func (r *recordedRead) run(ctx context.Context, rules []*recording.Entry) (_ recordedSeries, err error) {
	if rules[0].Namespace == "" {
		r.reader, err = r.confinedReader(ctx, r.matchers)
		if err != nil {
			return nil, err
		}
	}
	units := r.unitsOf(ctx, rules)
	runs := slices.Concat(units...)
	if len(runs) == 0 && r.namesRuleOfCluster(rules[0]) {
		r.set.Annotations.Add(errOfCluster)
	}
	if len(runs) >= manyRules {
		if err := r.session.requestTime(); err != nil {
			return nil, err
		}
	}
	if err := r.runUnits(ctx, units); err != nil {
		return nil, err
	}
	all := recordedSeries{}
	var failed []*ruleRun
	for _, run := range runs {
		all.merge(run.series)
		if run.err != nil {
			failed = append(failed, run)
		}
	}
	nothingLeft := len(failed) == len(runs) && !r.besideOthers
	for _, run := range failed {
		if r.requires(run.rule, nothingLeft) {
			return nil, run.err
		}
	}
	for _, run := range failed {
		r.session.failures.add(run.rule.ID(), run.err)
	}
	return all, nil
}

// namesRuleOfCluster reports whether a confined reader selects by name a trusted rule whose series belong to no namespace.
func (r *recordedRead) namesRuleOfCluster(rule *recording.Entry) bool {
	isNamed := r.matchers.Required(model.NameLabel) != "" && !r.besideOthers
	return r.reader != nil && isNamed && !rule.MayHave(model.NamespaceLabel)
}

// requires reports whether the selector fails with a rule. nothingLeft is set if it has no other series or rules.
func (r *recordedRead) requires(rule *recording.Entry, nothingLeft bool) bool {
	isMeant := rule.Namespace == "" || rule.Namespace == r.matchers.Required(model.NamespaceLabel)
	switch {
	case r.resolver.Recordings.Owns(rule):
		return true
	case r.session.opts.inBatch && r.resolver.Recordings.IsForeign(rule):
		return false // The result names the namespace, whose alerts are held.
	case r.isStrict():
		return isMeant || nothingLeft // An autoscaler may take an empty result for 0.
	}
	return nothingLeft && (isMeant || recording.IsRuleName(rule.Name))
}

func (r *recordedRead) isStrict() bool { return r.session.opts.MinShare > 0 }

// A unit has the runs of an untrusted namespace, or that of one trusted rule. They are evaluated in turn, so one namespace
// cannot keep the others waiting.
type unit []*ruleRun

// unitsOf returns the runs of those rules that match. The result is incomplete if ctx has ended.
func (r *recordedRead) unitsOf(ctx context.Context, rules []*recording.Entry) (units []unit) {
	for len(rules) > 0 && ctx.Err() == nil {
		namespace := rules[0].Namespace
		n := 1
		for namespace != "" && n < len(rules) && rules[n].Namespace == namespace {
			n++
		}
		if runs := r.unitOf(rules[:n]); len(runs) > 0 {
			units = append(units, runs)
		}
		rules = rules[n:]
	}
	return units
}

// unitOf returns the runs of the rules in one unit that match.
func (r *recordedRead) unitOf(rules []*recording.Entry) (runs unit) {
	matchers := r.matchers
	var reader *confinedReader
	if r.reader != nil && rules[0].Namespace == "" {
		reader = r.reader
		visible, seesAny := reader.matchersFor(rules[0])
		if !seesAny {
			return nil
		}
		matchers = visible.With(matchers...)
	}
	admitted, err := r.resolver.Recordings.Admitted(rules, matchers)
	if err != nil {
		err = &InvalidError{err}
	}
	for _, rule := range admitted {
		run := &ruleRun{rule: rule, matchers: matchers, reader: reader, timing: r.timing(rule), err: err}
		run.asWritten = r.resolver.Recordings.ShowsAsWritten(rule)
		runs = append(runs, run)
	}
	return runs
}

// runUnits sets the outcome of each run. It fails if the whole query must.
func (r *recordedRead) runUnits(ctx context.Context, units []unit) error {
	workers := 1
	if len(units) > 1 && !r.session.inConcurrentRule {
		workers = maxConcurrentRules
		r.querier = r.using(r.resolver)
		r.session.inConcurrentRule = true
	}
	limits := r.limits(ctx, len(units) > 1 || r.besideOthers || r.session.opts.inBatch)
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	var started atomic.Int64
	work := func() error {
		for {
			i := int(started.Add(1)) - 1
			if i >= len(units) {
				return nil
			}
			if err := r.runUnit(ctx, units[i], limits); err != nil {
				return err
			}
		}
	}
	running := batch.NewGroup(ctx, workers)
	for range workers {
		running.Go(func() {
			if err := obs.Guard(r.log, work); err != nil {
				abort(err)
			}
		})
	}
	running.Wait()
	return context.Cause(ctx)
}

// unitLimits are those of the rules of one unit.
type unitLimits struct {
	bytes int64
	// deadline is zero if only that of the query applies.
	deadline time.Time
}

// limits returns those of a unit. shared is set if it must leave room for others.
func (r *recordedRead) limits(ctx context.Context, shared bool) unitLimits {
	_, perQuery := r.cfg.Memory.Limits()
	if !shared {
		return unitLimits{bytes: perQuery}
	}
	limits := unitLimits{bytes: perQuery / namespaceMemoryPart}
	if deadline, ok := ctx.Deadline(); ok && !r.isStrict() { // A slow cluster is no reason for a partial result.
		left := deadline.Sub(r.began) // A selector may have many names, whose rules share this time.
		left -= left / spareTimePart
		if r.session.opts.inBatch {
			left = min(left, foreignTimeInBatch)
		}
		limits.deadline = r.began.Add(left)
	}
	return limits
}

// runUnit is like runUnits for one unit, given the limits of an untrusted namespace.
func (r *recordedRead) runUnit(ctx context.Context, runs unit, limits unitLimits) error {
	if !r.resolver.Recordings.IsForeign(runs[0].rule) {
		limits = r.limits(ctx, false)
	}
	limited := ctx
	if !limits.deadline.IsZero() {
		var cancel context.CancelFunc
		limited, cancel = context.WithDeadlineCause(ctx, limits.deadline, errRuleTime)
		defer cancel()
	}
	for _, run := range runs {
		if run.err == nil {
			run.evaluate(limited, r.querier, limits.bytes)
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if endsQuery(run.err) {
			return run.err
		}
		limits.bytes -= run.bytes
		if err := r.keep(run); err != nil {
			return err
		}
	}
	return nil
}

// keep accounts for the result of a run.
func (r *recordedRead) keep(run *ruleRun) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.set.Annotations.Merge(run.warnings)
	return r.set.Reserve(run.bytes)
}

// endsQuery reports whether the error of a rule is due to the cluster or to the query, and not to the rule.
func endsQuery(err error) bool {
	known, ok := errors.AsType[*query.Error](err)
	return ok && known.Code != query.Invalid || errors.Is(err, errNeedsTime)
}
