package requests

import (
	"fmt"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	engine "github.com/prometheus/prometheus/promql"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// Most libraries create a series at its first request, which increase omits. A short burst of errors would then count as none, and
// so would the requests to paths with an ID. These values of suffixLabel are for the terms that correct this.
const (
	highestSuffix       = "highest"
	earlierSuffix       = "earlier"
	seriesSuffix        = "series"
	earlierSeriesSuffix = "earlier series"
	bornSuffix          = "born"
)

// edges returns the terms for the sums and the numbers of the counter's series, in a window and at its start.
func (f feed) edges(s model.Matchers, seconds int64) []string {
	by := append(f.statusLabels(), f.tallyLabels()...)
	highest := over("max_over_time", s, f.requests(), seconds)
	earlier := fmt.Sprintf("%s offset %ds", s.Selector(f.requests()), seconds)
	return []string{
		withSuffix(aggregation("sum", by, highest), highestSuffix),
		withSuffix(aggregation("sum", by, earlier), earlierSuffix),
		withSuffix(aggregation("count", by, highest), seriesSuffix),
		withSuffix(aggregation("count", by, earlier), earlierSeriesSuffix),
	}
}

// withBirths adds to a result the requests that its increases lack, and drops its numbers of series. A target that was not scraped at the start
// of a window has none, because its first values may be of any age.
func (f feed) withBirths(result engine.Matrix) (all engine.Matrix) {
	type step struct {
		labels labels.Labels
		millis int64
	}
	ofTarget := append(f.scrapeLabels(), model.PodLabel)
	terms := map[step]map[string]float64{}
	wasScraped := map[step]bool{}
	for _, series := range result {
		suffix := series.Metric.Get(suffixLabel)
		isOfDuration := strings.HasPrefix(suffix, "_")
		if suffix != seriesSuffix && suffix != earlierSeriesSuffix {
			all = append(all, series)
		}
		if isOfDuration {
			continue
		}
		born := labels.NewBuilder(series.Metric).Set(suffixLabel, bornSuffix).Labels()
		for _, point := range series.Floats {
			key := step{born, point.T}
			if terms[key] == nil {
				terms[key] = map[string]float64{}
			}
			terms[key][suffix] = point.F
			if suffix == earlierSuffix {
				wasScraped[step{born.MatchLabels(true, ofTarget...), point.T}] = true
			}
		}
	}
	for key, term := range terms {
		omitted := term[highestSuffix] - term[earlierSuffix] - term[""]
		hasBirths := term[seriesSuffix] > term[earlierSeriesSuffix] && omitted > 0
		if hasBirths && wasScraped[step{key.labels.MatchLabels(true, ofTarget...), key.millis}] {
			all = append(all, engine.Series{Metric: key.labels, Floats: []engine.FPoint{{T: key.millis, F: omitted}}})
		}
	}
	return all
}
