package eval

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
)

// A troubledStore behaves as the selected metric's name says.
type troubledStore struct{ Memory }

func (*troubledStore) Select(_ context.Context, _, _ int64, ms []*labels.Matcher) iter.Seq2[labelled.Series, error] {
	return func(yield func(labelled.Series, error) bool) {
		name := ms[0].Value
		count := max(1, map[string]int{"slow": 2 * largeSteps, "costly": 20, "endless": 1000, "large": maxOperationBytes / 16}[name])
		pause := map[string]time.Duration{"slow": time.Millisecond, "costly": 100 * time.Millisecond, "endless": 100 * time.Millisecond, "starved": 2 * time.Second}[name]
		for i := range count {
			time.Sleep(pause)
			if !yield(labelled.Series{Labels: labels.FromStrings("namespace", fmt.Sprint(i)), Points: []aggregate.Point{{T: 1}}}, nil) {
				return
			}
		}
		if name == "broken" {
			yield(labelled.Series{}, errors.New("a block is damaged"))
		}
	}
}

func TestSharedRequestDefersTroubledOperations(t *testing.T) {
	for name, c := range map[string]struct {
		metrics        []string
		repeated       int
		deferred, slow []int
	}{
		"failure":                    {[]string{"good", "broken", "good"}, 0, []int{1}, nil},
		"large result":               {[]string{"large", "good"}, 0, []int{0}, nil},
		"slow operations":            {[]string{"slow", "slow", "good"}, 0, []int{0, 1}, []int{0, 1}},
		"few costly series":          {[]string{"costly", "good"}, 0, []int{0}, []int{0}},
		"busy node":                  {[]string{"starved", "good"}, 0, nil, nil},
		"no time is left":            {[]string{"starved", "starved", "starved", "good"}, 0, []int{3}, []int{3}},
		"repeated":                   {[]string{"slow", "costly", "slow"}, 3, nil, nil},
		"only the first is repeated": {[]string{"slow", "slow", "good"}, 1, []int{1}, []int{1}},
		"repeated, and endless":      {[]string{"endless", "slow", "endless"}, 3, []int{0, 2}, []int{0, 2}},
		"no time for the others":     {[]string{"good", "starved", "starved", "starved", "good"}, 1, []int{4}, []int{4}},
		"repeated, and large":        {[]string{"large", "slow"}, 2, []int{0}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := Request{Shared: true, Repeated: c.repeated, RepeatedFor: 10 * time.Second}
				for _, metric := range c.metrics {
					r.Operations = append(r.Operations, Operation{Kind: Select, Matchers: matching(metric), End: 1, Scope: Scope{AllNamespaces: true}})
				}
				hasRecords := make([]bool, len(c.metrics))
				report, err := (&Node{Sources: new(troubledStore)}).Run(t.Context(), &r, func(i int, _ []byte) error {
					hasRecords[i] = true
					return nil
				})
				if err != nil || !slices.Equal(report.Deferred, c.deferred) {
					t.Errorf("deferred %v, %v; want %v", report.Deferred, err, c.deferred)
				}
				if !slices.Equal(report.Slow, c.slow) {
					t.Errorf("%v are slow, want %v", report.Slow, c.slow)
				}
				for i, has := range hasRecords {
					if has == slices.Contains(c.deferred, i) {
						t.Errorf("operation %d has records: %t", i, has)
					}
				}
			})
		})
	}
}
