package alert

import (
	"fmt"
	"slices"
	"strings"
	"time"

	prommodel "github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/reach"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// maxProbes limits the probes of a rule, and those that run for a namespace in one evaluation.
const maxProbes = 200

// A probe finds out whether a selector of an untrusted namespace is about the series of another namespace.
//
// The rule's author learns the outcome. A probe therefore has only the metric's name and [reach.TargetLabels].
type probe struct {
	namespace, matchers string
	// exact is set if the selector has no other labels and no patterns. Only then does the probe look at other teams. It
	// would otherwise refuse a rule that their series do not match, or let its author spell out their labels.
	exact bool
	// bareName is the metric's name if the selector has no other matcher, and otherwise empty.
	bareName string
	// exported is set if it needs [reach.ExportedNamespace]. It is then about others unless the namespace has such series.
	exported bool
}

// probeOf returns the probe of a selector, if it needs one.
func probeOf(namespace string, ms model.Matchers) (probe, bool) {
	namesNamespace := !ms.Match(model.NamespaceLabel, "") && !ms.Match(model.NamespaceLabel, "kube-system")
	if namespace == "" || namesNamespace || ms.Match(model.NameLabel, "") || !catalog.MayBeScraped(ms) {
		return probe{}, false
	}
	p := probe{namespace: namespace, exported: !ms.Match(reach.ExportedNamespace, "")}
	kept := ms.Only(append(reach.TargetLabels(), model.NameLabel)...)
	if !p.exported { // The outcome must not reveal the names of other namespaces.
		kept = kept.Without(reach.ExportedNamespace)
	}
	if len(kept) == 1 && ms.Required(model.NameLabel) == catalog.UpName { // Any target has it.
		return probe{}, false
	}
	var texts []string
	for _, m := range kept {
		texts = append(texts, m.String())
	}
	slices.Sort(texts)
	p.matchers = strings.Join(texts, ",")
	isInexact := func(m *labels.Matcher) bool { return m.Type != labels.MatchEqual }
	p.exact = len(kept) == len(ms) && !slices.ContainsFunc(ms, isInexact)
	if len(ms) == 1 {
		p.bareName = ms.Required(model.NameLabel)
	}
	return p, true
}

func probesOf(namespace string, selectors []model.Matchers) (all []probe) {
	for _, ms := range selectors {
		p, ok := probeOf(namespace, ms)
		if ok && len(all) < maxProbes && !slices.Contains(all, p) {
			all = append(all, p)
		}
	}
	return all
}

// expression returns a query with one series for each of some namespaces that has the probe's series.
func (p probe) expression(window time.Duration, namespaces *labels.Matcher) string {
	return fmt.Sprintf("group by (namespace) (last_over_time({%s,%s}[%v]))", p.matchers, namespaces, prommodel.Duration(window))
}

// isShared reports whether a share may give the probe's namespace such series.
func (p probe) isShared(shares query.Shares) bool {
	if len(shares) == 0 {
		return false
	}
	ms, err := expression.NewParser().ParseMetricSelector("{" + p.matchers + "}")
	return err == nil && len(shares.ReadableIn(p.namespace, ms)) > 0
}

// own selects the probe's namespace.
func (p probe) own() *labels.Matcher { return model.Equal(model.NamespaceLabel, p.namespace) }
