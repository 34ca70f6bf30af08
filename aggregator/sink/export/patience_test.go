package export

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

func missingNodes(names ...string) (l lacks) {
	for _, name := range names {
		l.addNode(name)
	}
	return l
}

func failedQuery(subject string) (l lacks) {
	l.addFailure(subject, errors.New("timeout"))
	return l
}

func TestPatience(t *testing.T) {
	const never = 0
	for name, c := range map[string]struct {
		previous, current   lacks
		minuteAge, claimAge time.Duration
		// want is the first attempt that is accepted. No time passes between the attempts.
		want int
	}{
		"complete":                    {want: 1},
		"a lack that cannot pass":     {current: lacks{why: "a source is off"}, want: 1},
		"a node has just gone":        {current: missingNodes("a"), minuteAge: maxWait - time.Second, claimAge: time.Hour, want: never},
		"a node was awaited":          {current: missingNodes("a"), minuteAge: maxWait, claimAge: maxWait, want: minAttempts},
		"an old minute, a new claim":  {current: missingNodes("a"), minuteAge: time.Hour, claimAge: maxWait - time.Second, want: never},
		"a node is still missing":     {previous: missingNodes("a", "b"), current: missingNodes("a"), want: 1},
		"a second node has gone":      {previous: missingNodes("a"), current: missingNodes("a", "b"), want: never},
		"a query has begun to fail":   {previous: failedQuery("up"), current: failedQuery("ALERTS"), claimAge: time.Hour, want: never},
		"a query still fails":         {previous: failedQuery("up"), current: failedQuery("up"), want: 1},
		"a query fails in a backfill": {current: failedQuery("up"), minuteAge: time.Hour, claimAge: time.Hour, want: minAttempts},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				// The attempts for the previous batch must not count.
				p := patience{began: time.Now().Add(-c.claimAge), attempts: minAttempts}
				p.finish(c.previous)
				got := never
				for attempt := 1; attempt <= 2*minAttempts; attempt++ {
					if p.accepts(c.current, time.Now().Add(-c.minuteAge).Unix()) {
						got = attempt
						break
					}
				}
				if got != c.want {
					t.Errorf("the first accepted attempt is %d, want %d", got, c.want)
				}
			})
		})
	}
}

func TestLacksOfResult(t *testing.T) {
	deadNode := coverage.Coverage{Expected: 1, Missing: []coverage.Missing{{Node: "a", Outcome: coverage.Dead}}}
	sampleGap := coverage.Coverage{Gaps: []coverage.Missing{{Node: "a", Outcome: coverage.NoSamples}}}
	sourceOff := coverage.Coverage{Uncollected: []coverage.Absence{{Source: "host", To: 60, Off: true, Why: "the source was off"}}}
	unread := coverage.Coverage{Uncollected: []coverage.Absence{{Source: "host", To: 60, Off: true, MayBeUnread: true, Why: "the agent is new"}}}
	unscraped := coverage.Coverage{Uncollected: []coverage.Absence{{Source: "scrape", To: 60, Why: "the agent was down"}}}
	for name, c := range map[string]struct {
		result         promql.Result
		agentsSeries   string
		isEmpty        bool
		wantIncomplete bool
		wantNodes      []string
	}{
		"complete":                       {},
		"a dead node":                    {result: promql.Result{Coverage: deadNode}, wantIncomplete: true, wantNodes: []string{"a"}},
		"a gap in the samples":           {result: promql.Result{Coverage: sampleGap}},
		"a source is off":                {result: promql.Result{Coverage: sourceOff}, isEmpty: true},
		"a source is off on some nodes":  {result: promql.Result{Coverage: sourceOff}, wantIncomplete: true},
		"a source may be unread":         {result: promql.Result{Coverage: unread}, isEmpty: true, wantIncomplete: true},
		"missed scrapes":                 {result: promql.Result{Coverage: unscraped}, isEmpty: true, wantIncomplete: true},
		"missed scrapes that agents own": {result: promql.Result{Coverage: unscraped}, agentsSeries: "up"},
		"a failed rule":                  {result: promql.Result{FailedRules: map[recording.ID]bool{{Name: "a:b"}: true}}, wantIncomplete: true},
	} {
		t.Run(name, func(t *testing.T) {
			var l lacks
			l.addResult(query{subject: "the subject", agentsSeries: c.agentsSeries}, &c.result, c.isEmpty)
			if isIncomplete := strings.HasPrefix(l.why, "the subject: "); isIncomplete != c.wantIncomplete {
				t.Errorf("the reason is %q, want one: %t", l.why, c.wantIncomplete)
			}
			if got := slices.Sorted(maps.Keys(l.nodes)); !slices.Equal(got, c.wantNodes) {
				t.Errorf("the awaited nodes are %v, want %v", got, c.wantNodes)
			}
		})
	}
}
