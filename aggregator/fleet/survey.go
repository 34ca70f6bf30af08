package fleet

import (
	"context"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/routing"
	"github.com/rollcall-metrics/rollcall/pkg/process/obs"
	"github.com/rollcall-metrics/rollcall/pkg/process/sleep"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

const (
	// surveyTimeout limits one survey. It waits behind the long queries of clients.
	surveyTimeout = 2 * time.Minute
	// surveyPoll is the interval at which a new aggregator checks whether it can survey, and laterSurveyPoll applies after that time.
	surveyPoll, laterSurveyPoll = time.Second, time.Minute
	// maxSurveyPause limits the pause after a survey, which doubles each time. Watches that keep failing then cause little work.
	maxSurveyPause = time.Hour
)

// A surveyor runs one kind of survey whenever it is needed.
type surveyor struct {
	isNeeded func() bool
	run      func(context.Context)
	next     time.Time
	pause    time.Duration
}

// RunSurveys lists which nodes have the pods and the scraped series of each namespace, until ctx ends. Watches show that only since
// they began, so a query of any earlier time would go to all nodes. A survey is repeated only after a watch has failed.
func (f *Fleet) RunSurveys(ctx context.Context) {
	all := []*surveyor{{isNeeded: f.needsPodSurvey, run: f.surveyPods}}
	if f.Router != nil {
		all = append(all, &surveyor{isNeeded: f.Router.NeedsSurvey, run: f.surveySeries})
	}
	began := time.Now()
	for poll := surveyPoll; sleep.For(ctx, poll); {
		if time.Since(began) > laterSurveyPoll {
			poll = laterSurveyPoll
		}
		for _, s := range all {
			if f.maySurvey() && time.Now().After(s.next) && s.isNeeded() {
				_ = obs.Guard(f.Log, func() error { s.run(ctx); return nil }) // It has logged the panic.
				s.pause = min(max(2*s.pause, laterSurveyPoll), maxSurveyPause)
				s.next = time.Now().Add(s.pause)
			}
		}
	}
}

// maySurvey reports whether the agents can be queried, and are too many to receive every query.
func (f *Fleet) maySurvey() bool {
	isSearching := f.Searching != nil && f.Searching() != nil
	return !isSearching && f.Inventory.View().Ready && len(f.Expected.Nodes()) > f.Fanout.FewNodes()
}

// isWorthKeeping reports whether a survey that lacks some nodes is better than another attempt. Each query goes to those too.
func (f *Fleet) isWorthKeeping(lacking int) bool {
	return lacking <= max(f.Fanout.FewNodes(), len(f.Expected.Nodes())/10)
}

// surveySeries gives the router a new survey, unless that fails.
func (f *Fleet) surveySeries(ctx context.Context) {
	survey := routing.NewSurvey()
	o, err := f.Scoped(query.Policy{Anonymous: true}).scopeSeries(ctx, survey.Operation(), 1)
	if err != nil {
		return
	}
	o.route = routing.Route{}
	o.survey = survey
	err = f.runOperations(ctx, []*seriesOperation{&o}, surveyTimeout)
	if err == nil && ctx.Err() == nil && f.isWorthKeeping(survey.CountUnknown()) {
		f.Router.KeepSurvey(survey)
	}
}

// missedBy returns the nodes that have history of a survey's time, and were not registered when it ran.
func (f *Fleet) missedBy(survey *routing.Survey) (nodes []string) {
	for n := range f.Inventory.View().Register.Overlapping(survey.Period()) {
		if !survey.Has(n.Name) {
			nodes = append(nodes, n.Name)
		}
	}
	return nodes
}
