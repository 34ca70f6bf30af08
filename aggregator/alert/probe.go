package alert

import (
	"fmt"
	"slices"
	"strings"
	"time"

	prommodel "github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/aggregator/promql"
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
	// metric is the metric's name, unless that is a pattern. bare is set if the selector has no other matcher.
	metric string
	bare   bool
	// exported is set if it needs [reach.ExportedNamespace]. It is then about others unless the namespace has such series.
	exported bool
	// shared is set if the share of another namespace may have series of the selector. The probe then keeps the label
	// namespace too, and exported is not set.
	shared bool
}

// probeOf returns the probe of a selector, if it needs one.
func probeOf(namespace string, ms model.Matchers, shares query.Shares) (probe, bool) {
	isOfOther := func(s query.Share) bool { return s.Namespace != namespace }
	isShared := slices.ContainsFunc(shares.ReadableIn(namespace, ms), isOfOther)
	namesNamespace := !ms.Match(model.NamespaceLabel, "") && !ms.Match(model.NamespaceLabel, "kube-system")
	needsNone := namespace == "" || (namesNamespace && !isShared)
	if needsNone || ms.Match(model.NameLabel, "") || !catalog.MayBeScraped(ms) {
		return probe{}, false
	}
	needsExported := !ms.Match(reach.ExportedNamespace, "")
	p := probe{namespace: namespace, metric: ms.Required(model.NameLabel), bare: len(ms) == 1, shared: isShared}
	p.exported = needsExported && !isShared
	kept := ms.Only(append(reach.TargetLabels(), model.NameLabel)...)
	if !needsExported { // The outcome must not reveal the names of other namespaces.
		kept = kept.Without(reach.ExportedNamespace)
	}
	if len(kept) == 1 && p.metric == catalog.UpName { // Any target has it.
		return probe{}, false
	}
	if isShared {
		kept = kept.With(ms.Only(model.NamespaceLabel)...)
	}
	var texts []string
	for _, m := range kept {
		texts = append(texts, m.String())
	}
	slices.Sort(texts)
	p.matchers = strings.Join(texts, ",")
	isInexact := func(m *labels.Matcher) bool { return m.Type != labels.MatchEqual }
	p.exact = len(kept) == len(ms) && !slices.ContainsFunc(ms, isInexact)
	return p, true
}

// setProbes sets the shares and the probes of a namespace's rule.
func (n *needs) setProbes(namespace string, shares query.Shares) {
	n.shares = shares
	for _, ms := range n.confined {
		p, ok := probeOf(namespace, ms, shares)
		if ok && len(n.probes) < maxProbes && !slices.Contains(n.probes, p) {
			n.probes = append(n.probes, p)
		}
	}
}

// namespacesOf returns an expression with one series for each namespace that has series of a selector.
func namespacesOf(selector string, window time.Duration) string {
	return fmt.Sprintf("group by (namespace) (last_over_time(%s[%v]))", selector, prommodel.Duration(window))
}

// queryIn returns the query for the probe's series in some namespaces. It has no time.
func (p probe) queryIn(window time.Duration, namespaces *labels.Matcher) promql.Query {
	selector := fmt.Sprintf("{%s,%s}", p.matchers, namespaces)
	return promql.Query{Text: namespacesOf(selector, window), Namespace: p.namespace, Unconfined: true}
}

// ownQuery returns the query for the series that the probe's namespace may read. It has no time.
func (p probe) ownQuery(window time.Duration) promql.Query {
	if p.shared { // The rights of the namespace select the series.
		return promql.Query{Text: namespacesOf("{"+p.matchers+"}", window), Namespace: p.namespace}
	}
	return p.queryIn(window, model.Equal(model.NamespaceLabel, p.namespace))
}

// withheldQuery returns a query with a result if some namespaces have the series of a shared probe, and no share gives
// its metric to any namespace. It has no time.
func (p probe) withheldQuery(platform []string, shares query.Shares) promql.Query {
	exporters := slices.Clone(platform)
	var unlessShared string
	for _, share := range shares.ReadableBy(query.Namespaces{All: true}, model.Matchers{model.Equal(model.NameLabel, p.metric)}) {
		if p.exact {
			exporters = append(exporters, share.Namespace)
		}
		ofMetric := share.Matchers.With(model.Equal(model.NameLabel, p.metric))
		unlessShared += " unless on () " + namespacesOf(ofMetric.Selector(""), probeWindow)
	}
	q := p.queryIn(probeWindow, model.AnyOf(model.NamespaceLabel, exporters...))
	q.Text += unlessShared
	return q
}

// withoutWithheld returns the shares without the metrics of some hidden probes.
func withoutWithheld(shares query.Shares, hidden []probe) query.Shares {
	var withheld model.Matchers
	for _, p := range hidden {
		if p.shared {
			withheld = append(withheld, model.Not(model.Equal(model.NameLabel, p.metric)))
		}
	}
	shares = slices.Clone(shares)
	for i := range shares {
		shares[i].Matchers = shares[i].Matchers.With(withheld...)
	}
	return shares
}
