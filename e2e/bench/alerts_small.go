package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/prometheus/common/model"

	"github.com/rollcall-metrics/rollcall/e2e/bench/tenants"
)

const (
	// smallRuleDuration is how long the query is repeated. One garbage collection at 5000 nodes takes seconds.
	smallRuleDuration = 20 * time.Second
	// smallRuleBurst is the least length of one measurement. The CPU clock of a running thread lags by some milliseconds.
	smallRuleBurst = 100 * time.Millisecond
)

// measureSmallRule reports the aggregator's CPU time for the query of a rule about one application. It takes the median
// of many short bursts, because the other work of a large cluster would dominate a mean.
func (c *cluster) measureSmallRule(ctx context.Context, aggregator *pod) error {
	var costs []time.Duration
	for began := time.Now(); time.Since(began) < smallRuleDuration; {
		cost, err := repeatSmallRule(ctx, aggregator)
		if err != nil {
			return fmt.Errorf("query one application: %w", err)
		}
		costs = append(costs, cost)
	}
	slices.Sort(costs)
	median := costs[len(costs)/2]
	c.report.addTable([]string{"a rule about one application", "aggregator's CPU, ms"}, [][]string{
		{fmt.Sprint(c.nodes, " nodes"), fmt.Sprintf("%.2f", 1000*median.Seconds())},
	})
	return nil
}

// repeatSmallRule runs one burst, and returns the CPU time for each query.
func repeatSmallRule(ctx context.Context, aggregator *pod) (time.Duration, error) {
	before, err := aggregator.CPU()
	if err != nil {
		return 0, err
	}
	queries := 0
	for began := time.Now(); queries == 0 || time.Since(began) < smallRuleBurst; queries++ {
		if err := querySmallRule(ctx, aggregator); err != nil {
			return 0, err
		}
	}
	after, err := aggregator.CPU()
	return (after - before) / time.Duration(queries), err
}

// querySmallRule returns an error unless the result is complete. Each query has another time, as those of a rule do.
func querySmallRule(ctx context.Context, aggregator *pod) error {
	params := url.Values{"query": {tenants.SmallRule}, "time": {time.Now().Add(-ruleDelay).Format(time.RFC3339Nano)}}
	body, err := aggregator.get(ctx, "query?"+params.Encode())
	if err != nil {
		return err
	}
	var response struct {
		Data     struct{ Result model.Vector }
		Warnings []string
	}
	if err := json.Unmarshal(body, &response); err != nil {
		return err
	}
	if len(response.Data.Result) != 1 || len(response.Warnings) > 0 {
		return fmt.Errorf("the result is incomplete: %.500s", body)
	}
	return nil
}
