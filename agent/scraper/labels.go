package scraper

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	prommodel "github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled/block"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

// A labeler gives the series of one target their final labels.
type labeler struct {
	target    *targets.Target
	pool      *targets.Pool
	relabeler targets.Relabeler
	reserved  []string // sorted
}

// A verdict says what becomes of a line of a response.
type verdict int

const (
	kept verdict = iota
	// renamed is like kept, for a series whose label namespace was replaced.
	renamed
	// dropped is the result of a rule of the monitor, or of [labeler.isOfExporterProcess].
	dropped
	// refused means that the series has a name or a job of Rollcall's own.
	refused
)

// label returns the labels of a series that the target has exposed. An error fails the scrape. It overwrites b.
func (l *labeler) label(b *labels.Builder, exposed labels.Labels) (labels.Labels, verdict, error) {
	if exposed.Len() > targets.MaxLabels { // The time of relabelling grows with their square.
		if l.relabeler.DropsMetric(exposed.Get(model.NameLabel)) {
			return exposed, dropped, nil
		}
		return exposed, dropped, l.tooManyLabels(exposed)
	}
	if name, twice := exposed.HasDuplicateLabelNames(); twice {
		return exposed, dropped, fmt.Errorf("the label %.64q occurs twice", name)
	}
	b.Reset(exposed)
	l.addTargetLabels(b, exposed)
	keep, err := l.relabeler.Apply(b)
	if err != nil {
		return exposed, dropped, overLimit(whyRelabelling, "%v", err)
	}
	if !keep || l.isOfExporterProcess(b.Get(model.NameLabel)) {
		return exposed, dropped, nil
	}
	result := kept
	if l.target.Confined {
		result = forceNamespace(b, l.target.Pod.Namespace)
	}
	series := b.Labels().Copy() // The builder's result also has the memory of the labels that were dropped.
	if l.isReserved(series) {
		return series, refused, nil
	}
	return series, result, l.check(series)
}

// addTargetLabels adds the target's labels. Unless the pool honours the exposed ones, those with the same names get the
// prefix exported_.
func (l *labeler) addTargetLabels(b *labels.Builder, exposed labels.Labels) {
	var displaced []labels.Label
	l.target.Labels.Range(func(own labels.Label) {
		if l.pool.HonorLabels && exposed.Has(own.Name) {
			return
		}
		if value := exposed.Get(own.Name); value != "" {
			displaced = append(displaced, labels.Label{Name: own.Name, Value: value})
		}
		b.Set(own.Name, own.Value)
	})
	slices.SortStableFunc(displaced, func(a, b labels.Label) int { return len(a.Name) - len(b.Name) })
	for _, label := range displaced {
		export(b, label)
	}
}

// export sets a label under the first free name that repeated prefixes give.
func export(b *labels.Builder, l labels.Label) {
	name := prommodel.ExportedLabelPrefix + l.Name
	for b.Get(name) != "" {
		name = prommodel.ExportedLabelPrefix + name
	}
	b.Set(name, l.Value)
}

// forceNamespace sets the label namespace. It exports another value, so that series stay distinct.
func forceNamespace(b *labels.Builder, namespace string) verdict {
	other := b.Get(model.NamespaceLabel)
	b.Set(model.NamespaceLabel, namespace)
	if other == "" || other == namespace {
		return kept
	}
	export(b, labels.Label{Name: model.NamespaceLabel, Value: other})
	return renamed
}

// isOfExporterProcess reports whether a metric describes the process of a node_exporter pod that has the labels of its node.
// A target without a namespace may have series of any namespace. So each tenant's query of these common metrics would go
// to all nodes, and be incomplete while any agent is down.
func (l *labeler) isOfExporterProcess(name string) bool {
	isCommon := strings.HasPrefix(name, "go_") || strings.HasPrefix(name, "process_") || strings.HasPrefix(name, "promhttp_")
	own := l.target.Labels
	return isCommon && l.target.HasPod() && !own.Has(model.NamespaceLabel) && own.Get(targets.JobLabel) == targets.NodeExporter
}

func (l *labeler) isReserved(series labels.Labels) bool {
	name := prommodel.EscapeName(series.Get(model.NameLabel), prommodel.UnderscoreEscaping) // as in federation
	_, listed := slices.BinarySearch(l.reserved, name)
	if l.target.Remote && !l.target.HasPod() && targets.IsMachineMetric(name) {
		listed = false
	}
	confined := l.target.Confined
	mimics := targets.IsReservedPrefix(name) || targets.IsScrapeMetric(name)
	// A forged marker would make the results of other tenants incomplete.
	listed = listed || name == targets.MarkerMetric
	job := series.Get(targets.JobLabel)
	// A Prometheus that is federated would repeat the series of the cluster's nodes.
	isRelayed := job == targets.NodeExporter && l.target.Labels.Get(targets.JobLabel) != job
	return listed || (confined && mimics) || isRelayed || targets.IsReservedJob(job, confined)
}

// mayRename reports whether a rule may change the name of a series.
func (l *labeler) mayRename() bool {
	return slices.ContainsFunc(l.pool.MetricRelabelings, func(r targets.Rule) bool {
		hasVariableTarget := strings.Contains(r.TargetLabel, "$") || strings.EqualFold(r.Action, "labelmap")
		return r.TargetLabel == model.NameLabel || hasVariableTarget
	})
}

// check applies the limits of the monitor, and then those of the store.
func (l *labeler) check(series labels.Labels) error {
	switch {
	case !series.Has(model.NameLabel):
		return errors.New("the series has no name after relabelling")
	case !series.IsValid(prommodel.UTF8Validation):
		return errors.New("the labels are not valid UTF-8")
	}
	if err := l.checkMonitorLimits(series); err != nil {
		return err
	}
	switch {
	case series.ByteSize() > block.MaxLabelBytes:
		return overLimit(whyLabels, "the labels exceed %d bytes", block.MaxLabelBytes)
	case series.Len() > targets.MaxLabels:
		return l.tooManyLabels(series)
	}
	return nil
}

// tooManyLabels returns the error of a series with more than [targets.MaxLabels]. It is the monitor's if the series also
// exceeds one of its limits, and no rule could change that.
func (l *labeler) tooManyLabels(series labels.Labels) error {
	if err := l.checkMonitorLimits(series); err != nil && len(l.pool.MetricRelabelings) == 0 {
		return err
	}
	return overLimit(whyLabels, "the series has more than %d labels", targets.MaxLabels)
}

func (l *labeler) checkMonitorLimits(series labels.Labels) error {
	limits := l.pool.Limits
	if limits.Labels > 0 && series.Len() > limits.Labels {
		return overMonitorLimit("the series has more labels than the labelLimit of %d", limits.Labels)
	}
	return series.Validate(func(label labels.Label) error {
		switch {
		case limits.LabelNameBytes > 0 && len(label.Name) > limits.LabelNameBytes:
			return overMonitorLimit("the label name %.64q exceeds the labelNameLengthLimit of %d", label.Name, limits.LabelNameBytes)
		case limits.LabelValueBytes > 0 && len(label.Value) > limits.LabelValueBytes:
			return overMonitorLimit("the value of %.64q exceeds the labelValueLengthLimit of %d", label.Name, limits.LabelValueBytes)
		}
		return nil
	})
}
