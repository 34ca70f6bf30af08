package history

import (
	"fmt"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/changelog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/query/coverage"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// minute returns the time n minutes after the start of a synctest bubble.
func minute(n int) time.Time { return time.Date(2000, 1, 1, 0, n, 0, 0, time.UTC) }

func minutes(from, to int) period.Period {
	return period.Period{From: minute(from).Unix(), To: minute(to).Unix()}
}

func only(namespace string) func(string) bool {
	return func(name string) bool { return name == namespace }
}

// record passes on the alerts of a minute, with the delay of an evaluation.
func record(w *Writer, n int, alerts ...alert.Alert) {
	time.Sleep(time.Until(minute(n).Add(30 * time.Second)))
	w.Record(minute(n), alerts, true)
}

func pendingSince(n int, pairs ...string) alert.Alert {
	return alert.Alert{Labels: labels.FromStrings(pairs...), State: alert.Pending, ActiveAt: minute(n), Interval: time.Minute}
}

func TestEpisodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := changelog.New(changelog.Config{})
		w := NewWriter(log, silence.NewIndex(log))
		w.Record(minute(0), nil, false)
		record(w, 5, pendingSince(5, "namespace", "shop"))
		record(w, 6)
		a := pendingSince(8, "namespace", "shop")
		record(w, 8, a)
		a.ActiveAt = minute(7) // the start of another aggregator
		twin := a
		a.State = alert.Firing
		a.FiredAt = minute(9)
		record(w, 9, twin, a)
		a.State = alert.Inactive
		a.ResolvedAt = minute(11)
		record(w, 12, a)
		record(w, 30)

		got := Reader{log}.Read(minutes(0, 30), only("shop"))
		want := []Episode{{Period: minutes(5, 6)}, {Period: minutes(7, 11), Firing: period.Of(minutes(9, 11))}}
		if fmt.Sprint(got.Episodes[a.Labels]) != fmt.Sprint(want) || !reflect.DeepEqual(got.Unrecorded, period.Of(minutes(0, 5))) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestFlappingCutsOnlyItsNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := changelog.New(changelog.Config{Budget: 1 << 20})
		log.Replace(state.KindEvent, nil)
		for i := range 2000 { // They nearly fill the budget.
			log.AddEvent(state.Event{UID: fmt.Sprint(i), Object: state.Ref{Kind: state.KindJob, Name: fmt.Sprint(i)}})
		}
		w := NewWriter(log, silence.NewIndex(log))
		record(w, 0, pendingSince(0, "namespace", "shop"), pendingSince(0, "node", "a"))
		const end = 2000
		for n := 1; n < end; n++ {
			record(w, n, pendingSince(n, "namespace", "noisy", "id", fmt.Sprint(n)))
		}

		r := Reader{log}
		for _, namespace := range []string{"shop", ""} {
			if got := r.Read(minutes(0, end), only(namespace)); len(got.Episodes) != 1 || len(got.absences()) > 0 {
				t.Errorf("the namespace %q has %v", namespace, got)
			}
		}
		noisy := r.Read(minutes(0, end), only("noisy"))
		kept := len(noisy.Episodes)
		if kept < 100 || kept > 200 || noisy.Cut["noisy"] != minutes(0, end-kept) {
			t.Errorf("%d alerts are kept, and the cuts are %v", kept, noisy.Cut)
		}
		_, absent := r.Series(journal.Selection{Period: minutes(0, end), Namespace: only("noisy")})
		if len(absent) != 1 || absent[0].Why != coverage.WhyAlertsCut {
			t.Errorf("ALERTS reports %v", absent)
		}
		if recent := r.Read(minutes(end-kept, end), only("noisy")); len(recent.Cut) > 0 {
			t.Errorf("the time after the cut reports %v", recent.Cut)
		}
		if events, _ := log.KindLog(state.KindEvent, nil); len(events.Events) != 2000 {
			t.Errorf("%d events are left", len(events.Events))
		}
	})
}

func TestOnlyEndedEpisodesExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := changelog.New(changelog.Config{})
		go log.Run(t.Context(), func() time.Duration { return time.Hour })
		w := NewWriter(log, silence.NewIndex(log))
		lasting := pendingSince(0, "node", "a")
		record(w, 0, lasting, pendingSince(0, "node", "b"))
		record(w, 5, lasting)
		record(w, 70, lasting)
		got := Reader{log}.Read(minutes(0, 70), only(""))
		if len(got.Episodes) != 1 || got.Episodes[lasting.Labels] == nil || got.Unrecorded.Seconds()/60 != 5 {
			t.Errorf("got %v", got)
		}
	})
}
