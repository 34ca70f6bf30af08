package state

import "slices"

// Value returns the value of the first sample of a metric that has some labels, or 0. The labels alternate
// names and values. r may be nil.
func (r *Resource) Value(metric string, labels ...string) float64 {
	value, _ := r.Lookup(metric, labels...)
	return value
}

// Lookup is like [Resource.Value], but also reports whether the sample exists.
func (r *Resource) Lookup(metric string, labels ...string) (float64, bool) {
	sample, ok := r.sample(metric, labels)
	return sample.Value, ok
}

// Label returns a label of the first sample of a metric, or "". r may be nil.
func (r *Resource) Label(metric, label string) string {
	sample, _ := r.sample(metric, nil)
	value, _ := sample.Labels.Get(label)
	return value
}

// ScaleTarget returns the workload of an autoscaler. It is zero for other kinds. r may be nil.
func (r *Resource) ScaleTarget() Owner {
	const info = "kube_horizontalpodautoscaler_info"
	return Owner{Kind(r.Label(info, "scaletargetref_kind")), r.Label(info, "scaletargetref_name")}
}

func (r *Resource) sample(metric string, labels []string) (Sample, bool) {
	if r == nil {
		return Sample{}, false
	}
	for _, s := range r.Samples {
		if s.Metric == metric && s.has(labels) {
			return s, true
		}
	}
	return Sample{}, false
}

func (s *Sample) has(labels []string) bool {
	for pair := range slices.Chunk(labels, 2) {
		if value, _ := s.Labels.Get(pair[0]); value != pair[1] {
			return false
		}
	}
	return true
}
