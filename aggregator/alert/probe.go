package alert

import (
	"fmt"
	"slices"
	"strings"
	"time"

	prommodel "github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/reach"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// maxProbes limits the probes of a rule, and those that run for a namespace in one evaluation.
const maxProbes = 200

// A probe finds out whether a selector of an untrusted namespace is about the series of another namespace.
//
// The rule's author learns the outcome. A probe therefore has only the metric's name and [reach.TargetLabels].
type probe struct {
	namespace, matchers string
	// metric is set if all matchers are equalities. Only then does the probe look at other teams, because
	// patterns could spell out the names of their jobs.
	metric string
	// exported is set if it needs [reach.ExportedNamespace]. It is then about others unless the namespace has such series.
	exported bool
}

// probesOf returns the probes of some selectors.
func probesOf(namespace string, selectors ...model.Matchers) (all []probe) {
	add := func(ms model.Matchers) {
		p, ok := newProbe(namespace, ms)
		if ok && len(all) < maxProbes && !slices.Contains(all, p) {
			all = append(all, p)
		}
	}
	for _, ms := range selectors {
		namesNamespace := !ms.Match(model.NamespaceLabel, "") && !ms.Match(model.NamespaceLabel, "kube-system")
		if namespace == "" || namesNamespace || !catalog.MayBeScraped(ms) {
			continue
		}
		ms = ms.Only(append(reach.TargetLabels(), model.NameLabel)...)
		if !ms.Match(reach.ExportedNamespace, "") {
			add(ms)
			continue
		}
		ms = ms.Without(reach.ExportedNamespace) // The outcome must not reveal the names of other namespaces.
		add(ms)
		add(slices.DeleteFunc(slices.Clone(ms), isInexact))
	}
	return all
}

func isInexact(m *labels.Matcher) bool { return m.Type != labels.MatchEqual }

// newProbe returns false if any target would match.
func newProbe(namespace string, ms model.Matchers) (probe, bool) {
	metric := ms.Required(model.NameLabel)
	if ms.Match(model.NameLabel, "") || len(ms) == 1 && metric == catalog.UpName {
		return probe{}, false
	}
	var texts []string
	for _, m := range ms {
		texts = append(texts, m.String())
	}
	slices.Sort(texts)
	p := probe{namespace: namespace, matchers: strings.Join(texts, ","), exported: !ms.Match(reach.ExportedNamespace, "")}
	if !slices.ContainsFunc(ms, isInexact) {
		p.metric = metric
	}
	return p, true
}

// expression returns a query with one series for each of some namespaces that has the probe's series.
func (p probe) expression(window time.Duration, namespaces *labels.Matcher) string {
	return fmt.Sprintf("group by (namespace) (last_over_time({%s,%s}[%v]))", p.matchers, namespaces, prommodel.Duration(window))
}
