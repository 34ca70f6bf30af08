package kubemetrics

import (
	"slices"
	"strings"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// Job is the value that the job label of kube-state-metrics usually has in Prometheus.
const Job = "kube-state-metrics"

// ObjectLabels stands in [Family.Labels] for the labels that are copied from the object.
const ObjectLabels = labelPrefix + "*"

// A Family describes all series with one metric name.
type Family struct {
	Name, Help string
	// Counter is set for a counter. Otherwise the metric is a gauge.
	Counter bool
	// Kind is the kind of the objects that the series describe.
	Kind state.Kind
	// Job is the value of the job label, or empty. Labels names all other labels, in order.
	Job    string
	Labels []string
	// Whole is set if each series lies in one log, so that a function of it can be computed there.
	// Other series begin in the log of unscheduled pods, or move to another node.
	Whole bool
	// FromPods is set if pods name the same owners; see [Select.FromPods].
	FromPods bool

	identity identity
	// scheduled is set if only pods on a node have series.
	scheduled bool
	// of adds the series of one version of an object.
	of func(e *emitter, o *state.Object)
}

// An identity holds the names of the labels for the fields of a [state.Ref]. A field without a label
// is empty.
type identity struct{ namespace, name, uid string }

// has reports whether a label has the same value in all series of one object.
func (id identity) has(label string) bool {
	return label == nameLabel || label == jobLabel || label == id.namespace || label == id.name || label == id.uid
}

const (
	nameLabel      = "__name__"
	jobLabel       = "job"
	namespaceLabel = "namespace"
	nodeLabel      = "node"
)

var families = slices.SortedFunc(slices.Values(slices.Concat(
	podFamilies(), containerFamilies(false), containerFamilies(true), ruleFamilies(), nodeFamilies(), workloadFamilies(), resourceFamilies(),
)), func(a, b *Family) int { return strings.Compare(a.Name, b.Name) })

// Families returns all families, sorted by name. They must not be modified.
func Families() []*Family { return families }

// Lookup returns the family with a name, or nil.
func Lookup(name string) *Family {
	if i, ok := slices.BinarySearchFunc(families, name, func(f *Family, name string) int { return strings.Compare(f.Name, name) }); ok {
		return families[i]
	}
	return nil
}

// A subject is what the families of one kind have in common.
type subject struct {
	kind     state.Kind
	prefix   string // of the metric names
	identity identity
}

// family returns a gauge. labels names the labels that do not identify the object, separated by spaces.
func (s subject) family(suffix, labels, help string, of func(*emitter, *state.Object)) *Family {
	names := strings.Fields(strings.Join([]string{s.identity.namespace, s.identity.name, s.identity.uid, labels}, " "))
	slices.Sort(names)
	return &Family{
		Name: s.prefix + suffix, Help: help, Kind: s.kind, Job: Job, Labels: names, identity: s.identity, of: of,
		Whole: s.kind != state.KindPod || slices.Contains(names, nodeLabel),
	}
}

func (s subject) created() *Family {
	return s.family("_created", "", "Creation time, in Unix seconds.", func(e *emitter, o *state.Object) { e.time(o.Created) })
}

func (s subject) deleting() *Family {
	return s.family("_deletion_timestamp", "", "Deletion timestamp of an object that is being deleted, in Unix seconds.",
		func(e *emitter, o *state.Object) { e.time(o.Deleting) })
}

func (s subject) labels() *Family {
	return s.family("_labels", ObjectLabels, "1, with the object's labels.", func(e *emitter, o *state.Object) { e.objectLabels(o.Labels) })
}

func (s subject) owner() *Family {
	return s.family("_owner", "owner_kind owner_name owner_is_controller", "1, with the object's controller if it has one.", func(e *emitter, o *state.Object) {
		if len(o.Owners) == 0 {
			e.add(1)
			return
		}
		e.add(1, "owner_kind", string(o.Owners[0].Kind), "owner_name", o.Owners[0].Name, "owner_is_controller", "true")
	})
}

// sampled returns a family whose series are stored in [state.Resource.Samples].
func (s subject) sampled(suffix, labels, help string) *Family {
	name := s.prefix + suffix
	return s.family(suffix, labels, help, func(e *emitter, o *state.Object) {
		for _, sample := range o.Resource.Samples {
			if sample.Metric == name {
				e.addLabels(sample.Value, sample.Labels)
			}
		}
	})
}

// controller returns the object's controller, or the zero Owner.
func controller(o *state.Object) state.Owner {
	if len(o.Owners) == 0 {
		return state.Owner{}
	}
	return o.Owners[0]
}

func number(b bool) float64 {
	if b {
		return 1
	}
	return 0
}
