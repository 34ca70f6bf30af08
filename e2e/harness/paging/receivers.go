package paging

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// A Receiver is a webhook.
type Receiver struct {
	Name string
	// selectors is empty if the receiver is not limited.
	selectors    []selector
	onlyCritical bool
}

// A selector selects the alerts whose label has one of some values.
type selector struct {
	label  string
	values []string
}

// selections are what receivers may be limited to.
var selections = [][]selector{
	nil,
	// The pager and the team's channel of docs/alerts.md.
	{{"namespace", []string{""}}, {"alertname", []string{"WorkloadDown"}}},
	{{"namespace", []string{"shop", "bank"}}},
	{{"namespace", []string{"ops"}}},
	{{"alertname", []string{"ContainerCrashLooping", "ContainerCannotStart", "NodeNotReady"}}},
	{{"alertname", []string{"WorkloadRequestsFailing", "ScrapeTargetDown"}}, {"namespace", []string{"bank"}}},
}

// drawReceivers returns a receiver that gets all alerts, and three others.
func drawReceivers(random *rand.Rand) []Receiver {
	all := []Receiver{{Name: "everything"}}
	for i, chosen := range random.Perm(len(selections))[:3] {
		all = append(all, Receiver{Name: fmt.Sprint("receiver-", i+1), selectors: selections[chosen], onlyCritical: random.IntN(3) == 0})
	}
	return all
}

// Config returns the receiver's lines of the Secret.
func (r Receiver) Config(url string) string {
	if len(r.selectors) > 0 {
		url = "only+" + url
	}
	return strings.Join(append([]string{url}, r.options()...), "\n  ") + "\n"
}

func (r Receiver) options() (lines []string) {
	for _, s := range r.selectors {
		lines = append(lines, fmt.Sprintf("match: {%s=~%q}", s.label, strings.Join(s.values, "|")))
	}
	if r.onlyCritical {
		lines = append(lines, "min-severity: critical")
	}
	return lines
}

func (r Receiver) String() string {
	return strings.Join(append([]string{r.Name}, r.options()...), ", ")
}

// selects reports whether the receiver should get an alert.
func (r Receiver) selects(alert, namespace string, critical bool) bool {
	labels := map[string]string{"alertname": alert, "namespace": namespace}
	matches := len(r.selectors) == 0 || slices.ContainsFunc(r.selectors, func(s selector) bool { return slices.Contains(s.values, labels[s.label]) })
	return matches && (critical || !r.onlyCritical)
}
