package custommetrics

import (
	"context"
	"fmt"
	"slices"

	prommodel "github.com/prometheus/common/model"
	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// correctYoung handles the targets that began within the window, whose rates are too low. That of a counter is then taken from the
// last two scrapes. A recording rule cannot be corrected.
func (r *request) correctYoung(ctx context.Context, found *reading, young []target) error {
	if !found.isLocal { // In a sum, the rates of the earlier pods nearly make up for it. A shorter window would let bursts through.
		young = slices.DeleteFunc(young, func(t target) bool { return t.hasOlderTarget })
	}
	isRecorded := r.isRecorded(found.candidate)
	for _, t := range young {
		switch {
		case isRecorded && t.age < found.window*3/4:
			found.gaps = append(found.gaps, r.gapOfTarget(t, "is too new to fill the window"))
		case t.scrapes < 2:
			found.gaps = append(found.gaps, r.gapOfTarget(t, "awaits its second scrape"))
		}
	}
	if isRecorded || len(young) == 0 {
		return nil
	}
	series := r.matchersFor(found.candidate).Selector("")
	text := fmt.Sprintf("sum by (%q) (irate(%s[%v]) and %[2]s)", r.label, series, prommodel.Duration(r.Window))
	result, err := r.evaluate(query.Within(ctx, r.namespace), text)
	if err != nil {
		return err
	}
	defer result.Close()
	found.gaps = append(found.gaps, r.gapsIn(result, found.candidate)...)
	for _, sample := range result.Value.(engine.Vector) {
		name := r.objectOf(found.candidate, sample.Metric)
		if !found.isLocal || slices.ContainsFunc(young, func(t target) bool { return t.pod == name }) {
			found.sums[name] = max(found.sums[name], sample.F)
		}
	}
	return nil
}
