package query

import (
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// A Share lets the readers of other namespaces read some scraped series of one namespace.
type Share struct {
	// Namespace is the label of the series, and is empty for series without it. A confined target can set only the namespace
	// of its pod, so a tenant cannot add series to a share.
	Namespace string
	// Matchers selects the series, and includes the matcher of Namespace.
	Matchers model.Matchers
	// ReaderLabel, if set, is the label that names the one namespace that may read a series. Otherwise all namespaces may.
	ReaderLabel string
}

// Shares are the shares of a [Policy]. They may overlap.
type Shares []Share

// Matching returns the shares that may have series of a selector, for any reader.
func (all Shares) Matching(selector model.Matchers) (found Shares) {
	for _, s := range all {
		if !contradicts(selector.With(s.Matchers...)) {
			found = append(found, s)
		}
	}
	return found
}

// ReadableBy is like [Shares.Matching], for the readers of some namespaces. The matchers of each result select only the
// series that these readers may read.
func (all Shares) ReadableBy(readers Namespaces, selector model.Matchers) (found Shares) {
	if !readers.Any("") {
		return nil
	}
	for _, s := range all.Matching(selector) {
		switch {
		case s.ReaderLabel == "":
		case readers.All:
			s.Matchers = s.Matchers.With(model.Present(s.ReaderLabel))
		default:
			isUnselected := func(namespace string) bool { return !selector.Match(s.ReaderLabel, namespace) }
			names := slices.DeleteFunc(slices.Clone(readers.Names), isUnselected)
			if len(names) == 0 {
				continue
			}
			s.Matchers = s.Matchers.With(model.OneOf(s.ReaderLabel, names))
		}
		found = append(found, s)
	}
	return found
}

// ReadableIn is like [Shares.ReadableBy], for the rules and autoscalers of one namespace.
func (all Shares) ReadableIn(namespace string, selector model.Matchers) Shares {
	return all.ReadableBy(Namespaces{Names: []string{namespace}}, selector)
}

// contradicts reports whether no series can satisfy all matchers. In doubt, it returns false.
func contradicts(ms model.Matchers) bool {
	return slices.ContainsFunc(ms, func(m *labels.Matcher) bool {
		var values []string
		switch m.Type {
		case labels.MatchEqual:
			values = []string{m.Value}
		case labels.MatchRegexp:
			values = m.SetMatches()
		}
		isPossible := func(value string) bool { return ms.Match(m.Name, value) }
		return len(values) > 0 && !slices.ContainsFunc(values, isPossible)
	})
}
