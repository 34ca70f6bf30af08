package fleet

import (
	"context"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/routing"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// route returns the nodes of a checked operation. In a batch, it may wait for a survey.
func (f *Fleet) route(ctx context.Context, o *eval.Operation) (routing.Route, error) {
	size := len(f.Expected.Nodes())
	route, err := f.Router.Route(ctx, o, size)
	subject, helps := route.Subject(o)
	m := memberOf(ctx)
	if err != nil || !helps || m == nil || query.CallerOf(m.unconfined()) != nil { // The survey of a caller might lack the namespaces of others.
		return route, err
	}
	survey := OncePerBatch(ctx, subject, func() *routing.Survey {
		if kept := f.Router.Survey(subject); kept != nil || !m.maySurvey() {
			return kept
		}
		survey := routing.NewSurvey(subject)
		if f.runSurvey(m.unconfined(), survey) != nil {
			return nil
		}
		f.Router.KeepSurvey(subject, survey)
		return survey
	})
	if survey == nil {
		return route, nil
	}
	survey.Teach(route, o)
	return f.Router.Route(ctx, o, size)
}

// maxTenantSurveys limits the surveys that a tenant starts in a batch, because they read all namespaces.
const maxTenantSurveys = 8

// maySurvey locks the batch, and counts a survey if the member may start one.
func (m *member) maySurvey() bool {
	m.batch.mu.Lock()
	defer m.batch.mu.Unlock()
	m.batch.surveys[m.tenant]++
	return m.tenant == "" || m.batch.surveys[m.tenant] <= maxTenantSurveys
}

// runSurvey adds the responses of all nodes to a survey. ctx is that of a member.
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
	if _, err := run.execute(ctx, f, memberOf(ctx).batch.roundTimeout); err != nil {
		return err
	}
	survey.AddUnknown(o.concerned)
	return ctx.Err()
}
