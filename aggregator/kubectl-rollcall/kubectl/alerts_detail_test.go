package kubectl

import (
	"testing"
	"time"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/alert"
	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
)

func TestDetailExplainsTheState(t *testing.T) {
	annotations := labels.FromStrings("description", "It is down.", "action", "Look.", alert.NoteAnnotation, "It starts.")
	for want, a := range map[string]alerts.Alert{
		"It is down. Look.":                                                        {State: alert.Firing},
		"It starts. It is down. Look.":                                             {State: alert.Pending},
		"Recovered, but not resolved yet: It is down. Look.":                       {State: alert.Firing, Recovered: true, Held: "no data"},
		"Not seen in the last evaluation, but not resolved yet: It is down. Look.": {State: alert.Firing, KeepFiringSince: time.Unix(1, 0)},
		"It is down. Look. The alert keeps its state: no data.":                    {State: alert.Firing, KeepFiringSince: time.Unix(1, 0), Held: "no data"},
	} {
		a.Annotations = annotations
		if got := detailOf(a); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
