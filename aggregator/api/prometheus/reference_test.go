package prometheus

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/aggregator/promql/catalog"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

const referenceIntro = `# PromQL's metrics

You can query these metrics with [PromQL](../prometheus.md). An unknown value has no series; it is never 0.
A series has only the labels that apply to it: a pod's series has no container, for example.
The metrics of a [source](../sources.md) need that source, unless they have an [approximation](#approximations).
A histogram has the suffixes ` + "`_bucket`, `_count` and `_sum`" + `, and only the first has the label ` + "`le`" + `.
`

// The page takes the labels from the series of a fleet that has every metric.
func TestReferenceMetrics(t *testing.T) {
	var everything vector
	still(t, func(t *testing.T) {
		c, f := newCatalogueClient(t)
		f.collectAll()
		everything = c.instant(`{__name__=~".+"}`, time.Now().Unix())
	})
	described := catalog.Metadata()
	var samples, objects, recorded string
	collected := map[labelled.Source]*string{}
	for _, source := range labelled.Sources() {
		collected[source] = new(string)
	}
	for _, name := range slices.Sorted(maps.Keys(described)) {
		labels := map[string]bool{}
		for label := range everything.where("__name__", func(v string) bool { return v == name }).labelValues() {
			if strings.HasPrefix(label, "label_") { // copied from the object
				label = "label_*"
			}
			labels[label] = true
		}
		delete(labels, "__name__")
		table := &samples
		if strings.Contains(name, ":") {
			table = &recorded
		}
		if f := labelled.FamilyOf(name); f != nil {
			if name != f.Metrics()[0] { // A histogram has one row.
				continue
			}
			table = collected[f.Source]
			for _, label := range f.Labels {
				labels[label] = true
			}
		} else if f := kubemetrics.Lookup(name); f != nil {
			if !strings.Contains(name, ":") {
				table = &objects
			}
			for _, label := range f.Labels {
				labels[label] = true
			}
			if f.Job != "" {
				labels["job"] = true
			}
		} else if i := slices.IndexFunc(hardware.Families(), func(f *hardware.Family) bool { return f.Name == name }); i >= 0 {
			table = &objects
			for _, label := range hardware.Families()[i].Labels {
				labels[label] = true
			}
		}
		*table += golden.Row(golden.Code(cmp.Or(described[name].Family, name)), described[name].Type, golden.Code(slices.Sorted(maps.Keys(labels))...), golden.Text(described[name].Help))
	}
	header := "\n\n" + golden.Header("metric", "type", "labels", "meaning")
	for _, source := range labelled.Sources() {
		samples += "\n## Source " + golden.Code(string(source)) + header + *collected[source]
	}
	golden.Reference(t, "promql.md", referenceIntro+
		"\n## Usage\n\nThese are named as in cAdvisor, the kubelet and node_exporter."+header+samples+
		"\n## Kubernetes objects\n\nThese come from the API server. Most are named as in kube-state-metrics."+header+objects+
		"\n## Recording rules\n\nThese are named as in kube-prometheus, and are computed when you query them."+header+recorded+
		approximationSection(t))
}
