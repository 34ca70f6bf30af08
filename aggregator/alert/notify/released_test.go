package notify

import (
	"bytes"
	"encoding/json"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/sharedstate"
	"github.com/rollcall-metrics/rollcall/aggregator/silence"
	"github.com/rollcall-metrics/rollcall/pkg/testing/released"
)

// With the ledger of a release, an aggregator sends the messages that wait. It reports no alert again, unless a
// silence has ended. Only the ledger has the silence of a pod that was deleted.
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
			alerts = append(alerts, alert.Alert{Labels: labels.FromMap(a.Labels), State: alert.Firing, ActiveAt: activeAt, FiredAt: activeAt, Interval: time.Minute})
		}
	}
	synctest.Test(t, func(t *testing.T) {
		released.SleepUntil(recorded.Time)
		c := &cluster{t: t, file: receiversFile(t, recorded.Receivers), silences: silence.NewIndex(noObjects{})}
		for _, a := range recorded.Annotated {
			c.silences.Set(a.Object, silence.Parse(a.Object, a.Annotations, ""))
		}
		if err := c.store.Save(t.Context(), content, "0"); err != nil {
			t.Fatal(err)
		}
		c.restart(0)
		c.evaluate(10, alerts...)

		sent := c.take()
		expectMessages(t, sent, "webhook-1", recorded.LaterMessages)
		expectMessages(t, sent, "webhook-2", slices.Concat(recorded.Messages, recorded.LaterMessages))
	})

	l, err := decodeLedger(content)
	if err != nil {
		t.Fatal(err)
	}
	if m := released.MissingInGzip(t, content, sharedstate.Compress(l.marshal())); m != "" {
		t.Errorf("the ledger is written differently: %s", m)
	}
}

// expectMessages compares the requests to a webhook with messages that the release sent to the first one.
func expectMessages(t *testing.T, sent []request, webhook string, messages []json.RawMessage) {
	t.Helper()
	sent = slices.DeleteFunc(slices.Clone(sent), func(r request) bool { return !bytes.Contains(r.body, []byte(webhook)) })
	if len(sent) != len(messages) {
		t.Fatalf("%s got %d messages, want %d", webhook, len(sent), len(messages))
	}
	for i, r := range sent {
		want := bytes.Replace(messages[i], []byte("webhook-1"), []byte(webhook), 1)
		if m := released.Missing(t, want, r.body); m != "" {
			t.Errorf("message %d to %s differs: %s", i+1, webhook, m)
		}
	}
}
