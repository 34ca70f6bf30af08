package top

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"golang.org/x/sync/errgroup"
)

// rankInParallel ranks nodes that all send the same records, with some of them at a time.
func rankInParallel(t testing.TB, r Request, nodes, atATime int, recordsOf func(*Operation) [][]byte) *Ranking {
	run := func(o *Operation, _ []string, add func(string, []byte) error) error {
		sent := recordsOf(o)
		var group errgroup.Group
		group.SetLimit(atATime)
		for i := range nodes {
			group.Go(func() error {
				node := fmt.Sprint("node-", i)
				for _, record := range sent {
					if err := add(node, record); err != nil {
						return err
					}
				}
				return nil
			})
		}
		return group.Wait()
	}
	ranking, err := Rank(r, run, func(int64) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	return ranking
}

func sawtooth(pod int, slot int64) uint64 { return 1 + uint64(int64(pod)*slot%97) }

// Two hours need probes for namespaces, and the limit needs a second run for pods.
func TestParallelRunsGiveTheSameRanking(t *testing.T) {
	node := source(t, 7200, 10, sawtooth)
	recordsOf := func(o *Operation) [][]byte { return records(t, o, node) }
	for _, of := range []Level{Namespaces, Pods} {
		r := request(of, 7200, 5)
		r.Step = 60
		want := rankInParallel(t, r, 100, 1, recordsOf)
		got := rankInParallel(t, r, 100, 16, recordsOf)
		if !reflect.DeepEqual(got.Result, want.Result) || !reflect.DeepEqual(slices.Collect(got.All()), slices.Collect(want.All())) {
			t.Errorf("the rankings of %s differ", of)
		}
	}
}

// BenchmarkFirstView merges an hour of 30 namespaces from each of 5000 nodes. Compare values of GOMAXPROCS.
func BenchmarkFirstView(b *testing.B) {
	r := request(Namespaces, 3600, 100)
	r.Step = 30
	sent := slices.Repeat(records(b, &Operation{Request: r, Bounds: true}, source(b, 3600, 10, sawtooth)), 3)
	for b.Loop() {
		rankInParallel(b, r, 5000, 256, func(*Operation) [][]byte { return sent })
	}
}
