package fleet

import (
	"context"
	"sync/atomic"

	"github.com/rollcall-metrics/rollcall/aggregator/fleet/batch"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/routing"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// route returns the nodes of a checked operation. In a batch, it may wait for a survey.
func (f *Fleet) route(ctx context.Context, o *eval.Operation) (routing.Route, error) {
	size := len(f.Expected.Nodes())
	route, err := f.Router.Route(ctx, o, size)
	subject, helps := route.Subject(o)
	if err != nil || !helps || !maySurvey(ctx) {
		return route, err
	}
	survey := f.sharedSurvey(ctx, subject)
	if survey == nil {
		return route, nil
	}
	survey.Teach(route, o)
	return f.Router.Route(ctx, o, size)
}

// maySurvey reports whether ctx belongs to a batch that may read all namespaces. The survey of a caller might lack the
// namespaces of others.
func maySurvey(ctx context.Context) bool {
	return batch.InQuery(ctx) && query.CallerOf(batch.Unconfined(ctx)) == nil
}

// sharedSurvey returns the survey of a subject, which the queries of a batch share, or nil.
func (f *Fleet) sharedSurvey(ctx context.Context, subject routing.Subject) *routing.Survey {
	survey, _ := batch.Share(ctx, subject, func() (*routing.Survey, error) {
		if kept := f.Router.Survey(subject); kept != nil || !chargeSurvey(ctx) {
			return kept, nil
		}
		survey := routing.NewSurvey(subject)
		if err := f.runSurvey(batch.Unconfined(ctx), survey); err != nil {
			return nil, err
		}
		f.Router.KeepSurvey(subject, survey)
		return survey, nil
	})
	return survey // After an error, the operation goes to all nodes.
}

// maxTenantSurveys limits the surveys that a tenant starts in a batch, because they read all namespaces.
const maxTenantSurveys = 8

// A surveyCount counts the surveys that a tenant has started in a batch.
type surveyCount struct{ atomic.Int32 }

// chargeSurvey counts a survey, and reports whether the query of ctx may start it.
func chargeSurvey(ctx context.Context) bool {
	tenant := batch.Tenant(ctx)
	return tenant == "" || batch.Value[surveyCount](ctx, tenant).Add(1) <= maxTenantSurveys
}

// runSurvey adds the responses of all nodes to a survey. ctx belongs to a query in a batch.
func (f *Fleet) runSurvey(ctx context.Context, survey *routing.Survey) error {
	o, err := f.Scoped(query.Policy{Anonymous: true}).scopeSeries(ctx, survey.Operation(), 1)
	if err != nil {
		return err
	}
	o.route = routing.Route{}
	o.survey = survey
	run := seriesRun{fleet: f, operations: []*seriesOperation{&o}}
	run.checker = f.newChecker(ctx, run.operations)
	if err := run.encode(); err != nil {
		return err
	}
	if err := run.execute(ctx, roundTimeoutOf(ctx)); err != nil {
		return err
	}
	survey.AddUnknown(o.concerned)
	return ctx.Err()
}
