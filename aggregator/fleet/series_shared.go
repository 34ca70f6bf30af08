package fleet

import (
	"context"
	"maps"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/missed"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// scopeWithShares is like [Scoped.scopeSeries], but adds an operation for each [query.Share] that gives the caller further series.
// The result is never empty.
//
// Such an operation has the share's namespace as its scope, and the share's matchers besides its own, so any agent can run it.
// Two shares may have the same series. That is then handled like a series that two nodes have; see [eval.Outcome.Moved].
func (s *Scoped) scopeWithShares(ctx context.Context, o eval.Operation, operations int) ([]*seriesOperation, error) {
	own, err := s.scopeSeries(ctx, o, operations)
	if err != nil {
		return nil, err
	}
	all := []*seriesOperation{&own}
	if !o.Scraped {
		return all, nil
	}
	var shares query.Shares
	for _, share := range s.policy.Shares.Matching(o.Matchers) {
		if !own.whole.Scope.Has(share.Namespace) {
			shares = append(shares, share)
		}
	}
	if len(shares) == 0 {
		return all, nil
	}
	grant, err := s.policy.Scope(ctx).Samples(ctx, query.Subject{Pods: true})
	if err != nil || grant.Empty() {
		return all, err
	}
	var readers query.Namespaces
	readers.Names, readers.All = grant.Namespaces()
	for _, share := range shares.ReadableBy(readers, o.Matchers) {
		shared, err := s.scopeToShare(ctx, o, share, grant, operations)
		if err != nil {
			return nil, err
		}
		all = append(all, shared)
	}
	if len(all) > 1 && own.grant.Empty() { // The selector names the share's namespace.
		return all[1:], nil
	}
	return all, nil
}

// scopeToShare limits an operation to a share. grant is the caller's grant for the pods of all namespaces.
func (s *Scoped) scopeToShare(ctx context.Context, o eval.Operation, share query.Share, grant query.Grant, operations int) (*seriesOperation, error) {
	o.Matchers = o.Matchers.With(share.Matchers...)
	o.Scope = eval.Scope{Namespaces: []string{share.Namespace}}
	if share.Namespace == "" {
		o.Scope = eval.Scope{Nodes: true}
	}
	subjects := o.Subjects()
	o.Sources = subjects.Sources
	op := &seriesOperation{ofShare: true}
	op.grant = grant
	op.selection = seriesSelection(&o, subjects, s.fleet.Resolution)
	query.CallerOf(ctx).NoteShare(share.Namespace)
	op.noteLeftOut(grant)
	if err := s.fleet.prepareSeries(ctx, op, o, operations); err != nil {
		return nil, err
	}
	if o.HasWholeLabels() {
		op.filter = op.filter.With(share.Matchers)
	}
	return op, nil
}

// hideTargets hides the names and removes the reasons of absent targets. A share gives no right to see its targets.
func hideTargets(c *coverage.Coverage) {
	for i, a := range c.Uncollected {
		if a.OfTarget() && a.Why != missed.WhyHidden {
			target := a.Target
			target.Hidden = true
			target.Namespace = "" // A team's alerts and recorded series have the team's namespace.
			target.OtherNamespaces = true
			c.Uncollected[i] = coverage.Absence{Source: a.Source, Node: a.Node, Target: target, Why: missed.WhyShared, Slight: a.Slight, From: a.From, To: a.To}
		}
	}
}

// outcomeOf returns the outcome of the operations of [Scoped.scopeWithShares], once they have run.
func outcomeOf(parts []*seriesOperation) eval.Outcome {
	united := parts[0].outcome
	if len(parts) == 1 {
		return united
	}
	var covered coverage.Union
	var all origins
	united.Disabled = map[string]map[labelled.Source]period.Set{}
	for _, part := range parts {
		covered.Add(&part.outcome.Coverage)
		all.merge(&part.origins)
		united.Holes = united.Holes.Union(part.outcome.Holes)
		maps.Copy(united.Disabled, part.outcome.Disabled) // The parts have the same source and period, but other nodes.
		united.Coarse = united.Coarse || part.outcome.Coarse
	}
	united.Coverage = covered.Coverage()
	united.Coverage.LeftOut = parts[len(parts)-1].leftOut
	united.SharedOrigins = nil
	all.report(&united)
	return united
}
