package simulated

import (
	"slices"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/e2e/harness/paging"
	"github.com/rollcall-metrics/rollcall/pkg/testing/testenv"
)

func TestOutagesPageAndOrdinaryLifeDoesNot(t *testing.T) { withFirstSeeds(t, testPaging) }

func TestOutagesPageAndOrdinaryLifeDoesNot_Slow(t *testing.T) {
	testenv.Slow(t, "tries more seeds")
	withSeeds(t, *firstSeed+*seeds, 30, testPaging)
}

func testPaging(t *testing.T, seed uint64) {
	record := recordStory(t, seed)
	for _, v := range paging.Judge(record) {
		t.Error(record.Explain(v))
	}
}

func TestJudgeOfAlertsCanFail(t *testing.T) {
	t.Parallel()
	record := recordStory(t, 1)
	page := firstPage(t, record)
	down := paging.Subject{Namespace: page.Alerts[0].Labels["namespace"], Name: page.Alerts[0].Labels["workload"]}
	for name, tt := range map[string]struct {
		spoil func(*paging.Record)
		want  paging.Promise
	}{
		"no message": {func(r *paging.Record) { r.Messages = nil }, paging.FailureFires},
		"late messages": {func(r *paging.Record) {
			for i := range r.Messages {
				r.Messages[i].At += 3 * time.Minute
			}
		}, paging.FailureFires},
		"each alert is resolved at once": {func(r *paging.Record) {
			r.Messages = nil
			for _, m := range record.Messages {
				r.Messages = append(r.Messages, m, withStatus(m, "resolved"))
			}
		}, paging.NoFalseEnd},
		"page before the failure": {func(r *paging.Record) {
			r.Messages = slices.Insert(r.Messages, 0, paging.Message{At: time.Minute, Receiver: page.Receiver, Alerts: page.Alerts})
		}, paging.NoFalseAlarm},
		"empty lists": {func(r *paging.Record) {
			for i := range r.Lists {
				r.Lists[i].Problems = nil
			}
		}, paging.FailureIsListed},
		"lists lag by three minutes": {func(r *paging.Record) {
			for i := range r.Lists {
				r.Lists[i].At += 3 * time.Minute
			}
			r.Lists = slices.DeleteFunc(r.Lists, func(l paging.List) bool { return l.At > r.Length })
		}, paging.RecoveryIsShown},
		"no alert is resolved": {func(r *paging.Record) {
			for i, m := range r.Messages {
				r.Messages[i] = withStatus(m, "firing")
			}
		}, paging.RecoveryIsShown},
		"page despite a silence": {func(r *paging.Record) {
			r.Silences = append(slices.Clone(r.Silences), &paging.Silence{Subject: down, Span: paging.Span{To: r.Length}})
		}, paging.SilenceIsPrecise},
	} {
		t.Run(name, func(t *testing.T) {
			spoiled := *record
			spoiled.Messages = slices.Clone(record.Messages)
			spoiled.Lists = slices.Clone(record.Lists)
			tt.spoil(&spoiled)
			violations := paging.Judge(&spoiled)
			if !slices.ContainsFunc(violations, func(v paging.Violation) bool { return v.Promise == tt.want }) {
				t.Errorf("got %v, want a violation of promise %s", violations, tt.want)
			}
		})
	}
}

// firstPage returns the first message about a workload that is down.
func firstPage(t *testing.T, r *paging.Record) paging.Message {
	i := slices.IndexFunc(r.Messages, func(m paging.Message) bool { return m.Alerts[0].Labels["alertname"] == "WorkloadDown" })
	if i < 0 {
		t.Fatal("the story has no outage: choose another seed")
	}
	return r.Messages[i]
}

// withStatus returns a message in which all alerts have a status.
func withStatus(m paging.Message, status string) paging.Message {
	m.Alerts = slices.Clone(m.Alerts)
	for i := range m.Alerts {
		m.Alerts[i].Status = status
	}
	return m
}
