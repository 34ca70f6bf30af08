package promql

import (
	"cmp"
	"context"

	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/limits"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// selectionBytes is the memory of a selection without its matchers, and matcherBytes that of
// its copy of each.
const selectionBytes, matcherBytes = 256, 64

// ParseSelectors parses series selectors. The limits on text apply to their sum.
func (s *Session) ParseSelectors(ctx context.Context, texts []string) ([]selector.Selector, error) {
	var size expression.Size
	for _, text := range texts {
		if err := size.AddSelector(); err != nil {
			return nil, Invalidf(`invalid parameter "match[]": %w`, err)
		}
		if err := s.admit(&size, "match[]", text); err != nil {
			return nil, err
		}
	}
	var all []selector.Selector
	for _, text := range texts {
		ms, err := s.evaluator.parser.ParseMetricSelector(text)
		if err != nil {
			return nil, Invalidf(`invalid parameter "match[]": %w`, err)
		}
		if err := size.AddMatching(s.evaluator.resolver.Recordings.MatchingWork(ms)); err != nil {
			return nil, Invalidf(`invalid parameter "match[]": %w`, err)
		}
		if err := s.checkUnloaded(ms); err != nil {
			return nil, err
		}
		m, err := s.resolve(ctx, ms)
		if err != nil {
			return nil, err
		}
		all = append(all, m)
	}
	return all, nil
}

// resolve returns the selector with the given matchers.
func (s *Session) resolve(ctx context.Context, ms model.Matchers) (selector.Selector, error) {
	m := s.evaluator.resolver.Resolve(ctx, ms)
	return m, cmp.Or(ctx.Err(), s.opts.Account.Reserve(int64(len(m.Samples)*(selectionBytes+len(ms)*matcherBytes))))
}

// maxFormatLength is lower than [expression.MaxLength], because formatting copies the text for each pair of levels.
const maxFormatLength = 64 << 10

// admit adds the text of a parameter to size, and reserves the memory for parsing it.
func (s *Session) admit(size *expression.Size, parameter, text string) error {
	before := size.Memory
	if err := size.AddText(text); err != nil {
		return Invalidf("invalid parameter %q: %w", parameter, err)
	}
	return s.opts.Account.Reserve(size.Memory - before)
}

// parse parses a query that is within the limits.
func (s *Session) parse(ctx context.Context, text string) (parser.Expr, error) {
	var written expression.Size
	if err := s.admit(&written, "query", text); err != nil {
		return nil, err
	}
	expr, err := s.evaluator.parser.ParseExpr(text)
	if err != nil {
		return nil, Invalidf(`invalid parameter "query": %w`, err)
	}
	expanded, err := limits.ExpandedSize(ctx, s.evaluator.resolver, expr)
	if err != nil {
		return nil, Invalidf(`invalid parameter "query": %w (recorded names count as their definitions)`, err)
	}
	if err := s.opts.Account.Reserve(max(0, expanded.Memory-written.Memory)); err != nil {
		return nil, err
	}
	return expr, ctx.Err()
}

// Parse returns the syntax tree of a query, for a client that displays it.
func (s *Session) Parse(ctx context.Context, text string) (parser.Expr, error) {
	if len(text) > maxFormatLength {
		return nil, Invalidf(`invalid parameter "query": longer than %d bytes`, maxFormatLength)
	}
	return s.parse(ctx, text)
}
