package alert

import (
	"crypto/rand"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
)

// scenario has one rule that waits 5 minutes. Each character of timeline is a minute: the condition holds
// on node a (x), does not hold (.), or the node is missing (?). The last character repeats.
func scenario(timeline string) Env {
	return Env{
		Rules: rulesOf(rule.Rule{Alert: "A", Expr: "kube_pod_created", For: 5 * time.Minute, Annotations: map[string]string{"summary": "on {{$labels.node}}"}}),
		Store: new(sharedstate.Memory), Evaluator: following(timeline),
	}
}

func following(timeline string) evaluatorFunc {
	return func(q promql.Query) promql.BatchResult {
		switch timeline[min(minuteOf(q.Time), len(timeline)-1)] {
		case 'x':
			return answer(lacking(3), "node=a")
		case '?':
			return answer(lacking(3, "a"))
		}
		return answer(lacking(3))
	}
}

// delayed returns an evaluator whose queries take some time.
func delayed(d time.Duration, f evaluatorFunc) evaluatorFunc {
	return func(q promql.Query) promql.BatchResult {
		time.Sleep(d)
		return f(q)
	}
}

func TestKilledInTurn(t *testing.T) {
	for offset := range 6 {
		synctest.Test(t, func(t *testing.T) {
			env, in := scenario("..xxxxxxxxxx...xxxxxxxx."), new(inbox)
			var kills [2]func()
			for i := range kills {
				_, kills[i] = start(t, Config{}, env, in)
			}
			time.Sleep(time.Duration(offset)*25*time.Second + time.Second)
			for i := 0; minuteOf(time.Now()) < 45; i = 1 - i {
				time.Sleep(130 * time.Second)
				kills[i]()
				time.Sleep(20 * time.Second)
				_, kills[i] = start(t, Config{}, env, in)
			}
			in.expect(t, "A 7-", "A 7-12", "A 20-", "A 20-23")
			if n := env.Store.(*sharedstate.Memory).Writes(); n > 12 {
				t.Errorf("%d writes for 7 changes", n)
			}
		})
	}
}

func TestRestartOfAll(t *testing.T) {
	for name, c := range map[string]struct {
		timeline      string
		kill, restart int
		want          []string
	}{
		"pending":                 {"xxxxxxxxxx.", 1, 3, []string{"A 5-", "A 5-10"}},
		"firing":                  {"xxxxxxxxxxxx.", 6, 8, []string{"A 5-", "A 5-12"}},
		"ends while all are down": {"xxxxxxxx.", 6, 10, []string{"A 5-", "A 5-11"}},
		"resolved":                {"xxxxxxx.", 7, 9, []string{"A 5-", "A 5-7"}},
		"held for a dead node":    {"xxxxxxx?????????????.", 9, 12, []string{"A 5-", "A 5-20"}},
		"pending, two hours down": {"x", 1, 120, []string{"A 126-"}},
		"firing, two hours down":  {"x", 6, 120, []string{"A 5-"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				env, in := scenario(c.timeline), new(inbox)
				_, first := start(t, Config{}, env, in)
				_, second := start(t, Config{}, env, in)
				after(c.kill)
				first()
				second()
				after(c.restart)
				start(t, Config{}, env, in)
				start(t, Config{}, env, in)
				after(c.restart + 10)
				in.expect(t, c.want...)
				if got := in.latest(); len(got) != 1 || got[0].Annotations.Get("summary") != "on a" {
					t.Errorf("last notification = %v, want the alert with its annotations", got)
				}
			})
		})
	}
}

func TestLateStoreGivesEarlierStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		env, in := scenario("x"), new(inbox)
		start(t, Config{}, env, in)
		after(6)
		env.Store = link{env.Store, func() bool { return minuteOf(time.Now()) < 9 }}
		late, _ := start(t, Config{}, env, in)
		after(8)
		if a := late.Alerts(nil); len(a) != 1 || a[0].State != Pending || !strings.Contains(fmt.Sprint(late.page().Problems), errDown.Error()) {
			t.Errorf("without the store: alerts %v, problems %q", a, late.page().Problems)
		}
		after(9)
		if a := late.Alerts(nil); len(a) != 1 || !a[0].ActiveAt.Equal(minute(0)) || len(late.page().Problems) > 0 {
			t.Errorf("with the store: alerts %v, problems %q", a, late.page().Problems)
		}
		after(20)
		in.expect(t, "A 5-")
	})
}

// The alert ends during an outage of the store. A successor restores it before the survivor can write, and
// would hold it, because it cannot reach the node.
func TestRestartDuringOutage(t *testing.T) {
	for name, c := range map[string]struct {
		timeline string
		// The outage begins at minute 7, and ends after the evaluation of this minute.
		end int
	}{
		"the survivor has the end":            {endsAtEight, 12},
		"the survivor has forgotten the end":  {endsAtEight, 30},
		"the survivor has it pending again":   {"xxxxxxxx...xx.", 12},
		"the survivor has dropped it pending": {"xxxxxxxx..x.", 12},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				env, in := scenario(c.timeline), new(inbox)
				var down atomic.Bool
				survivor := env
				survivor.Store = link{env.Store, down.Load}
				start(t, Config{}, survivor, in)
				after(7)
				down.Store(true)
				after(c.end)
				env.Evaluator = delayed(time.Second, following("?"))
				successor, _ := start(t, Config{}, env, in)
				synctest.Wait()
				down.Store(false)
				time.Sleep(25 * time.Second)
				if a := successor.Alerts(nil); len(a) > 0 && a[0].State == Firing {
					t.Errorf("the successor has %v", a)
				}
				after(c.end + 10)
				in.expect(t, "A 5-", "A 5-8")
			})
		})
	}
}

func TestAggregatorsDisagree(t *testing.T) {
	for name, c := range map[string]struct {
		first, second string
		want          []string
	}{
		"one loses the node":       {"xxxxxxxxxx.", "xxxxxxx?", []string{"A 5-", "A 5-10"}},
		"one never has the node":   {"xxxxxxxxxx.", "?", []string{"A 5-", "A 5-10"}},
		"one never has the series": {"x", ".", []string{"A 5-"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				env, in := scenario(c.first), new(inbox)
				start(t, Config{}, env, in)
				// Posts that are sent at the same instant can cross; see docs/design.md.
				env.Evaluator = delayed(time.Second, following(c.second))
				second, _ := start(t, Config{}, env, in)
				after(60)
				in.expect(t, c.want...)
				if a := second.Alerts(nil); len(a) > 0 {
					t.Errorf("the second aggregator still has %v", a)
				}
			})
		})
	}
}

func TestStoredAlertsWaitForTheirRule(t *testing.T) {
	for name, returns := range map[string]bool{"rule returns": true, "rule is gone": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				env, in := scenario("x"), new(inbox)
				_, kill := start(t, Config{}, env, in)
				after(6)
				kill()
				groups, rules := env.Rules.Groups(), &fixedRules{incomplete: true}
				env.Rules = rules
				start(t, Config{}, env, in)
				after(10)
				in.expect(t, "A 5-")
				want := []string{"A 5-"}
				if !returns {
					groups, want = nil, append(want, "A 5-10")
				}
				rules.set(groups)
				after(15)
				in.expect(t, want...)
			})
		})
	}
}

func TestUnreadableStore(t *testing.T) {
	later, err := (&document{Format: format + 1}).encode(sharedstate.MaxContent)
	if err != nil {
		t.Fatal(err)
	}
	for name, content := range map[string][]byte{"damaged": []byte("junk"), "later": later} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				env, in := scenario("x"), new(inbox)
				if err := env.Store.Save(t.Context(), content, "0"); err != nil {
					t.Fatal(err)
				}
				start(t, Config{}, env, in)
				after(6)
				in.expect(t, "A 5-")
				if replaced := env.Store.(*sharedstate.Memory).Writes() > 1; replaced != (name == "damaged") {
					t.Errorf("replaced = %v", replaced)
				}
			})
		})
	}
}

func TestStoredStatesAreBounded(t *testing.T) {
	d := document{Format: format, Rules: map[string]storedRule{}}
	for key, n := range map[string]int{"small": 2, "large": 1000} {
		var r storedRule
		for range n {
			r.Alerts = append(r.Alerts, storedAlert{Labels: labels.FromStrings("pod", rand.Text()), Annotations: labels.FromStrings("summary", rand.Text())})
		}
		d.Rules[key] = r
	}
	const limit = 8 << 10
	content, err := d.encode(limit)
	if err != nil || len(content) > limit {
		t.Fatalf("%d bytes, %v", len(content), err)
	}
	got, err := decode(content)
	if large := len(got.Rules["large"].Alerts); err != nil || len(got.Rules["small"].Alerts) != 2 || large == 0 || large+got.Omitted != 1000 {
		t.Errorf("%d and %d alerts, %d omitted, %v", len(got.Rules["small"].Alerts), large, got.Omitted, err)
	}
}
