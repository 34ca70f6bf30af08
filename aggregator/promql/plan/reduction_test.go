package plan

import (
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/seriesset"
)

func TestSubqueriesThatAreReduced(t *testing.T) {
	const memory = `max by (pod) (container_memory_working_set_bytes)`
	for text, want := range map[string]bool{
		`quantile_over_time(0.95, ` + memory + `[14d:75s])`:        true,
		`count_over_time((` + memory + `)[1d:] offset 1h)`:         true,
		`quantile_over_time(time() % 1, ` + memory + `[1d:75s])`:   false,
		`deriv(` + memory + `[1d:75s])`:                            false,
		`max_over_time(container_memory_working_set_bytes[1d:1m])`: false,
	} {
		expr, err := expression.Parse(text)
		if err != nil {
			t.Fatal(err)
		}
		cfg := Config{Resolver: selector.Resolver{Kinds: allWatched{}}, Resolution: 15 * time.Second, Lookback: 5 * time.Minute}
		now := time.Now().UnixMilli()
		_, plans := Rewrite(t.Context(), cfg, expr, seriesset.Steps{Start: now, End: now})
		if got := plans[0].Pushdown.Reduction != nil; got != want {
			t.Errorf("%s is reduced: %t, want %t", text, got, want)
		}
	}
}
