package kubestate

import (
	"iter"
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// A Family describes all series with one metric name.
type Family struct {
	Name, Help string
	// Counter is set for a counter. Otherwise the metric is a gauge.
	Counter bool
	// Job is the value of the job label. Labels names the other labels, except those that
	// identify the pod or node or are copied from it.
	Job    string
	Labels []string

	ofPod  func(p *Pod, add add)
	ofNode func(n *Node, add add)
	// once is set if several pods produce the same series, which is then yielded once.
	once bool
}

// add adds a series. The labels alternate names and values. A label with an empty value is
// absent.
type add func(value float64, labels ...string) *Sample

// A Sample is a series with its value.
type Sample struct {
	// Labels alternates names and values. The pairs are not sorted.
	Labels []string
	Value  float64
	// Since is the earliest time at which the series is known to have this value, in Unix
	// seconds.
	Since int64
	// Before is the value from BeforeSince until Since. It is valid only if BeforeSince is not
	// 0.
	Before      float64
	BeforeSince int64
	// Periods, if not nil, is the only time in which the series exists. See [Node.Periods].
	Periods period.Set
}

// Get returns the value of a label, or "" if it is absent.
func (s *Sample) Get(label string) string {
	for i := 0; i < len(s.Labels); i += 2 {
		if s.Labels[i] == label {
			return s.Labels[i+1]
		}
	}
	return ""
}

// ExistsAt reports whether a time in Unix seconds is in the sample's Periods, if it has any.
func (s *Sample) ExistsAt(t int64) bool {
	return s.Periods == nil || slices.ContainsFunc(s.Periods, func(p period.Period) bool { return p.From <= t && t < p.To })
}

// Families returns all families, sorted by name. They must not be modified.
func Families() []Family { return families }

// The job labels that these series usually have in Prometheus.
const (
	StateMetrics = "kube-state-metrics"
	NodeExporter = "node-exporter"
)

// ExporterNode is a label with the node's name that only series of [NodeExporter] have.
const ExporterNode = "kubernetes_node"

var families = slices.SortedFunc(slices.Values(slices.Concat(podFamilies, containerFamilies, nodeFamilies)), func(a, b Family) int {
	return strings.Compare(a.Name, b.Name)
})

// OfPods reports whether the family describes pods instead of nodes.
func (f *Family) OfPods() bool { return f.ofPod != nil }

// Samples yields the family's series for the pods or nodes. The caller may retain the samples.
func (f *Family) Samples(pods iter.Seq[*Pod], nodes iter.Seq[*Node]) iter.Seq[*Sample] {
	return func(yield func(*Sample) bool) {
		var of []*Sample
		seen := map[string]bool{}
		begin := func(since int64, periods period.Set) add {
			of = of[:0]
			return func(value float64, labels ...string) *Sample {
				s := &Sample{Labels: append(labels, "job", f.Job), Value: value, Since: since, Periods: periods}
				of = append(of, s)
				return s
			}
		}
		end := func() bool {
			for _, s := range of {
				if f.once {
					key := strings.Join(s.Labels, "\x00")
					if seen[key] {
						continue
					}
					seen[key] = true
				}
				if !yield(s) {
					return false
				}
			}
			return true
		}
		if f.ofPod != nil && pods != nil {
			for p := range pods {
				if f.ofPod(p, begin(p.Start, nil)); !end() {
					return
				}
			}
		}
		if f.ofNode != nil && nodes != nil {
			for n := range nodes {
				if f.ofNode(n, begin(n.Start, n.Periods)); !end() {
					return
				}
			}
		}
	}
}

// unitOf returns the name and the unit that kube-state-metrics uses for a resource.
func unitOf(resource string) (name, unit string) {
	unit = "integer"
	switch {
	case resource == "cpu":
		unit = "core"
	case resource == "memory", resource == "ephemeral-storage", resource == "storage", strings.HasPrefix(resource, "hugepages-"):
		unit = "byte"
	}
	return labelName(resource), unit
}

// labelName replaces characters that are invalid in a label name with underscores.
func labelName(s string) string {
	return strings.Map(func(r rune) rune {
		if r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' {
			return r
		}
		return '_'
	}, s)
}

// labelsOf appends an object's labels to those of a series, with the prefix label_.
func labelsOf(of iter.Seq2[string, string], labels ...string) []string {
	had := map[string]bool{}
	for key, value := range of {
		if name := "label_" + labelName(key); !had[name] {
			had[name] = true
			labels = append(labels, name, value)
		}
	}
	return labels
}

func number(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
