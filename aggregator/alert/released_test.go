package alert

import (
	"errors"
	"log/slog"
	"os"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert/rule"
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
)

// The alerts that a release stored are restored to their rules, and are written again as the release reads them.
func TestReleasedStates(t *testing.T) {
	released.Since(t, released.FirstWithCopies, testReleasedStates)
}

func testReleasedStates(t *testing.T, v released.Version) {
	recorded := v.ConfigMaps(t)
	content := recorded.Content(t, "rollcall-alerts")
	t.Chdir(t.TempDir()) // The path of its file is part of a rule's key.
	if err := os.WriteFile("rules.yaml", []byte(recorded.Rules), 0o600); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		released.SleepUntil(recorded.Time)
		store := new(sharedstate.Memory)
		if err := store.Save(t.Context(), content, "0"); err != nil {
			t.Fatal(err)
		}
		// Alerts keep their state while their rule fails, so all of them come from the store.
		failing := evaluatorFunc(func(promql.Query) promql.BatchResult { return promql.BatchResult{Err: errors.New("no data")} })
		rules := rule.NewLoader(rule.Config{Paths: []string{"rules.yaml"}}, slog.New(slog.DiscardHandler))
		m, _ := start(t, Config{}, Env{Rules: rules, Store: store, Evaluator: failing}, new(inbox))
		time.Sleep(2 * DefaultInterval)
		synctest.Wait()

		var got []released.Alert
		for _, a := range m.Alerts(func(string) bool { return true }) {
			annotations := a.Annotations.Map()
			delete(annotations, "evaluation_note") // It reports the failure.
			got = append(got, released.Alert{Labels: a.Labels.Map(), Annotations: annotations, State: string(a.State), ActiveAt: a.ActiveAt.UTC().Format(time.RFC3339)})
		}
		byLabels := func(a, b released.Alert) int {
			return labels.Compare(labels.FromMap(a.Labels), labels.FromMap(b.Labels))
		}
		slices.SortFunc(got, byLabels)
		slices.SortFunc(recorded.Alerts, byLabels)
		if !reflect.DeepEqual(got, recorded.Alerts) {
			t.Errorf("got the alerts\n%v\nwant\n%v", got, recorded.Alerts)
		}
	})

	d, err := decode(content)
	if err != nil {
		t.Fatal(err)
	}
	written, err := d.encode(sharedstate.MaxContent)
	if err != nil {
		t.Fatal(err)
	}
	if m := released.MissingInGzip(t, content, written); m != "" {
		t.Errorf("the states are written differently: %s", m)
	}
}
