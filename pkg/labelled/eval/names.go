package eval

import (
	"context"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// names runs a [Names] or a [LabelNames]. Each result also has its namespace, which the aggregator checks.
func (n *Node) names(ctx context.Context, o *Operation, yield func(labels.Labels) error) error {
	if n.Sources == nil {
		return nil
	}
	var list []labels.Label
	var key []byte
	seen := map[string]bool{}
	listing := labelled.Listing{Matchers: o.Matchers}
	listing.Start, listing.End = o.bounds()
	listing.Skip = func(source labelled.Source, series []labels.Label) bool {
		list = o.appendNames(list[:0], series)
		key = appendList(key[:0], list)
		return o.Scraped != (source == labelled.Scrape) || seen[string(key)]
	}
	listing.Found = func(series labels.Labels) error {
		if o.hides(series) {
			return nil
		}
		list = o.appendNames(list[:0], labelled.AppendLabels(nil, series))
		key = appendList(key[:0], list)
		if seen[string(key)] {
			return nil
		}
		seen[string(key)] = true
		if !o.Scope.Has(series.Get(model.NamespaceLabel)) {
			return nil
		}
		return yield(labels.New(list...))
	}
	return listing.Run(ctx, n.Sources)
}

// appendNames appends the labels that stand for a series in the operation's result.
func (o *Operation) appendNames(names, series []labels.Label) []labels.Label {
	for _, l := range series {
		switch {
		case l.Name == model.NamespaceLabel || slices.Contains(o.Grouping, l.Name):
			names = append(names, l)
		case o.Kind == LabelNames:
			names = append(names, labels.Label{Name: l.Name, Value: AnyValue})
		}
	}
	return names
}

func appendList(b []byte, list []labels.Label) []byte {
	for _, l := range list {
		b = appendText(appendText(b, l.Name), l.Value)
	}
	return b
}

// LabelsOf decodes a record of a listing.
func LabelsOf(record []byte) (labels.Labels, error) {
	s, err := decodeSeries(record, new(labels.ScratchBuilder))
	return s.Labels, err
}
