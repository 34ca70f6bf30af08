package simulated

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/aggregator/report/alerts"
)

// wantAlertHistory checks the history of each aggregator from the second minute on. A line has the form
// "POD: pending 02-03, silenced firing 03-" or "unrecorded 06-09", in minutes.
func (c *churn) wantAlertHistory(want ...string) {
	c.t.Helper()
	minutes := func(p alerts.Period) string {
		if p.To.IsZero() {
			return p.From.Format("04-")
		}
		return p.From.Format("04-") + p.To.Format("04")
	}
	for i, a := range c.all {
		var body struct{ Data alerts.History }
		response := a.respond("/api/v1/alerts/history?start=" + c.at(60))
		if err := json.Unmarshal(response.Body.Bytes(), &body); err != nil {
			c.t.Fatal(err)
		}
		var got []string
		for _, past := range body.Data.Alerts {
			var states []string
			for _, p := range past.Periods {
				text := fmt.Sprint(p.State, " ", minutes(p.Period))
				if p.Silenced {
					text = "silenced " + text
				}
				states = append(states, text)
			}
			got = append(got, past.Labels.Get("pod")+": "+strings.Join(states, ", "))
		}
		slices.Sort(got)
		for _, p := range body.Data.Unrecorded {
			got = append(got, "unrecorded "+minutes(p))
		}
		if !slices.Equal(got, want) {
			c.t.Errorf("at %d s, aggregator %d returns status %d and %q, want %q", c.second(), i, response.Code, got, want)
		}
	}
}
