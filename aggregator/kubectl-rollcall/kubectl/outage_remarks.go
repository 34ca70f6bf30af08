package kubectl

import (
	"fmt"
	"slices"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/apiv1/client"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	periods "github.com/rollcall-metrics/rollcall/pkg/period"
	covered "github.com/rollcall-metrics/rollcall/pkg/query/coverage"
)

// outageMargin is how long before and after the failure of the watches a source may fail for the same cause, in seconds.
// A watch may take a minute to notice an outage, and kubelets cache a refused token for up to two.
const outageMargin = 120

// An outage is a period in which the watches at the API server failed.
type outage struct {
	periods.Period
	// lacksMetrics is set if a source failed too. Kubelets need the API server to verify the agents' tokens.
	lacksMetrics bool
}

// extractOutages returns the outages in a coverage, oldest first, and removes the absences that they explain.
func extractOutages(c *client.Coverage) (outages []outage) {
	// The watch of another kind may fail alone, as for lack of a permission. It keeps its own remark, which names the kind.
	var failed []periods.Period
	for _, a := range c.Unwatched {
		if a.Why == covered.WhyWatchFailed && slices.Contains([]string{"", "Pod", "Node"}, a.Kind) {
			failed = append(failed, periods.Period{From: a.From, To: a.To})
		}
	}
	for _, p := range periods.Of(failed...) {
		outages = append(outages, outage{Period: p})
	}
	c.Unwatched = slices.DeleteFunc(slices.Clone(c.Unwatched), func(a covered.Absence) bool {
		return a.Why == covered.WhyWatchFailed && slices.ContainsFunc(outages, func(o outage) bool { return o.explains(a) })
	})
	c.Uncollected = slices.DeleteFunc(slices.Clone(c.Uncollected), func(a covered.Absence) bool {
		if source := labelled.Source(a.Source); source != labelled.Cadvisor && source != labelled.Kubelet {
			return false
		}
		i := slices.IndexFunc(outages, func(o outage) bool { return o.explains(a) })
		if i >= 0 {
			outages[i].lacksMetrics = true
		}
		return i >= 0
	})
	return outages
}

// explains reports whether an absence began and ended with the outage.
func (o outage) explains(a covered.Absence) bool {
	overlaps := a.From < o.To && o.From < a.To
	return overlaps && a.From >= o.From-outageMargin && a.To <= o.To+outageMargin
}

// outageRemarks describes the last few outages, and counts the others.
func outageRemarks(outages []outage, zone *time.Location) (lines []string) {
	earlier := max(0, len(outages)-namedInRemark)
	for _, o := range outages[earlier:] {
		when := fmt.Sprintf("from %s to %s", moment(o.From, zone), moment(o.To, zone))
		if o.To-o.From <= 1 { // A report of the present has only that second of the outage.
			when = "at " + moment(o.From, zone)
		}
		effect := "the states of that time are the last known"
		if o.lacksMetrics {
			effect += ", and some metrics are missing"
		}
		lines = append(lines, fmt.Sprintf("The API server was down or could not be read %s, so %s.", when, effect))
	}
	if earlier > 0 {
		lines = append(lines, fmt.Sprintf("In total, that happened %d times in this period.", len(outages)))
	}
	return lines
}
