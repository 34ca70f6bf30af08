package eval

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/aggregate"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A scrapedNode has up to an hour of scrapes, which ends now. Its times are seconds within that hour.
type scrapedNode struct {
	Memory
	epoch  int64
	copy   bool
	outage Outage
	ended  int64 // see [Request.Ended]
}

var webTarget = labels.FromStrings("job", "web", "namespace", "shop", "pod", "web-0")

func (n *scrapedNode) period(from, to int64) period.Period {
	return period.Period{From: n.epoch + from, To: n.epoch + to}
}

// runs records that an agent has scraped. It has stopped cleanly if final is set.
func (n *scrapedNode) runs(from, to int64, final bool) {
	c := labelled.Collection{Source: labelled.Scrape, Interval: labelled.ScrapeSlot, Enabled: period.Of(n.period(from, to))}
	c.Stored = c.Enabled
	if final {
		c.Final = period.Of(n.period(to-1, to))
	}
	n.AddCollection(c)
}

// has adds a point with the value 1 to a series of the target every 30 s, from one time through another.
func (n *scrapedNode) has(name string, from, through int64) {
	n.hasSeries(webSeries(name), 1, from, through)
}

// changes records that the target was added or removed.
func (n *scrapedNode) changes(at int64, removed bool) {
	c := TargetChange{Instance: targets.InstanceOf(webTarget), At: n.epoch + at, Removed: removed, Interval: 30 * time.Second}
	n.outage.Changes = append(n.outage.Changes, c)
}

func webSeries(name string) labels.Labels {
	return labels.NewBuilder(webTarget).Set(model.NameLabel, name).Labels()
}

func (n *scrapedNode) hasSeries(series labels.Labels, value float64, from, through int64) {
	s := labelled.Series{Labels: series, Source: labelled.Scrape}
	for t := from; t <= through; t += 30 {
		s.Points = append(s.Points, aggregate.Point{T: (n.epoch + t) * 1000, V: value})
	}
	n.AddSeries(s)
}

// query describes the sum of "metric" or "function(metric[window])" at one time, and its misses.
func (n *scrapedNode) query(t *testing.T, text string, at int64) string {
	t.Helper()
	o := Operation{Kind: Aggregate, Scraped: true, Checked: true, Operator: aggregate.Sum, Scope: everything, Sources: []labelled.Source{labelled.Scrape}}
	o.Start, o.End = (n.epoch+at)*1000, (n.epoch+at)*1000
	parts := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune("([])", r) })
	if len(parts) == 1 {
		o.Matchers = model.Matchers{model.Equal(model.NameLabel, text)}
		o.Lookback, o.DefaultLookback = time.Minute, true
	} else {
		o.Function = aggregate.Function(parts[0])
		o.Matchers = model.Matchers{model.Equal(model.NameLabel, parts[1])}
		o.Window, _ = time.ParseDuration(parts[2])
	}
	merger := NewMerger(o, 100)
	node := Node{Sources: &n.Memory, Resolution: 15 * time.Second, Copy: n.copy}
	for _, c := range n.collections {
		node.Sampled = c.Stored
	}
	report, err := node.Run(t.Context(), &Request{Operations: []Operation{o}, Outage: n.outage, Ended: n.ended}, func(_ int, record []byte) error { return merger.Add(record) })
	if err != nil {
		t.Fatal(err)
	}
	result := "none"
	for _, g := range merger.Groups() {
		result = fmt.Sprint(g.Values[0])
	}
	for _, m := range report.Scrapes.Misses[0] {
		switch {
		case len(m.Lacking) > 0:
			result += " lacking"
		case len(m.Presumed) > 0:
			result += " presumed"
		default:
			result += " slight"
		}
	}
	return result
}

func TestStepSettlesAfterTheScrapesThatItsCheckReads(t *testing.T) {
	const resolution = 15 * time.Second
	o := Operation{Kind: Aggregate, Scraped: true, Checked: true, Lookback: time.Minute}
	ahead := time.Duration(o.Inputs(resolution)[0].End-o.End) * time.Millisecond
	if got := o.SettledAfter(resolution); got <= ahead {
		t.Errorf("a step settles after %v, but depends on the next %v", got, ahead)
	}
}

func TestMissedScrapes(t *testing.T) {
	type query struct {
		text string
		at   int64
		want string
	}
	// The target is scraped at the multiples of 30 s.
	restart := func(n *scrapedNode, from, to int64) {
		n.runs(0, from, true)
		n.runs(to, 3600, false)
	}
	death := func(n *scrapedNode) {
		n.copy = true
		n.runs(0, 1790, false)
		n.has("queue", 0, 1770)
		n.has("up", 0, 1770)
	}
	for name, c := range map[string]struct {
		history func(*scrapedNode)
		queries []query
	}{
		"a pause in which no scrape was due": {
			func(n *scrapedNode) {
				restart(n, 1805, 1818)
				n.has("queue", 0, 3600)
			},
			[]query{{"queue", 1815, "1"}, {"count_over_time(queue[2m])", 1840, "4"}, {"rate(queue[1m])", 1840, "0"}},
		},
		"a late scrape": {
			func(n *scrapedNode) {
				restart(n, 1799, 1812)
				n.has("queue", 0, 1770)
				n.has("queue", 1813, 1813)
				n.has("queue", 1830, 3600)
			},
			[]query{
				{"queue", 1805, "1"}, {"queue", 1811, "1 lacking"}, {"queue", 1813, "1"}, {"other", 1811, "none"},
				{"rate(queue[1m])", 1801, "0"}, {"rate(queue[2m])", 1805, "0"},
				{"rate(queue[2m])", 1895, "0"}, {"count_over_time(queue[2m])", 1850, "4"},
			},
		},
		"a scrape that a crash may have taken": {
			func(n *scrapedNode) {
				n.runs(0, 1790, false)
				n.runs(1812, 3600, false)
				n.has("queue", 0, 1770)
				n.has("queue", 1813, 1813)
				n.has("queue", 1830, 3600)
			},
			[]query{{"queue", 1799, "1"}, {"queue", 1805, "1 slight"}, {"queue", 1813, "1"}, {"rate(queue[2m])", 1805, "0"}},
		},
		"a late scrape that has not been made yet": {
			death,
			[]query{{"rate(queue[1m])", 1801, "none lacking"}, {"rate(queue[2m])", 1805, "0 slight"}},
		},
		"three missed scrapes": {
			func(n *scrapedNode) {
				restart(n, 1790, 1870)
				n.has("queue", 0, 1770)
				n.has("queue", 1890, 3600)
			},
			[]query{
				{"queue", 1860, "1 lacking"}, {"queue", 1890, "1"}, {"max_over_time(queue[5m])", 1950, "1 slight"},
				{"rate(queue[5m])", 1950, "0"}, {"rate(queue[2m])", 1925, "0 lacking"}, {"rate(queue[10m])", 2400, "0 slight"},
				{"rate(queue[2m])", 1990, "0"},
			},
		},
		"a series that ends in a pause": {
			func(n *scrapedNode) {
				restart(n, 1805, 1818)
				n.has("queue", 0, 1800)
			},
			[]query{{"queue", 1825, "1"}, {"queue", 1835, "none"}},
		},
		"a series that begins in a long gap": {
			func(n *scrapedNode) {
				restart(n, 600, 1800)
				n.has("queue", 1800, 3600)
			},
			[]query{{"queue", 500, "none"}, {"queue", 1000, "none presumed"}, {"queue", 1700, "none lacking"}, {"queue", 1800, "1"}},
		},
		"a pod with one scrape that is deleted while its agent is down": {
			func(n *scrapedNode) {
				n.copy = true
				n.runs(0, 1790, true)
				n.has("queue", 1770, 1770)
				n.changes(1760, false)
				n.changes(1820, true)
			},
			[]query{{"queue", 1805, "1"}, {"queue", 1815, "1 lacking"}, {"queue", 1820, "none"}, {"queue", 3000, "none"}},
		},
		"a pod that starts late in a long gap": {
			func(n *scrapedNode) {
				restart(n, 600, 1800)
				n.has("queue", 1800, 3600)
				n.changes(1700, false)
			},
			[]query{{"queue", 1000, "none"}, {"queue", 1730, "none"}, {"queue", 1750, "none lacking"}, {"queue", 1800, "1"}},
		},
		"a target that ends and returns in a gap": {
			func(n *scrapedNode) {
				restart(n, 1610, 1800)
				n.has("queue", 0, 1590)
				n.has("queue", 1800, 3600)
				n.changes(1615, true)
				n.changes(1700, false)
			},
			[]query{{"queue", 1690, "none"}, {"queue", 1750, "none lacking"}, {"queue", 1800, "1"}},
		},
		"a new node": {
			func(n *scrapedNode) {
				n.runs(1800, 3600, false)
				n.has("queue", 1830, 3600)
			},
			[]query{{"queue", 1700, "none"}, {"rate(queue[5m])", 1900, "0"}},
		},
		"a new series whose first scrape was outside its schedule": {
			func(n *scrapedNode) {
				n.copy = true
				n.runs(1750, 1790, false)
				n.has("queue", 1770, 1770)
				first := aggregate.Point{T: (n.epoch+1754)*1000 + 17, V: 1}
				n.AddSeries(labelled.Series{Labels: webSeries("queue"), Source: labelled.Scrape, Points: []aggregate.Point{first}})
			},
			[]query{{"queue", 1805, "1"}, {"queue", 1815, "1 lacking"}},
		},
		"an agent that is down": {
			death,
			[]query{{"queue", 1805, "1"}, {"queue", 1815, "1 lacking"}, {"up", 1900, "1 lacking"}, {"queue", 3000, "none presumed"}, {"other", 1900, "none"}},
		},
		"a node that is down": {
			func(n *scrapedNode) {
				death(n)
				n.outage.Down = period.Of(n.period(1840, Forever-n.epoch))
				n.outage.Targets = []DownTarget{{Period: n.period(0, 2400), Labels: webTarget, Interval: 30 * time.Second}}
			},
			[]query{
				{"queue", 1799, "1"}, {"queue", 1802, "1 slight"}, {"queue", 1815, "none"}, {"rate(queue[2m])", 1850, "0 slight"},
				{"up", 1815, "0"}, {"up", 2399, "0"}, {"up", 2400, "none"}, {"min_over_time(up[1m])", 2000, "0"}, {"queue", 3000, "none"},
			},
		},
		"a node that is scaled down": {
			func(n *scrapedNode) {
				n.copy = true
				n.runs(0, 1790, true)
				n.has("up", 0, 1770)
				n.ended = n.epoch + 1785
				n.outage.Down = period.Of(n.period(1815, Forever-n.epoch))
				n.outage.Targets = []DownTarget{{Period: n.period(0, 1815), Labels: webTarget, Interval: 30 * time.Second}}
			},
			[]query{{"up", 1787, "1"}, {"up", 1790, "0"}, {"up", 1815, "none"}},
		},
		"a node that goes down long after its agent": {
			func(n *scrapedNode) {
				death(n)
				n.outage.Down = period.Of(n.period(3000, Forever-n.epoch))
				n.outage.Targets = []DownTarget{{Period: n.period(0, 3600), Labels: webTarget, Interval: 30 * time.Second}}
			},
			[]query{{"up", 1900, "1 lacking"}, {"up", 2900, "none presumed"}, {"up", 3400, "0"}},
		},
		"a node that was only cut off": {
			func(n *scrapedNode) {
				n.runs(0, 3600, false)
				n.has("up", 0, 3600)
				n.outage.Down = period.Of(n.period(1840, 2400))
				n.outage.Targets = []DownTarget{{Period: n.period(0, 2400), Labels: webTarget, Interval: 30 * time.Second}}
			},
			[]query{{"min_over_time(up[30m])", 3000, "1"}},
		},
		"a target over a limit": {
			func(n *scrapedNode) {
				n.runs(0, 3600, false)
				marker := targets.Outline{Labels: webTarget, Fixed: targets.FixedAll}.Marker("too many series")
				n.hasSeries(marker, 30, 1800, 2100)
				n.hasSeries(marker, aggregate.Stale(0).V, 2130, 2130)
				n.AddCollection(labelled.Collection{Source: labelled.Scrape, Dropped: map[string]period.Set{targets.MarkerMetric: {n.period(1800, 2145)}}})
			},
			[]query{{"queue", 1799, "none"}, {"queue", 1800, "none lacking"}, {"queue", 2129, "none lacking"}, {"queue", 2130, "none"}, {"last_over_time(queue[20m])", 3000, "none slight"}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := &scrapedNode{epoch: time.Now().Unix() - 3600}
				c.history(n)
				for _, q := range c.queries {
					if got := n.query(t, q.text, q.at); got != q.want {
						t.Errorf("%s at %d s: got %q, want %q", q.text, q.at, got, q.want)
					}
				}
			})
		})
	}
}

func TestMarkersAreInNoResult(t *testing.T) {
	n := &scrapedNode{epoch: time.Now().Unix() - 3600}
	n.hasSeries(targets.Outline{Labels: webTarget}.Marker("too many series"), 30, 0, 3600)
	node := Node{Sources: &n.Memory}
	for _, kind := range []Kind{Select, List, Names, LabelNames} {
		for _, checked := range []bool{false, true} {
			o := Operation{Kind: kind, Scraped: true, Checked: checked, Scope: everything, Start: n.epoch * 1000, End: (n.epoch + 3600) * 1000}
			o.Matchers = model.Matchers{model.Equal("job", "web")}
			_, err := node.Run(t.Context(), &Request{Operations: []Operation{o}}, func(int, []byte) error {
				t.Errorf("%s has a record", kind)
				return nil
			})
			if err != nil {
				t.Fatal(err)
			}
		}
	}
}
