package series

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/model/value"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// scrapeUntil advances the time to a second after start. In each slot, it adds the result of samples after a second,
// and then records the slot.
func (n *node) scrapeUntil(second int64, samples func(t int64) []labelled.Sample) {
	for now := time.Now().Unix(); now < start+second; now = time.Now().Unix() {
		if _, begun := n.runs[labelled.Scrape]; !begun {
			n.Append(labelled.Batch{Source: labelled.Scrape, Period: period.Period{From: now, To: now + 1}})
		}
		time.Sleep(time.Second)
		n.AddScraped(time.Now(), samples(time.Now().UnixMilli()))
		end := (now/15 + 1) * 15
		time.Sleep(time.Until(time.Unix(end, 0)))
		n.Append(labelled.Batch{Source: labelled.Scrape, Period: period.Period{From: n.runs[labelled.Scrape].last.To, To: end}})
		synctest.Wait()
	}
}

func scraped(metric string, t int64, v float64, pairs ...string) labelled.Sample {
	return labelled.Sample{Labels: labels.FromStrings(append(pairs, model.NameLabel, metric)...), T: t, V: v}
}

// points describes the points of a metric as seconds after start. A stale marker has an exclamation mark.
func (n *node) points(metric string) string {
	var all []string
	for s, err := range n.Reader(n.name).Select(n.t.Context(), 0, math.MaxInt64/2, []*labels.Matcher{model.Equal(model.NameLabel, metric)}) {
		must(n.t, err)
		for _, p := range s.Points {
			text := fmt.Sprint(p.T/1000 - start)
			if p.IsStale() {
				text += "!"
			}
			all = append(all, text)
		}
	}
	return strings.Join(all, " ")
}

func (n *node) wantScrapedUntil(second int64) {
	n.t.Helper()
	all, err := n.Reader(n.name).Collections(n.t.Context(), period.Period{From: start, To: start + second})
	must(n.t, err)
	want := period.Set{{From: start, To: start + second}}
	if len(all) != 1 || !slices.Equal(all[0].Stored, want) || !slices.Equal(all[0].Enabled, want) {
		n.t.Errorf("got %+v, want all of %v", all, want)
	}
}

func TestScrapedSeriesEndOnlyWithAMarker(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		n.scrapeUntil(2000, func(at int64) []labelled.Sample {
			switch at/1000 - start {
			case 871, 1171: // in two blocks, and absent from the third
				return []labelled.Sample{scraped("rare", at, 1), scraped("ended", at, 1)}
			case 1816:
				return []labelled.Sample{scraped("ended", at, math.Float64frombits(value.StaleNaN))}
			}
			return nil
		})
		for range 2 {
			if got := n.points("rare") + ", " + n.points("ended"); got != "871 1171, 871 1171 1816!" {
				t.Errorf("got %s", got)
			}
			n.wantScrapedUntil(2000)
			n.powerLoss()
		}
	})
}

// A block must stay within the limits of its format, whatever targets return.
func TestScrapedTextFillsBlocks(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		random := rand.New(rand.NewPCG(1, 2))
		const series, slots = 1500, 3
		n.scrapeUntil(slots*15, func(at int64) (all []labelled.Sample) {
			for range series {
				var text strings.Builder
				for range 125 {
					fmt.Fprintf(&text, "%016x", random.Uint64())
				}
				all = append(all, scraped("noise", at, 1, "text", text.String()))
			}
			return all
		})
		n.restart(func() {})
		if got := len(strings.Fields(n.points("noise"))); got != series*slots || len(n.Status().Blocks) < 3 {
			t.Errorf("got %d points in %d blocks, want %d", got, len(n.Status().Blocks), series*slots)
		}
		n.wantScrapedUntil(slots * 15)
	})
}

func TestManyTargetsWriteOneSeries(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		n.scrapeUntil(900, func(at int64) (all []labelled.Sample) {
			for i := range int64(120) {
				all = append(all, scraped("shared", at+i*100, 1))
			}
			return all
		})
		n.restart(func() {})
		if got := len(strings.Fields(n.points("shared"))); got != 12*60 {
			t.Errorf("got %d points, want one for each second", got)
		}
	})
}

func TestList(t *testing.T) {
	simulate(t, func(t *testing.T, n *node) {
		n.scrapeUntil(1000, func(at int64) []labelled.Sample {
			name := "early"
			if at > (start+500)*1000 {
				name = "late"
			}
			return []labelled.Sample{scraped(name, at, 1), scraped("skipped", at, 1)}
		})
		for p, want := range map[period.Period]string{{From: 0, To: 400}: "early", {From: 400, To: 1000}: "early late", {From: 950, To: 1000}: "late"} {
			var names []string
			l := labelled.Listing{
				Start: (start + p.From) * 1000, End: (start + p.To) * 1000,
				Skip: func(_ labelled.Source, series []labels.Label) bool { return series[0].Value == "skipped" },
				Found: func(series labels.Labels) error {
					names = append(names, series.Get(model.NameLabel))
					return nil
				},
			}
			must(t, l.Run(t.Context(), n.Reader(n.name)))
			slices.Sort(names)
			if got := strings.Join(slices.Compact(names), " "); got != want {
				t.Errorf("%v: got %q, want %q", p, got, want)
			}
		}
	})
}
