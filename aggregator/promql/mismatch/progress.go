package mismatch

import (
	"context"
	"errors"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// ErrUnfinished means that a check needs a further step.
var ErrUnfinished = errors.New("the check of the selector needs a further listing")

// A Progress spreads the check of a selector over several steps, each with one listing. A step can then share the
// requests of other queries. A Progress is not safe for concurrent use.
type Progress struct {
	Matchers model.Matchers
	// Finding is the outcome, once a step has ended without an error.
	Finding Finding

	lists map[listing][]string
}

// A listing identifies a call of a [Lister]. label is empty for the names of labels.
type listing struct{ selector, label string }

// Step returns a lister for one run of [Check]. It repeats the lists of earlier steps, makes one new listing with l, and then
// fails with [ErrUnfinished].
func (p *Progress) Step(l Lister) Lister { return &step{progress: p, lister: l} }

type step struct {
	progress  *Progress
	lister    Lister
	hasListed bool
}

func (s *step) LabelNames(ctx context.Context, ms model.Matchers) ([]string, error) {
	return s.list(listing{ms.Selector(""), ""}, func() ([]string, error) { return s.lister.LabelNames(ctx, ms) })
}

func (s *step) LabelValues(ctx context.Context, name string, ms model.Matchers) ([]string, error) {
	return s.list(listing{ms.Selector(""), name}, func() ([]string, error) { return s.lister.LabelValues(ctx, name, ms) })
}

// list returns a copy of a list, because a check modifies some.
func (s *step) list(key listing, fetch func() ([]string, error)) ([]string, error) {
	if list, ok := s.progress.lists[key]; ok {
		return slices.Clone(list), nil
	}
	if s.hasListed {
		return nil, ErrUnfinished
	}
	s.hasListed = true
	list, err := fetch()
	if err != nil {
		return nil, err
	}
	if s.progress.lists == nil {
		s.progress.lists = map[listing][]string{}
	}
	s.progress.lists[key] = list
	return slices.Clone(list), nil
}
