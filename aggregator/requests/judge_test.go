package requests

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

// The rollout happens at this time since the epoch, and takes a minute.
const rolloutAt, rolloutEnd = 2 * hour, 2*hour + 60

// A weather describes the requests of one interval. median is in seconds.
type weather struct{ perSecond, failing, median float64 }

func calm() weather { return weather{perSecond: 10, failing: 0.002, median: 0.08} }

// A climate returns the weather at some minutes since the rollout, which may be negative.
type climate func(minutes float64) weather

// simulate adds a pod whose requests are drawn one by one. The load and the median also vary from scrape to scrape.
func (m *memory) simulate(hash string, from, to int64, c climate, dice *rand.Rand) {
	bounds := []float64{0.05, 0.1, 0.25, 0.5, 1, 2.5, math.Inf(1)}
	all := map[int64]*counts{}
	for at := from; at <= to; at += interval {
		w := c(float64(at-rolloutAt) / 60)
		median := w.median * math.Exp(0.1*dice.NormFloat64())
		all[at] = new(counts)
		within := make([]float64, len(bounds))
		for range int(w.perSecond * interval * (0.5 + dice.Float64())) {
			seconds := median * math.Exp(0.7*dice.NormFloat64())
			all[at].requests++
			all[at].seconds += seconds
			if dice.Float64() < w.failing {
				all[at].failed++
			}
			for i, _ := slices.BinarySearch(bounds, seconds); i < len(bounds); i++ {
				within[i]++
			}
		}
		for i, bound := range bounds {
			all[at].addBucket(bound, within[i])
		}
	}
	add := func(metric, label string, of func(*counts) float64) {
		m.add(fmt.Sprintf(`%s{namespace="shop", pod="web-%s-x7k2p", %s}`, metric, hash, label), from, to, func(at int64) float64 { return of(all[at]) })
	}
	add("http_requests_total", `code="200"`, func(c *counts) float64 { return c.requests - c.failed })
	add("http_requests_total", `code="500"`, func(c *counts) float64 { return c.failed })
	add("http_request_duration_seconds_count", "", func(c *counts) float64 { return c.requests })
	add("http_request_duration_seconds_sum", "", func(c *counts) float64 { return c.seconds })
	for _, bound := range bounds {
		add("http_request_duration_seconds_bucket", fmt.Sprintf(`le="%v"`, bound), func(c *counts) float64 { return c.buckets[bound] })
	}
}

// verdicts calls check with the verdict on a rollout, at some minutes after its end.
func verdicts(t *testing.T, c climate, dice *rand.Rand, ages []int64, check func(age int64, verdict string)) {
	t.Helper()
	m := &memory{t: t}
	m.simulate("bbbbbbbb", rolloutAt-hour, rolloutEnd, c, dice)
	m.simulate("cccccccc", rolloutAt, rolloutEnd+60*slices.Max(ages), c, dice)
	for _, age := range ages {
		w := deployment("web")
		w.Revisions = []apiv1.Revision{
			{Name: "bbbbbbbb", First: epoch, Last: epoch + rolloutEnd},
			{Name: "cccccccc", First: epoch + rolloutAt, Last: epoch + rolloutEnd + 60*age, Current: true, Previous: "bbbbbbbb"},
		}
		r := &reader{Inputs: m.inputs()}
		f := new(reader).ownFeed(conventionsOf([]string{"http_requests_total"})[0], "shop")
		f.endpoints = nil // Their patterns would take most of the time.
		cohorts := r.readRevisions(t.Context(), f, &w, 2)
		check(age, r.compare(t.Context(), cohorts[1], cohorts[0]).verdict(w.Revisions[0].Traffic, w.Revisions[1].Traffic))
	}
}

// step returns a climate that changes at the rollout.
func step(before, after weather) climate {
	return func(minutes float64) weather {
		if minutes <= 0 {
			return before
		}
		return after
	}
}

// healthyClimates returns those in which no rollout is at fault. share places it in the day, and sets the length of its warm-up.
func healthyClimates(share float64, dice *rand.Rand) map[string]climate {
	burstEnd := math.Inf(-1)
	quiet := weather{0.5, 0.02, 0.08}
	return map[string]climate{
		"few requests": step(quiet, quiet),
		"bursts of two minutes, twice an hour": func(minutes float64) weather {
			if dice.IntN(60) == 0 {
				burstEnd = minutes + 2
			}
			if minutes < burstEnd {
				return weather{20, 0.3, 0.8}
			}
			return calm()
		},
		"a warm-up": func(minutes float64) weather {
			if minutes <= 0 {
				return calm()
			}
			cold := math.Exp(-minutes / (2 + 13*share))
			return weather{10, 0.002 + 0.2*cold*cold, 0.08 * (1 + 4*cold)}
		},
		"a daily cycle": func(minutes float64) weather {
			load := 0.5 + 0.45*math.Sin(2*math.Pi*(share+minutes/(24*60)))
			return weather{20 * load, 0.05 * math.Pow(load, 6), 0.04 / (1 - load)}
		},
		"the end of fast failures":            step(weather{10, 0.9, 0.002}, calm()),
		"a rush that begins with the rollout": step(calm(), weather{25, 0.03, 0.3}),
		"an outage that began before it":      func(minutes float64) weather { return step(calm(), weather{10, 0.2, 0.3})(minutes + 5) },
		"an outage that begins later":         func(minutes float64) weather { return step(calm(), weather{10, 0.2, 0.3})(minutes - 20) },
	}
}

func TestNoFalseAlarm_Slow(t *testing.T) {
	testenv.Slow(t, "simulates each request around 192 rollouts")
	t.Parallel()
	const rollouts = 24
	for name := range healthyClimates(0, nil) {
		t.Run(name, func(t *testing.T) {
			for i := range uint64(rollouts) {
				dice := rand.New(rand.NewPCG(i, 0))
				verdicts(t, healthyClimates(float64(i)/rollouts, dice)[name], dice, []int64{15, 20, 30, 70, 120}, func(age int64, verdict string) {
					if strings.HasPrefix(verdict, "The rollout raised") {
						t.Errorf("rollout %d after %d minutes: %s", i, age, verdict)
					}
				})
			}
		})
	}
}

func TestVerdict(t *testing.T) {
	t.Parallel()
	later := []int64{15, 30, 240}
	for _, test := range []struct {
		after weather
		ages  []int64
		want  string
	}{
		{weather{10, 0.04, 0.08}, later, "The rollout raised errors. "},
		{weather{10, 0.002, 0.16}, later, "The rollout raised latency. "},
		{weather{20, 0.5, 0.08}, later, "The rollout raised errors. "}, // with retries
		{weather{10, 1, 9}, later, "The rollout raised errors and latency. "},
		{weather{10, 0, 0.09}, later, "The rollout did not clearly raise errors or latency. "},
		{weather{10, 0.5, 1}, []int64{1, 6, 14}, "It is too early"},
		{weather{0.05, 1, 1}, later, "There are too few requests"},
	} {
		verdicts(t, step(calm(), test.after), rand.New(rand.NewPCG(1, 0)), test.ages, func(age int64, verdict string) {
			if !strings.HasPrefix(verdict, test.want) {
				t.Errorf("%v after %d minutes: got %q, want %q", test.after, age, verdict, test.want)
			}
		})
	}
}

func TestChanceAndMissingPodsExcuseNothing(t *testing.T) {
	t.Parallel()
	sampleWith := func(requests float64, failed ...float64) sample {
		s := sample{seconds: minJudged}
		for _, n := range failed {
			s.parts = append(s.parts, &counts{requests: requests, failed: n, hasStatus: true})
		}
		return s
	}
	before := sampleWith(200, 0, 0, 0)
	after := sampleWith(400, 36, 30, 24)
	for isPartial, want := range map[bool]outcome{false: busier, true: worse} {
		before.isPartial = isPartial
		if got := judge(before, after, after).outcome; got != want {
			t.Errorf("with isPartial %t, got the outcome %d, want %d", isPartial, got, want)
		}
	}
}
