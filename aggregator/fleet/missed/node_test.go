package missed

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/copies/inventory"
	"github.com/rollcall-metrics/rollcall/aggregator/copies/register"
	"github.com/rollcall-metrics/rollcall/aggregator/fleet/replicas"
	"github.com/rollcall-metrics/rollcall/aggregator/scrape/history"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	// now is the time at which each bubble of synctest begins.
	now      int64 = 946684800
	nodeName       = "n1"
	interval       = 30 * time.Second
)

// since returns the time from some seconds ago on.
func since(ago int64) period.Period { return period.Period{From: now - ago, To: eval.Forever} }

func between(fromAgo, toAgo int64) period.Period {
	return period.Period{From: now - fromAgo, To: now - toAgo}
}

// target returns a target whose pod has the name of its job.
func target(namespace, job string, during period.Period) history.Target {
	outline := targets.Outline{Labels: labels.FromStrings("job", job, "namespace", namespace, "pod", job), Fixed: targets.FixedAll}
	return history.Target{Period: during, Outline: outline, Interval: interval, FirstScrape: during.From}
}

func refused(t history.Target) history.Target {
	t.Refused = true
	t.Why = "refused"
	return t
}

func trusted(t history.Target) history.Target {
	t.Fixed = targets.FixedNone
	return t
}

// A cluster is the history of the targets of one node, which has run for two hours. Only the job web serves the
// metric queue, and only the job new has never been scraped.
type cluster struct {
	// recent has the targets of the last 15 minutes, and logged the targets that were not scraped.
	recent, logged, remote []history.Target
	down, breaks           period.Set
}

func (c cluster) Recent(string) ([]history.Target, period.Period) { return c.recent, since(900) }

func (c cluster) Remote() []history.Target { return c.remote }

func (c cluster) Read(period.Period) history.Records {
	return history.Records{
		Targets:  map[string][]history.Target{nodeName: c.logged},
		Down:     map[string]period.Set{nodeName: c.down},
		Complete: period.Set{since(7200)}.Subtract(c.breaks),
		Breaks:   c.breaks,
	}
}

func (cluster) MayServe(_, job, _ string, _ model.Matchers) bool { return job == "web" || job == "new" }

func (cluster) IsEmpty(_, _, _ string) bool { return false }

func (cluster) TypeOf(_, _, _, _ string) (targets.ValueType, bool) { return targets.Untyped, false }

func (cluster) IsKnown(_, job, _ string) bool { return job != "new" }

func (c cluster) checker(o *eval.Operation) (*Checker, *replicas.Node) {
	entry := &register.Node{Name: nodeName, Open: true, Periods: period.Set{{From: now - 7200, To: register.Forever}}}
	node := replicas.Of(inventory.NewView(register.NewView(now-7200, []*register.Node{entry})), nodeName, true)
	cfg := Config{History: c, Jobs: c, Resolution: 15 * time.Second, Retention: 24 * time.Hour}
	return NewChecker(cfg, []*eval.Operation{o}), &node
}

// instant returns the operation that selects a metric in the namespace shop, some seconds ago.
func instant(metric string, ago int64) *eval.Operation {
	at := (now - ago) * 1000
	return &eval.Operation{
		Kind: eval.Aggregate, Scraped: true, Checked: true, Start: at, End: at, Lookback: 5 * time.Minute,
		Matchers: model.Matchers{model.Equal(model.NameLabel, metric)}, Scope: eval.Scope{Namespaces: []string{"shop"}},
	}
}

func responded(uncollected ...coverage.Absence) coverage.Coverage {
	return coverage.Coverage{Expected: 1, Answered: 1, Uncollected: uncollected}
}

func failed(outcome coverage.Outcome) coverage.Coverage {
	return coverage.Coverage{Expected: 1, Missing: []coverage.Missing{{Node: nodeName, Outcome: outcome}}}
}

func reports(gaps period.Set, misses ...eval.Miss) Reply {
	return Reply{Delivered: true, Report: &eval.Scrapes{Gaps: gaps, Misses: map[int][]eval.Miss{1: misses}}, Index: 1}
}

// describe returns what a coverage lacks and which zeros are due, without their times.
func describe(c *coverage.Coverage, r Result) []string {
	var all []string
	for _, m := range c.Missing {
		all = append(all, "node: "+string(m.Outcome))
	}
	for _, a := range c.Lost {
		all = append(all, "lost: "+a.Why)
	}
	for _, a := range c.Uncollected {
		text := fmt.Sprintf("%s: %s", a.Target.Pod, a.Why)
		if a.Slight {
			text += " (slight)"
		}
		all = append(all, strings.TrimSpace(text+" "+a.Err))
	}
	for _, t := range r.Zeros.Targets {
		all = append(all, "zeros of "+t.Labels.Get("pod"))
	}
	return slices.Compact(all)
}

func TestNarrow(t *testing.T) {
	web := target("shop", "web", since(3600))
	db := target("shop", "db", since(3600))
	foreign := target("bank", "web", since(3600))
	remote := web
	remote.Remote = true
	withWeb := cluster{recent: []history.Target{web}}
	gap := period.Set{since(120)}
	wholeGap := coverage.Absence{Source: "scrape", Node: nodeName, From: now - 120, To: now + 1, Why: "a gap"}
	webMiss := eval.Miss{Target: coverage.Target{Namespace: "shop", Job: "web", Pod: "web"}, Lacking: period.Set{between(80, -1)}}
	lost := func(why string) coverage.Coverage {
		c := responded()
		c.Lost = []coverage.Absence{{Node: nodeName, From: now - 200, To: now - 100, Why: why}}
		return c
	}
	for name, tt := range map[string]struct {
		cluster
		operation *eval.Operation // nil for the metric queue, now
		before    coverage.Coverage
		reply     Reply
		want      []string
	}{
		"all scrapes were made": {cluster: withWeb, before: responded(), reply: reports(nil)},

		"a gap without a selected target": {
			cluster: cluster{recent: []history.Target{db, foreign}}, before: responded(wholeGap), reply: reports(gap),
		},
		"a miss that the node reports": {
			before: responded(wholeGap), reply: reports(gap, webMiss), want: []string{"web: " + whyNoAgent},
		},
		"a target that began in a gap": {
			cluster: cluster{recent: []history.Target{target("shop", "web", since(100))}}, before: responded(wholeGap), reply: reports(gap),
			want: []string{"web: " + whyNoAgent},
		},
		"a target that is not overdue yet": {
			cluster: cluster{recent: []history.Target{target("shop", "web", since(20))}}, before: responded(wholeGap), reply: reports(gap),
		},

		"a refused target": {
			cluster: cluster{logged: []history.Target{refused(web)}}, before: responded(), reply: reports(nil), want: []string{"web: refused"},
		},
		"a refused target without the metric": {
			cluster: cluster{logged: []history.Target{refused(db)}}, before: responded(), reply: reports(nil),
		},
		"a refused target of another namespace": {
			cluster: cluster{logged: []history.Target{refused(foreign)}}, before: responded(), reply: reports(nil),
		},
		"a refused target that may report on this namespace": {
			cluster: cluster{logged: []history.Target{refused(trusted(foreign))}}, before: responded(), reply: reports(nil),
			want: []string{": " + WhyHidden},
		},
		"a refused target on a node without an agent": {
			cluster: cluster{logged: []history.Target{refused(web)}}, want: []string{"web: refused"},
		},

		"a dead agent without a selected target": {cluster: cluster{recent: []history.Target{db}}, before: failed(coverage.Dead)},
		"a dead agent with a selected target":    {cluster: withWeb, before: failed(coverage.Dead), want: []string{"web: " + whyNoResponse}},
		"a failed request": {
			cluster: withWeb, before: failed(coverage.OverBudget), want: []string{"node: over_budget", "web: " + whyNoResponse + " over_budget"},
		},
		"a node that Kubernetes reports as down": {
			cluster:   cluster{recent: []history.Target{web}, logged: []history.Target{web}, down: period.Set{since(1800)}},
			operation: instant("up", 0), before: failed(coverage.Dead), want: []string{"zeros of web"},
		},
		"a node that is reported as down, but responds": {
			cluster:   cluster{recent: []history.Target{web}, logged: []history.Target{web}, down: period.Set{since(1800)}},
			operation: instant("up", 0), before: failed(coverage.Truncated), reply: Reply{Interrupted: true},
			want: []string{"node: truncated", "web: " + whyNoResponse + " truncated"},
		},
		"a dead agent before the recent targets": {operation: instant("queue", 1800), before: failed(coverage.Dead), want: []string{"node: dead"}},

		"a node that went down while no aggregator ran": {
			cluster: cluster{remote: []history.Target{remote}, down: period.Set{since(100)}, breaks: period.Set{between(200, 5)}},
			before:  failed(coverage.Dead), want: []string{"web: " + whyUnobserved},
		},

		"a recent loss without a selected target": {before: lost(coverage.NoCopy), reply: reports(nil)},
		"expired time": {before: lost(coverage.Expired), reply: reports(nil), want: []string{"lost: " + coverage.Expired}},
		"a wrong clock without a selected target": {before: lost(coverage.WrongClock), reply: reports(nil)},
		"a wrong clock with a selected target": {
			cluster: withWeb, before: lost(coverage.WrongClock), reply: reports(nil), want: []string{"lost: " + coverage.WrongClock},
		},

		"a gap of an agent of ddd9cfb": {
			cluster: cluster{recent: []history.Target{db}}, before: responded(wholeGap), reply: Reply{Delivered: true}, want: []string{": a gap"},
		},
		"a refused target beside an agent of ddd9cfb": {
			cluster: cluster{logged: []history.Target{refused(web)}}, before: responded(), reply: Reply{Delivered: true}, want: []string{"web: refused"},
		},
		"an agent of ddd9cfb without a gap": {cluster: withWeb, before: responded(), reply: Reply{Delivered: true}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := cmp.Or(tt.operation, instant("queue", 0))
				checker, node := tt.checker(o)
				c := tt.before
				result := checker.Narrow(&c, o, node, tt.reply)
				if got := describe(&c, result); !slices.Equal(got, tt.want) {
					t.Errorf("got %q, want %q", got, tt.want)
				}
				if want := len(tt.before.Missing) > 0; c.Provisional != want {
					t.Errorf("Provisional is %t, want %t", c.Provisional, want)
				}
				if c.Expected != 1 || c.Answered+len(c.Missing) != 1 {
					t.Errorf("the node is not counted once: %+v", c)
				}
			})
		})
	}
}

func TestOutageOmitsTheLongestLabels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		long := target("shop", strings.Repeat("x", maxOutageBytes/2), since(3600))
		c := cluster{logged: []history.Target{long, target("shop", "web", since(3600))}, down: period.Set{since(1800)}}
		checker, node := c.checker(instant("up", 0))
		outage, omitted := checker.Outage(node)
		if len(outage.Targets) != 1 || outage.Targets[0].Labels.Get("job") != "web" || len(omitted) != 1 {
			t.Errorf("the outage has %d targets, and omits %d; want web, and the other", len(outage.Targets), len(omitted))
		}
	})
}
