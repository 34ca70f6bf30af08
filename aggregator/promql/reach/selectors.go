package reach

import (
	"context"
	"fmt"
	"slices"
	"sort"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/journal"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/recording"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// WhyNoJob is the reason for a selector of a job or an endpoint that Rollcall lacks.
const WhyNoJob = "Rollcall does not collect this job"

// Of cAdvisor's series, only the node's have the label id, and only containers' have image. Both are constant.
const (
	idLabel, rootID          = "id", "/"
	imageLabel, unknownImage = "image", "unknown"
)

// selector returns the outcome of a selector, and adds its lack if it has one.
func (c *checker) selector(ctx context.Context, v *parser.VectorSelector) outcome {
	if ctx.Err() != nil {
		return varying
	}
	ms := model.Matchers(v.LabelMatchers)
	name := ms.Only(model.NameLabel)
	known := resolve(ctx, name).Count() > 0
	rules := c.scope.Recordings.Matching(ms)
	switch {
	case slices.ContainsFunc(rules, c.scope.Recordings.IsForeign):
		return varying
	case len(rules) == 0 && c.scope.mayBeScraped(ms):
		return c.scraped(v)
	case len(rules) > 0 && known: // A pattern matches both kinds of metrics.
		return varying
	case len(rules) > 0 && c.mayMatchRecorded(ms):
		if m := c.firstUnrecorded(ctx, rules, ms); m != nil {
			c.add(Lack{Name: describe(v, m), Why: "the results of its recording rules have no such label or value; change the matcher, or set the label in those rules"})
			return empty
		}
		rules = c.visibleRules(ctx, rules)
		if len(rules) == 0 {
			c.add(Lack{Name: describe(v), Why: fmt.Sprintf(whyOfCluster, c.scope.Namespace)})
			return empty
		}
		return c.rules(ctx, rules)
	case !known && len(c.scope.Recordings.Matching(name)) > 0:
		c.add(c.recordedLack(v))
		return empty
	case !known && len(rules) == 0 && c.whyUnsupplied(ms) != "":
		c.add(Lack{Name: describe(v), Why: c.whyUnsupplied(ms)})
		return empty
	case !known:
		return varying
	}
	return c.metrics(ctx, v)
}

const whyOfCluster = "its trusted recording rules give no series the label namespace=%q, so the rules of that namespace see none; " +
	"keep or set that label, or move this rule to one of alerts.trustedNamespaces"

// visibleRules returns the rules that can have series which the scope may see.
func (c *checker) visibleRules(ctx context.Context, rules []*recording.Entry) []*recording.Entry {
	if c.scope.Namespace == "" {
		return rules
	}
	trusted := c.scope.trusted()
	return slices.DeleteFunc(rules, func(r *recording.Entry) bool {
		if r.Namespace != "" || r.IsConstant() {
			return false
		}
		search := c.searchFor(model.Equal(model.NamespaceLabel, c.scope.Namespace))
		search.scope = &trusted
		search.recordings = trusted.Recordings
		return !search.inRule(ctx, r)
	})
}

// scraped returns the outcome of a selector that matches no rule, but may match scraped series.
func (c *checker) scraped(v *parser.VectorSelector) outcome {
	ms := model.Matchers(v.LabelMatchers)
	namespace := c.scope.Namespace
	ofOthers := !ms.Match(model.NamespaceLabel, namespace) || slices.Contains(targets.BuiltinJobs(), ms.Required(targets.JobLabel))
	whyUnsupplied := c.whyUnsupplied(ms)
	switch {
	case namespace != "" && len(c.scope.Shares.ReadableIn(namespace, ms)) > 0:
	case namespace != "" && ofOthers:
		lack := c.untrustedLack(v)
		lack.Why += ", or list these series in scrape.shared"
		c.add(lack)
		return empty
	case whyUnsupplied != "":
		c.add(Lack{Name: describe(v), Why: whyUnsupplied})
		return empty
	case c.scope.Hidden != nil && c.scope.Hidden(ms):
		c.add(Lack{Name: describe(v, ms.Only(TargetLabels()...)...), Why: fmt.Sprintf(whyHidden, namespace), Hidden: true})
		return empty
	case recording.IsRuleName(v.Name) && len(c.scope.Recordings.Matching(ms.Only(model.NameLabel))) > 0:
		c.add(c.recordedLack(v))
	}
	return varying
}

func (c *checker) whyUnsupplied(ms model.Matchers) string {
	if c.scope.Unsupplied == nil {
		return ""
	}
	return c.scope.Unsupplied(ms)
}

// ExportedNamespace is the label that a series gets in place of its own label namespace, unless its monitor has honorLabels.
const ExportedNamespace = "exported_namespace"

// TargetLabels returns the labels by which a rule names the targets that it is about.
func TargetLabels() []string { return []string{targets.JobLabel, "service", ExportedNamespace} }

const whyHidden = "the rules of the namespace %[1]s see only its own series, and it has no such series; " +
	"list them in scrape.shared, move the rule to one of alerts.trustedNamespaces, " +
	"or select namespace=%[1]q, which a trusted exporter's series have with honorLabels"

// mayMatchRecorded reports whether the matchers admit a namespace that a recorded series can have.
func (c *checker) mayMatchRecorded(ms model.Matchers) bool {
	return c.scope.Namespace == "" || ms.Match(model.NamespaceLabel, c.scope.Namespace) || ms.Match(model.NamespaceLabel, "")
}

func (c *checker) recordedLack(v *parser.VectorSelector) Lack {
	if !c.mayMatchRecorded(v.LabelMatchers) {
		return c.untrustedLack(v)
	}
	return Lack{Name: describe(v, v.LabelMatchers...), Why: "its recording rules set other values of these labels"}
}

// metrics returns the outcome of a selector of Rollcall's own metrics.
func (c *checker) metrics(ctx context.Context, v *parser.VectorSelector) outcome {
	ms := model.Matchers(v.LabelMatchers)
	target := ms.Only(model.NameLabel, "job", "metrics_path")
	found := resolve(ctx, ms)
	isHidden := c.scope.Namespace != "" && !existsIn(ctx, ms, c.scope.Namespace)
	needsContainerID := len(found.Supplied) == 0 && !ms.Match(idLabel, "") && ms.Match(idLabel, "/kubepods/pod")
	switch {
	case found.Count() == 0 && resolve(ctx, target).Count() == 0:
		c.add(Lack{Name: describe(v, target...), Why: WhyNoJob + hintAtJob(ctx, ms)})
		return misleading // Like an unknown metric, an unknown job stops a rule in any position.
	case found.Count() == 0:
		m := firstImpossible(ctx, ms)
		c.add(Lack{Name: describe(v, m), Why: whyImpossible(ctx, v, m.Name)})
		return empty
	case isHidden && needsContainerID:
		c.add(Lack{Name: describe(v, ms.Only(idLabel)...), Why: whyNoID})
		return empty
	case isHidden:
		c.add(c.untrustedLack(v))
		return empty
	case len(found.Supplied) == 0 && !c.isServed(ms):
		c.add(Lack{Name: describe(v, ms.Only(model.NamespaceLabel)...), Why: "the aggregator does not serve this namespace; see --namespaces"})
		return empty
	case needsContainerID:
		c.add(Lack{Name: "per-container series of " + describe(v, ms.Only(idLabel)...), Why: whyNoID})
	}
	if len(found.Supplied) == 0 {
		c.addIdleFilters(v)
	}
	return varying
}

// hintAtJob returns a clause with the job of a selector's metric, if it has only one.
func hintAtJob(ctx context.Context, ms model.Matchers) string {
	name := ms.Only(model.NameLabel)
	jobs := slices.DeleteFunc([]string{"kubelet", targets.NodeExporter, "kube-state-metrics"}, func(job string) bool {
		return resolve(ctx, name.With(model.Equal(targets.JobLabel, job))).Count() == 0
	})
	if len(jobs) != 1 || ms.Match(targets.JobLabel, jobs[0]) {
		return ""
	}
	return "; the metric has the job " + jobs[0]
}

func (c *checker) isServed(ms model.Matchers) bool {
	if len(c.scope.Served) == 0 {
		return true
	}
	if c.scope.Namespace != "" {
		return slices.Contains(c.scope.Served, c.scope.Namespace)
	}
	matches := func(namespace string) bool { return ms.Match(model.NamespaceLabel, namespace) }
	return matches("") || slices.ContainsFunc(c.scope.Served, matches)
}

func (c *checker) untrustedLack(v *parser.VectorSelector) Lack {
	const why = "the rules of the namespace %s see only its own series; add it to alerts.trustedNamespaces"
	placing := model.Matchers(v.LabelMatchers).Only(model.NamespaceLabel, idLabel)
	return Lack{Name: describe(v, placing...), Why: fmt.Sprintf(why, c.scope.Namespace)}
}

// resolve returns the metrics that can have matching series, whether or not their source is on.
func resolve(ctx context.Context, ms model.Matchers) selector.Selector {
	found := selector.Resolver{HasJournal: true}.Resolve(ctx, ms)
	if len(found.Collected) > 0 && !matchesCgroup(ms) {
		found.Collected = slices.DeleteFunc(found.Collected, func(name string) bool { return labelled.FamilyOf(name).Source == labelled.Cadvisor })
	}
	found.Supplied = slices.DeleteFunc(found.Supplied, func(name string) bool { return !matchesSupplied(ms, name) })
	if slices.ContainsFunc(ms, needsPort) {
		return selector.Selector{Supplied: found.Supplied}
	}
	return found
}

// matchesSupplied reports whether the matchers need only labels that a metric of the journal can have.
func matchesSupplied(ms model.Matchers, metric string) bool {
	// An alert can have any label, but {job="cart"} is not meant to select alerts.
	if len(ms.Only(model.NameLabel, labels.AlertName, "alertstate", "severity")) == 0 {
		return false
	}
	for _, m := range ms.Without(model.NameLabel) {
		if !m.Matches("") && !journal.HasLabel(metric, m.Name) {
			return false
		}
	}
	return true
}

// matchesCgroup reports whether the matchers admit a series of cAdvisor. The catalog treats id and image
// as labels with any value.
func matchesCgroup(ms model.Matchers) bool {
	ofNode := ms.Only(idLabel, imageLabel, model.NamespaceLabel, model.PodLabel, model.ContainerLabel).MatchSeries(labels.FromStrings(idLabel, rootID))
	ofPod := ms.Match(idLabel, "") && (ms.Match(imageLabel, "") || ms.Match(imageLabel, unknownImage))
	return ofNode || ofPod
}

// existsIn reports whether matching series can be visible to the rules of an untrusted namespace.
func existsIn(ctx context.Context, ms model.Matchers, namespace string) bool {
	if !ms.Match(model.NamespaceLabel, namespace) {
		return false
	}
	return resolve(ctx, ms.With(model.Equal(model.NamespaceLabel, namespace))).Count() > 0
}

// firstImpossible returns the first matcher that leaves no series. The matchers together must leave none.
func firstImpossible(ctx context.Context, ms model.Matchers) *labels.Matcher {
	// In {id!="", container!=""}, each matcher alone leaves series, and id is the one to remove.
	ordered := slices.Concat(ms.Only(model.NameLabel), ms.Without(model.NameLabel, idLabel, imageLabel), ms.Only(idLabel, imageLabel))
	i := sort.Search(len(ordered)-1, func(i int) bool { return resolve(ctx, ordered[:i+1]).Count() == 0 })
	return ordered[i]
}

const whyNoID = `only the node's series has the label id; select by namespace, pod and container, as in container!=""`

// whyImpossible explains why no series of a selector satisfies its matcher of a label.
func whyImpossible(ctx context.Context, v *parser.VectorSelector, label string) string {
	ofContainers := isContainerMetric(v)
	name := model.Matchers(v.LabelMatchers).Only(model.NameLabel)
	hasLabel := resolve(ctx, name.With(model.Present(label))).Count() > 0
	switch {
	case ofContainers && label == idLabel:
		return whyNoID
	case ofContainers && label == imageLabel && hasLabel:
		return `the label image is always "unknown"; join with kube_pod_container_info, which has the image`
	case hasLabel && label == instanceLabel:
		return whyNoPort
	case hasLabel:
		return "no series of this metric has such a value of the label " + label
	case label == "cluster":
		return "series have no label cluster; remove the matcher"
	case v.Name == catalog.UpName:
		return whyNoUp
	case strings.HasPrefix(v.Name, "container_network_") && (label == "name" || label == imageLabel):
		return "this metric has no label " + label + `; use pod!=""`
	case ofContainers && label == "name":
		return `this metric has no label name; use container!=""`
	case label == "pod_name", label == "container_name":
		return "this metric has no label " + label + "; use " + strings.TrimSuffix(label, "_name")
	}
	return "this metric has no label " + label + "; remove the matcher"
}

// describe returns a selector with its name and some of its other matchers.
func describe(v *parser.VectorSelector, others ...*labels.Matcher) string {
	name := model.Matchers(v.LabelMatchers).Only(model.NameLabel)
	return (&parser.VectorSelector{Name: v.Name, LabelMatchers: name.With(model.Matchers(others).Without(model.NameLabel)...)}).String()
}
