package mismatch

import (
	"context"
	"errors"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A countingLister has one series, calls_total{method="GET"}.
type countingLister struct{ calls int }

func (l *countingLister) LabelNames(_ context.Context, ms model.Matchers) ([]string, error) {
	l.calls++
	if !ms.Match("method", "GET") {
		return nil, nil
	}
	return []string{model.NameLabel, "method"}, nil
}

func (l *countingLister) LabelValues(context.Context, string, model.Matchers) ([]string, error) {
	l.calls++
	return []string{"GET"}, nil
}

func TestStepsFindWhatOneCheckDoes(t *testing.T) {
	ms := model.Matchers{model.Equal(model.NameLabel, "calls_total"), model.Equal("method", "get")}
	var whole, stepwise countingLister
	want, err := Check(t.Context(), &whole, ms)
	if err != nil || want.Hint == "" {
		t.Fatalf("got %+v and the error %v", want, err)
	}
	var progress Progress
	for steps := 1; steps <= whole.calls; steps++ {
		got, err := Check(t.Context(), progress.Step(&stepwise), ms)
		isLast := steps == whole.calls
		if stepwise.calls != steps || errors.Is(err, ErrUnfinished) == isLast || (got == want) != isLast {
			t.Fatalf("step %d: %d listings, %+v and the error %v", steps, stepwise.calls, got, err)
		}
	}
}
