package targets

import (
	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"
)

// An Instance is a hash of the labels job and instance. It links a series to its target, even one with honorLabels.
// Several targets may have the same. Its values are stored.
type Instance uint64

// InstanceOf returns the instance of a target or a series.
func InstanceOf(l labels.Labels) Instance {
	return Instance(labels.StableHash(l.MatchLabels(true, JobLabel, model.InstanceLabel)))
}
