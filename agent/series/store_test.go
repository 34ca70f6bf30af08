package series

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/testing/labelledtest"
)

func TestContract(t *testing.T) {
	for name, origin := range map[string]int64{"one block": start + 300, "two blocks": start, "a late block": start - 60} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, n *node) { labelledtest.TestReader(t, n.Reader("a"), n.Append, origin) })
		})
	}
}

// The store returns what a reader without blocks does, whatever the restarts and the memory of a query.
func TestRandomHistories(t *testing.T) {
	for seed := range uint64(6) {
		simulate(t, func(t *testing.T, n *node) {
			rnd, model, present := rand.New(rand.NewPCG(seed, 0)), &labelledtest.Memory{}, map[string]bool{}
			for minute := range int64(90) {
				var samples []labelled.Sample
				for i := range 12 {
					pod := fmt.Sprint(i)
					if present[pod] = present[pod] != (rnd.IntN(12) == 0); present[pod] {
						s := labelledtest.Sample([]string{"m", "n"}[i%2], rnd.Float64(), "pod", pod)
						s.T = (start+minute*60+10)*1000 - rnd.Int64N(20_000)
						samples = append(samples, s)
					}
				}
				b := labelledtest.Batch(labelled.Cadvisor, start+minute*60+10, time.Minute, append(samples, labelledtest.Sample("up", 1))...)
				if rnd.IntN(6) == 0 || seed%2 == 0 && minute > 25 && minute < 65 {
					b.Samples, b.Err = nil, errors.New("timeout")
				}
				model.Append(b)
				if n.Append(b); rnd.IntN(20) == 0 {
					n.restart(func() {})
				}
			}
			for i := range 20 {
				from := rnd.Int64N(90 * 60)
				to, r := from+rnd.Int64N(1800), &reader{store: n.Store, node: "a", maxGathered: 1 << i}
				if got, want := labelledtest.Describe(t, r, start, from, to), labelledtest.Describe(t, model, start, from, to); !slices.Equal(got, want) {
					t.Fatalf("seed %d, %d to %d:\n%s\nwant\n%s", seed, from, to, strings.Join(got, "\n"), strings.Join(want, "\n"))
				}
			}
		})
	}
}

func TestManySeriesInSeveralPasses(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		rnd, model := rand.New(rand.NewPCG(1, 2)), &labelledtest.Memory{}
		for minute := range int64(35) {
			var samples []labelled.Sample
			for i := range 900 {
				if rnd.IntN(10) > 0 && i%3 != int(minute/15) { // Each block lacks a third.
					samples = append(samples, labelledtest.Sample([]string{"m", "n"}[i%2], float64(minute), "pod", fmt.Sprint(i)))
				}
			}
			b := labelledtest.Batch(labelled.Cadvisor, start+minute*60+10, time.Minute, samples...)
			model.Append(b)
			n.Append(b)
		}
		want := labelledtest.Describe(t, model, start, 0, 3600)
		for _, limit := range []int{8 << 10, 100 << 10, maxGathered} {
			got := labelledtest.Describe(t, &reader{store: n.Store, node: "a", maxGathered: limit}, start, 0, 3600)
			if !slices.Equal(got, want) {
				t.Errorf("passes of %d bytes return %d lines that differ from the expected %d", limit, len(got), len(want))
			}
		}
	})
}

func TestRestart(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		n.collect(0, 3, "stays", "goes")
		n.restart(func() {})
		n.collect(5, 7, "stays")
		n.expect(0, 9, line("goes", 0, 3)+" 300=stale", line("stays", 0, 3, 5, 7))
		n.expectCollected(0, 9, "enabled [0-7] stored [0-3 5-7] "+whyPaused)

		n.restart(func() {})
		n.collect(60, 61, "new")
		n.expect(60, 60, line("new", 60, 61), `m{pod="stays"} 3600=stale`)
		n.expectCollected(6, 99, "enabled [6-7 60-61] stored [6-7 60-61]")
	})
}

func TestClockJumps(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		n.sampled = period.Set{{From: start, To: start + 60}}
		n.collect(13, 17, "a", "b")
		n.Append(batch(16, 99, "a"))
		for minute := int64(14); minute < 18; minute++ {
			b := batch(minute, float64(100+minute), "a")
			b.Samples[0].T += 500
			n.Append(b)
		}
		want := []string{`m{pod="a"} 780=13 840=14 840.5=114 900.5=115 960.5=116 1020.5=117`, `m{pod="b"} 780=13 840=14 840.5=stale`}
		n.expect(0, 30, want...)
		n.expectCollected(0, 30, "enabled [13-18] stored [13-18]")

		const year = 365 * 24 * 60
		n.collect(year, year+2, "a")
		n.collect(18, 19, "a")
		n.restart(func() {})
		n.expect(0, 30, want[0]+" 1080=18", want[1])
	})
}

func TestExpiry(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		const day = 24 * 60
		n.collect(0, 30, "a")
		time.Sleep(time.Hour)
		n.sampled = period.Set{{From: start + 900, To: start + 1800}}
		n.collect(day+60, day+61, "a")
		n.expect(0, 99, line("a", 15, 30))
		n.expectCollected(0, 99, "enabled [15-30] stored [15-30]")
		n.sampled = nil
		n.collect(day+61, day+62, "a")
		n.expect(0, 99)
		n.expectCollected(0, 99, "")
	})
}

func TestDiskBudget(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		n.restart(func() { n.budget = 6 * 4096 }) // the directory, its state, three blocks and a log
		n.collect(0, 90, "a")
		n.expect(0, 99, line("a", 30, 90))
		n.expectCollected(0, 99, "enabled [0-90] stored [30-90] "+whyLost)
		n.expectCollected(0, 1, "enabled [0-1] stored [] "+whyLost)
		if st := n.Status(); len(st.Problems) != 1 || !strings.Contains(st.Problems[0], "--max-series-disk") || st.UsedBytes > n.budget {
			t.Errorf("status %+v", st)
		}
	})
}

func TestChurnClosesBlocks(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		for minute := range int64(4) {
			var pods []string
			for i := range 2500 {
				pods = append(pods, fmt.Sprint(minute, "-", i))
			}
			n.Append(batch(minute, 1, pods...))
		}
		synctest.Wait()
		if st := n.Status(); st.OpenSeries != 2500 || len(st.Blocks) != 2 {
			t.Errorf("status %+v", st)
		}
		if got := labelledtest.Describe(t, n.Reader("a"), start, 180, 180); len(got) != 5000 {
			t.Errorf("%d series begin or end in the new block", len(got))
		}
	})
}

func TestChangeOfInterval(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		collect := func(from, to, interval int64) {
			for at := from; at < to; at += interval {
				n.Append(labelledtest.Batch(labelled.Proc, start+at, time.Duration(interval)*time.Second, labelledtest.Sample("m", 1)))
			}
		}
		collect(0, 960, 60)
		n.restart(func() {})
		collect(885, 1200, 15) // The previous agent's last block is hidden.
		for _, tt := range []struct {
			at   int64
			want time.Duration
		}{{0, time.Minute}, {840, time.Minute}, {885, 15 * time.Second}, {1100, 15 * time.Second}} {
			var got time.Duration
			for s, err := range n.Reader("a").Select(t.Context(), start*1000, (start+1200)*1000, nil) {
				must(t, err)
				got = s.Intervals.At((start + tt.at) * 1000)
			}
			if got != tt.want {
				t.Errorf("the interval at %d is %v, want %v", tt.at, got, tt.want)
			}
		}
	})
}

// The previous agent may go on sampling for a while. Its points before the update stay.
func TestOverlappingAgents(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		n.collect(0, 4, "a")
		n.restart(func() {})
		for minute := int64(2); minute < 4; minute++ {
			b := batch(minute, 9, "a")
			b.Samples[0].T += 1000
			n.Append(b)
		}
		n.expect(0, 9, line("a", 0, 3)+" 121=9 181=9")
	})
}

func TestBlockTooLargeForALog(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		samples, long := make([]labelled.Sample, 2200), strings.Repeat("x", 4000)
		for i := range samples {
			samples[i] = labelledtest.Sample("m", 1, "pod", fmt.Sprint(i), "long", long)
		}
		for at := int64(start); at <= start+60; at += 60 {
			n.Append(labelledtest.Batch(labelled.Cadvisor, at, time.Minute, samples...))
			must(t, n.Flush(t.Context()))
		}
		n.powerLoss()
		if got := labelledtest.Describe(t, n.Reader("a"), start, 0, 60); len(got) != len(samples) || !strings.HasSuffix(got[0], " 0=1 60=1") {
			t.Errorf("got %d series, want %d with two points", len(got), len(samples))
		}
	})
}
