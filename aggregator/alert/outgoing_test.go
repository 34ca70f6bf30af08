package alert

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
)

// endsAtEight is a timeline for [scenario] whose alert fires from minute 5 to minute 8.
const endsAtEight = "xxxxxxxx."

// The successor cannot reach the alert's node, so only the store can show that the alert has ended.
func TestEndIsStoredBeforeItIsSent(t *testing.T) {
	for name, prepare := range map[string]func(*Env){
		"in the usual case": func(*Env) {},
		"between the periodic writes": func(env *Env) {
			groups := env.Rules.Groups()
			groups[0].Interval = 30 * time.Second
			env.Evaluator = evaluatorFunc(func(q promql.Query) promql.BatchResult {
				q.Time = q.Time.Add(-30 * time.Second)
				if q.Time.Before(minute(0)) {
					q.Time = minute(0)
				}
				return following(endsAtEight)(q)
			})
		},
		"after a conflict": func(env *Env) { env.Store = &contended{Store: env.Store} },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				env, in := scenario(endsAtEight), new(inbox)
				prepare(&env)
				_, kill := start(t, Config{}, env, in)
				after(8)
				time.Sleep(35 * time.Second)
				kill()
				in.expect(t, "A 5-", "A 5-8")
				env.Evaluator = following("?")
				start(t, Config{}, env, in)
				after(30)
				in.expect(t, "A 5-", "A 5-8")
			})
		})
	}
}

// A contended store has another writer, which precedes every second write with the old content.
type contended struct {
	sharedstate.Store
	writes int
}

func (s *contended) Save(ctx context.Context, content []byte, version string) error {
	s.writes++
	if s.writes%2 == 1 {
		old, _, err := s.Load(ctx)
		if err != nil {
			return err
		}
		if err := s.Store.Save(ctx, old, version); err != nil {
			return err
		}
	}
	return s.Store.Save(ctx, content, version)
}

// The store fails while the alert ends, so it still has the alert as firing when the successor reads it.
func TestSuccessorEvaluatesBeforeItSends(t *testing.T) {
	for second := 5; second < 60; second += 10 {
		t.Run(fmt.Sprintf("killed after %d s", second), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				env, in := scenario(endsAtEight), new(inbox)
				cutOff := env
				cutOff.Store = link{env.Store, func() bool { return minuteOf(time.Now()) >= 7 }}
				_, kill := start(t, Config{}, cutOff, in)
				time.Sleep(time.Until(minute(8).Add(testDelay + time.Duration(second)*time.Second)))
				kill()
				start(t, Config{}, env, in)
				after(12)
				// The successor has its own time for the end, which is the time of its first evaluation.
				end := minuteOf(minute(9).Add(testDelay + time.Duration(second)*time.Second))
				in.expect(t, "A 5-", "A 5-8", fmt.Sprint("A 5-", end))
			})
		})
	}
}

// The store fails from before the end until after the successor's first evaluation.
func TestLateRestoreIsUnconfirmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		env, in := scenario(endsAtEight), new(inbox)
		env.Rules.Groups()[0].Interval = 2 * time.Minute
		env.Store = link{env.Store, func() bool { return minuteOf(time.Now()) >= 7 && minuteOf(time.Now()) < 15 }}
		_, kill := start(t, Config{}, env, in)
		after(11)
		kill()
		start(t, Config{}, env, in)
		after(25)
		in.expect(t, "A 6-", "A 6-8", "A 6-16")
	})
}

// The batch of a faster group ends after the successor's first evaluation of the alert's rule became due.
func TestLongBatchConfirmsNothingEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		env, in := scenario(endsAtEight), new(inbox)
		cutOff := env
		cutOff.Store = link{env.Store, func() bool { return minuteOf(time.Now()) >= 7 }}
		_, kill := start(t, Config{}, cutOff, in)
		time.Sleep(time.Until(minute(10).Add(5 * time.Second)))
		kill()

		fast := rule.Group{Name: "fast", Interval: 10 * time.Second, Rules: []rule.Rule{{Alert: "B", Expr: "kube_node_info"}}}
		env.Rules = &fixedRules{groups: append(env.Rules.Groups(), fast)}
		env.Evaluator = evaluatorFunc(func(q promql.Query) promql.BatchResult {
			if q.Time.Equal(minute(11).Add(-10 * time.Second)) {
				time.Sleep(20 * time.Second)
			}
			return answer(lacking(3))
		})
		start(t, Config{}, env, in)
		after(13)
		in.expect(t, "A 5-", "A 5-8", "A 5-11")
	})
}

// The store has the first end, but not the second start.
func TestRestoredEndIsUnconfirmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		env, in := scenario("xxx.x"), new(inbox)
		env.Rules.Groups()[0].Rules[0].For = 0
		cutOff := env
		cutOff.Store = link{env.Store, func() bool { return minuteOf(time.Now()) >= 4 }}
		_, kill := start(t, Config{}, cutOff, in)
		time.Sleep(time.Until(minute(5).Add(5 * time.Second)))
		kill()
		start(t, Config{}, env, in)
		after(10)
		in.expect(t, "A 0-", "A 0-3", "A 4-", "A 6-")
	})
}

// The second aggregator has seen the condition end later, and would keep the alert firing for longer.
func TestKeptAlertIsNotRevived(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		env, in := scenario(endsAtEight), new(inbox)
		group := &env.Rules.Groups()[0]
		group.Interval, group.Rules[0].KeepFiringFor = 30*time.Second, 150*time.Second
		start(t, Config{}, env, in)
		time.Sleep(time.Until(minute(8).Add(10 * time.Second)))
		env.Evaluator = delayed(time.Second, following(endsAtEight))
		start(t, Config{}, env, in)
		after(20)
		if last := in.latest(); len(last) != 1 || last[0].State != Inactive {
			t.Errorf("last notification = %+v, want the end", last)
		}
		if slices.Contains(in.recorded()[1:], "A 5-") {
			t.Errorf("the alert fired again: %q", in.recorded())
		}
	})
}

// The aggregators disagree about a short alert while another is held, and a group runs every second.
func TestHeldAlertCausesNoExtraWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		env, in := scenario("xxxxxx?"), new(inbox)
		fast := rule.Group{Name: "fast", Interval: time.Second, Rules: []rule.Rule{{Alert: "B", Expr: "kube_node_info"}}}
		env.Rules = &fixedRules{groups: append(env.Rules.Groups(), fast)}
		for _, timeline := range []string{"......x.", "."} {
			env.Evaluator = evaluatorFunc(func(q promql.Query) promql.BatchResult {
				if q.Text == "kube_node_info" {
					return following(timeline)(q)
				}
				return following("xxxxxx?")(q)
			})
			start(t, Config{}, env, in)
		}
		store := env.Store.(*sharedstate.Memory)
		after(8)
		before := store.Writes()
		after(18)
		if n := store.Writes() - before; n > 20 {
			t.Errorf("%d writes in 10 minutes, want at most one per aggregator and minute", n)
		}
	})
}

func TestRestoredAlertDoesNotWaitForASlowRule(t *testing.T) {
	for name, c := range map[string]struct {
		timeline string
		unloaded bool
		want     string
	}{
		"firing":        {timeline: "x", want: "A 5-"},
		"resolved":      {timeline: endsAtEight, want: "A 5-8"},
		"unloaded rule": {timeline: "x", unloaded: true, want: "A 5-"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				env, in := scenario(c.timeline), new(inbox)
				_, kill := start(t, Config{}, env, new(inbox))
				after(9)
				kill()
				if c.unloaded {
					env.Rules = &fixedRules{incomplete: true}
				}
				start(t, Config{Interval: time.Hour}, env, in)
				after(10)
				in.expect(t)
				after(12)
				in.expect(t, c.want)
			})
		})
	}
}

func TestConfirmedAlertSupersedesItsUnconfirmedTwin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		env, in := scenario("x"), new(inbox)
		twin := []rule.Rule{{Alert: "A", Expr: "kube_pod_created"}}
		var groups []rule.Group
		for i := range 8 {
			groups = append(groups, rule.Group{Name: fmt.Sprint("hourly-", i), Interval: time.Hour, Rules: twin})
		}
		env.Rules = &fixedRules{groups: append(groups, rule.Group{Name: "frequent", Rules: twin})}
		_, kill := start(t, Config{}, env, in)
		after(2)
		kill()
		start(t, Config{}, env, in)
		after(3)
		if got := in.latest(); len(got) != 1 || got[0].Unconfirmed {
			t.Errorf("last notification = %+v, want the alert of the rule that was evaluated", got)
		}
	})
}
