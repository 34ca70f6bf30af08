package prometheus

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
)

// engineVersion is the Prometheus version of the engine. Grafana selects features by it.
const engineVersion = "3.14.0"

// Every caller may read the following four results. They therefore hold no names, no addresses,
// and nothing that depends on the cluster's objects or on other callers.

func buildInfo() any {
	return object{"version": engineVersion, "revision": "", "branch": "", "buildUser": "", "buildDate": "", "goVersion": runtime.Version()}
}

func (h *Handler) runtimeInfo() any {
	info := object{
		"startTime": h.started, "serverTime": time.Now().UTC(), "lastConfigTime": h.started, "reloadConfigSuccess": true,
		"GOMAXPROCS": runtime.GOMAXPROCS(0), "GOMEMLIMIT": debug.SetMemoryLimit(-1),
	}
	h.addRetention(info, "storageRetention")
	return info
}

// config returns the intervals as a Prometheus configuration. Clients derive the windows of rates from
// scrape_interval, so it is the longer of the intervals of sampling and scraping.
func (h *Handler) config() any {
	const format = "global:\n  scrape_interval: %v\n  evaluation_interval: %v\n"
	resolution := h.evaluator.Settings().Resolution
	interval := max(resolution, h.scrapeInterval)
	return object{"yaml": fmt.Sprintf(format, model.Duration(interval), model.Duration(resolution))}
}

// flags returns the settings that Prometheus also has, under the names of its flags.
func (h *Handler) flags() any {
	s := h.evaluator.Settings()
	flags := object{
		"query.lookback-delta": model.Duration(s.Lookback).String(), "query.timeout": model.Duration(s.Timeout).String(),
		"query.max-samples": strconv.Itoa(s.MaxSamples),
	}
	h.addRetention(flags, "storage.tsdb.retention.time")
	return flags
}

// addRetention adds the agents' retention to a result, once it is known. Kiali limits its time ranges to it.
func (h *Handler) addRetention(result object, key string) {
	if retention := h.evaluator.Retention(); retention > 0 {
		result[key] = model.Duration(retention).String()
	}
}

// The default and the maximum length of each list in /api/v1/status/tsdb, as in Prometheus.
const defaultTop, maxTop = 10, 10_000

// cardinality serves /api/v1/status/tsdb. It describes the caller's series within the lookback.
func (c *call) cardinality(ctx context.Context, s *promql.Session) error {
	limit, err := c.integer("limit", defaultTop)
	if err != nil || limit < 1 || limit > maxTop {
		return promql.Invalidf("limit must be a number from 1 to %d", maxTop)
	}
	selectors, err := s.ParseSelectors(ctx, []string{`{__name__!=""}`})
	if err != nil {
		return err
	}
	now := time.Now()
	period := promql.Period{Start: now.Add(-c.handler.evaluator.Settings().Lookback).UnixMilli(), End: now.UnixMilli()}
	found, warnings, err := s.Series(ctx, selectors, period, 0)
	if err != nil {
		return err
	}
	metrics, pairs, values, bytes := counts{}, counts{}, counts{}, counts{}
	for _, series := range found {
		metrics[series.Get(model.MetricNameLabel)]++
		series.Range(func(l labels.Label) {
			pair := l.Name + "=" + l.Value
			pairs[pair]++
			if pairs[pair] == 1 {
				values[l.Name]++
			}
			bytes[l.Name] += len(l.Name) + len(l.Value)
		})
	}
	succeed(c.w, object{
		"headStats":               object{"numSeries": len(found), "numLabelPairs": len(pairs), "minTime": period.Start, "maxTime": period.End},
		"seriesCountByMetricName": metrics.top(limit), "seriesCountByLabelValuePair": pairs.top(limit),
		"labelValueCountByLabelName": values.top(limit), "memoryInBytesByLabelName": bytes.top(limit),
	}, c.warnings(warnings))
	return nil
}

type counts map[string]int

// top returns the n largest counts, in descending order.
func (c counts) top(n int) []object {
	names := slices.SortedFunc(maps.Keys(c), func(a, b string) int { return cmp.Or(cmp.Compare(c[b], c[a]), strings.Compare(a, b)) })
	list := make([]object, min(n, len(names)))
	for i := range list {
		list[i] = object{"name": names[i], "value": c[names[i]]}
	}
	return list
}
