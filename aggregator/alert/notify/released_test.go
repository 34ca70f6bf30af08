package notify

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/shared"
	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
)

// With the ledger of a release, an aggregator sends the messages that wait, and reports no alert again.
func TestReleasedLedger(t *testing.T) {
	released.Since(t, released.FirstWithCopies, testReleasedLedger)
}

func testReleasedLedger(t *testing.T, v released.Version) {
	recorded := v.ConfigMaps(t)
	content := recorded.Content(t, "rollcall-notifications")
	var alerts []alert.Alert
	for _, a := range recorded.Alerts {
		activeAt, err := time.Parse(time.RFC3339, a.ActiveAt)
		if err != nil {
			t.Fatal(err)
		}
		if a.State == string(alert.Firing) { // Their rules do not wait.
			alerts = append(alerts, alert.Alert{Labels: labels.FromMap(a.Labels), State: alert.Firing, FiredAt: activeAt, Interval: time.Minute})
		}
	}
	synctest.Test(t, func(t *testing.T) {
		released.SleepUntil(recorded.Time)
		c := &cluster{t: t, file: receiversFile(t, recorded.Receivers)}
		if err := c.store.Save(t.Context(), content, "0"); err != nil {
			t.Fatal(err)
		}
		c.restart(0)
		c.evaluate(10, alerts...)

		sent := c.take()
		if len(sent) != len(recorded.Messages) {
			t.Fatalf("got %d messages, want %d", len(sent), len(recorded.Messages))
		}
		for i, r := range sent {
			want := bytes.Replace(recorded.Messages[i], []byte("webhook-1"), []byte("webhook-2"), 1)
			if m := released.Missing(t, want, r.body); m != "" {
				t.Errorf("message %d differs: %s", i+1, m)
			}
		}
	})

	l, err := decodeLedger(content)
	if err != nil {
		t.Fatal(err)
	}
	if m := released.MissingInGzip(t, content, shared.Compress(l.marshal())); m != "" {
		t.Errorf("the ledger is written differently: %s", m)
	}
}
