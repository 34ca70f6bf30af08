package alert

import (
	"github.com/rollcall-metrics/rollcall/aggregator/promql"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// unsupplied returns the reasons why targets do not supply the series of some selectors, by the text of each selector.
// scraped may be nil.
func (n *needs) unsupplied(scraped promql.Scraped, namespace string) map[string]string {
	reasons := map[string]string{}
	if scraped == nil {
		return reasons
	}
	for _, ms := range n.stored {
		var why string
		if n.needsNative(scraped, ms, namespace) {
			why = promql.WhyNative
		}
		if why != "" {
			reasons[ms.Selector("")] = why
		}
	}
	return reasons
}

// needsNative reports whether a selector of the rule needs a native histogram.
func (n *needs) needsNative(scraped promql.Scraped, ms model.Matchers, namespace string) bool {
	if !n.callsHistogram {
		return false
	}
	name := ms.Required(model.NameLabel)
	scope := n.scopeOf(name, namespace)
	return promql.NeedsNative(name, n.stored, func(metric string) bool { return scraped.Has(scope, metric) })
}
