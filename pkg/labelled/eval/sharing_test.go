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
		count := max(1, map[string]int{"slow": 2 * largeSteps, "costly": 20, "large": maxOperationBytes / 16}[name])
		pause := map[string]time.Duration{"slow": time.Millisecond, "costly": 100 * time.Millisecond, "starved": 2 * time.Second}[name]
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
		metrics  []string
		deferred []int
	}{
		"failure":           {[]string{"good", "broken", "good"}, []int{1}},
		"large result":      {[]string{"large", "good"}, []int{0}},
		"slow operations":   {[]string{"slow", "slow", "good"}, []int{0, 1}},
		"few costly series": {[]string{"costly", "good"}, []int{0}},
		"busy node":         {[]string{"starved", "good"}, nil},
		"no time is left":   {[]string{"starved", "starved", "starved", "good"}, []int{3}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := Request{Shared: true}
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
				for i, has := range hasRecords {
					if has == slices.Contains(c.deferred, i) {
						t.Errorf("operation %d has records: %t", i, has)
					}
				}
			})
		})
	}
}
