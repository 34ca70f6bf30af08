package fleet

import (
	"context"
	"slices"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/routing"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// route returns the nodes of a checked operation. In a batch, it may wait for a survey.
func (f *Fleet) route(ctx context.Context, o *eval.Operation) (routing.Route, error) {
	size := len(f.Expected.Nodes())
	route, err := f.Router.Route(ctx, o, size)
	subject, helps := route.Subject(o)
	m := memberOf(ctx)
	if err != nil || !helps || m == nil {
		return route, err
	}
	survey := m.awaitSurvey(f, subject)
	if survey == nil {
		return route, nil
	}
	survey.Teach(route, o)
	return f.Router.Route(ctx, o, size)
}

// A sharedSurvey is a survey that the queries of a batch share. It is guarded by the mutex of the batch.
type sharedSurvey struct {
	result  *routing.Survey // nil if it has failed
	done    bool
	waiters []turn
}

// awaitSurvey locks the batch, and returns a survey or nil. That runs as a query of its own, so that the scope and the limits
// of no rule apply to it.
func (m *member) awaitSurvey(f *Fleet, subject routing.Subject) *routing.Survey {
	b := m.batch
	b.mu.Lock()
	s := b.surveys[subject]
	if s == nil {
		s = b.addSurvey(f, subject)
	}
	if s.done {
		b.mu.Unlock()
		return s.result
	}
	next := m.newTurn()
	s.waiters = append(s.waiters, next)
	m.endTurn()
	b.mu.Unlock()
	<-next.wake
	return s.result
}

// addSurvey makes a survey the next query to start.
func (b *batch) addSurvey(f *Fleet, subject routing.Subject) *sharedSurvey {
	s := new(sharedSurvey)
	run := func(ctx context.Context) {
		survey := routing.NewSurvey(subject)
		err := obs.Guard(nil, func() error { return f.runSurvey(ctx, survey) })
		b.mu.Lock()
		defer b.mu.Unlock()
		if err == nil {
			s.result = survey
		}
		s.done = true
		b.ready = append(b.ready, s.waiters...)
	}
	b.surveys[subject] = s
	b.unstarted = slices.Concat([]Member{{Run: run}}, b.unstarted)
	b.goroutines.Add(1)
	return s
}

// runSurvey adds the responses of all nodes to a survey.
func (f *Fleet) runSurvey(ctx context.Context, survey *routing.Survey) error {
	o, err := f.Scoped(query.Policy{Anonymous: true}).scopeSeries(ctx, survey.Operation(), 1)
	if err != nil {
		return err
	}
	o.route = routing.Route{}
	o.survey = survey
	o.merger = eval.NewMerger(o.whole, 0) // It stays empty.
	run := seriesRun{operations: []*seriesOperation{&o}}
	run.scrapes = f.readScrapes(run.operations)
	if err := run.encode(); err != nil {
		return err
	}
	if _, err := run.execute(ctx, f, roundTimeout); err != nil {
		return err
	}
	survey.AddUnknown(o.concerned)
	return ctx.Err()
}
