package custommetrics

import (
	"context"
	"fmt"
	"slices"

	prommodel "github.com/prometheus/common/model"
	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/routing"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A target describes the recent scrapes of one.
type target struct {
	routing.Source
	pod string
	// isUp is the result of the last scrape.
	isUp bool
	// succeeded and failed count the scrapes in the window, except those before a new target first responded.
	succeeded, failed int
	// beganDown is set if the first of these failed.
	beganDown bool
}

// readTargets returns the matching targets that were scraped in the window. They may be in any namespace.
func (r *request) readTargets(ctx context.Context, ms model.Matchers) (all []target, _ error) {
	selector := selectorOf(ms.With(oneOf(model.NameLabel, targets.Up)))
	result, err := r.evaluate(ctx, fmt.Sprintf("%s[%v]", selector, prommodel.Duration(2*r.Window)))
	if err != nil {
		return nil, err
	}
	defer result.Close()
	windowStart := r.time.Add(-r.Window).UnixMilli()
	for _, series := range result.Value.(engine.Matrix) {
		t := target{Source: routing.SourceOf(series.Metric), pod: series.Metric.Get(model.PodLabel)}
		for _, scrape := range withoutStart(series.Floats, windowStart-r.Window.Milliseconds()) {
			t.isUp = scrape.F == 1
			switch {
			case scrape.T <= windowStart:
			case t.isUp:
				t.succeeded++
			default:
				t.beganDown = t.beganDown || t.succeeded == 0
				t.failed++
			}
		}
		if t.succeeded+t.failed > 0 {
			all = append(all, t)
		}
	}
	return all, nil
}

// withoutStart is given the scrapes of a target since a time in Unix milliseconds. If the target is younger, it removes those
// before the first success.
func withoutStart(scrapes []engine.FPoint, since int64) []engine.FPoint {
	first := slices.IndexFunc(scrapes, func(p engine.FPoint) bool { return p.F == 1 })
	if first <= 0 {
		return scrapes
	}
	interval := scrapes[1].T - scrapes[0].T
	if isOlder := scrapes[0].T-interval*3/2 <= since; isOlder {
		return scrapes
	}
	return scrapes[first:]
}

// failing returns the targets that are down. With hasWindow, it adds those that were down at the start of the window, because
// their rates are too low. A rate is right across the failures within its window.
func failing(all []target, hasWindow bool) []target {
	type podJob struct {
		routing.Source
		pod string
	}
	responds := map[podJob]bool{}
	for _, t := range all {
		if t.isUp && t.pod != "" {
			responds[podJob{t.Source, t.pod}] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(t target) bool {
		// An annotation without a port makes a target of each port, and only one of them has metrics.
		isSpare := t.succeeded == 0 && responds[podJob{t.Source, t.pod}]
		return isSpare || t.isUp && (!hasWindow || !t.beganDown)
	})
}
