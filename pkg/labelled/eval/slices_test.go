package eval

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// An agent pauses at the end of the first slice, and its node is down at the end of the second.
func TestSlicesOfScrapedSeries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const slice = int64(sliceLength / time.Second)
		n := &scrapedNode{epoch: time.Now().Unix() - 3*slice}
		for i, run := range []period.Period{{To: slice - 60}, {From: slice + 70, To: 2*slice - 90}, {From: 2*slice + 600, To: 3 * slice}} {
			n.runs(run.From, run.To, i == 0)
			for at := run.From; at < run.To; at += 300 {
				n.hasSeries(webSeries("up"), float64(at), at, min(at+300, run.To)-1)
			}
		}
		n.outage.Down = period.Of(n.period(2*slice-40, 2*slice+600))
		n.outage.Targets = []DownTarget{{Period: n.period(0, 3*slice), Labels: webTarget, Interval: 30 * time.Second}}
		values := func(o Operation) string {
			merger := NewMerger(o, 10_000)
			node := Node{Sources: &n.Memory, Resolution: 15 * time.Second}
			request := &Request{Operations: []Operation{o}, Outage: n.outage}
			if _, err := node.Run(t.Context(), request, func(_ int, record []byte) error { return merger.Add(record) }); err != nil {
				t.Fatal(err)
			}
			return fmt.Sprint(merger.Groups()[0].Values)
		}
		for _, whole := range []Operation{{Lookback: time.Minute, DefaultLookback: true}, {Function: "rate", Window: 10 * time.Minute}} {
			whole.Kind = Aggregate
			whole.Scraped = true
			whole.Checked = true
			whole.Scope = everything
			whole.Sources = []labelled.Source{labelled.Scrape}
			whole.Matchers = model.Matchers{model.Equal(model.NameLabel, "up")}
			whole.Start = n.epoch * 1000
			whole.End = time.Now().UnixMilli()
			whole.Step = time.Minute
			sliced := whole
			sliced.Operator = aggregate.Sum
			if sliced.stepsPerSlice() >= whole.stepsPerSlice() {
				t.Fatal("the sum has no more slices than the series")
			}
			if got, want := values(sliced), values(whole); got != want {
				t.Errorf("%q: got\n%s\nwant\n%s", whole.Function, got, want)
			}
		}
	})
}
