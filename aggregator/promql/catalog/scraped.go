package catalog

import (
	"maps"
	"slices"
	"sync"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

var reserved = sync.OnceValue(func() []string {
	names := slices.Sorted(maps.Keys(MetadataWithJournal()))
	return slices.DeleteFunc(names, func(name string) bool {
		// Other programs also have the kubelet's generic metrics, such as go_goroutines.
		f := labelled.FamilyOf(name)
		return name == UpName || f != nil && f.Source == labelled.Kubelet && !targets.IsReservedPrefix(name)
	})
})

// Reserved returns the sorted names of the metrics that no scraped series has. The caller must not modify them.
func Reserved() []string { return reserved() }

// MayBeScraped reports whether scraped series can match.
func MayBeScraped(ms model.Matchers) bool {
	isReserved := func(name string) bool {
		_, found := slices.BinarySearch(reserved(), name)
		return found || name == ""
	}
	isOwnJob := func(job string) bool { return targets.IsReservedJob(job, false) }
	return !requiresOneOf(ms, model.NameLabel, isReserved) && !requiresOneOf(ms, targets.JobLabel, isOwnJob)
}

// requiresOneOf reports whether a matcher of a label lists its values, all of which satisfy is.
func requiresOneOf(ms model.Matchers, label string, is func(string) bool) bool {
	return slices.ContainsFunc(ms, func(m *labels.Matcher) bool {
		var values []string
		switch {
		case m.Name != label:
		case m.Type == labels.MatchEqual:
			values = []string{m.Value}
		case m.Type == labels.MatchRegexp:
			values = m.SetMatches()
		}
		return len(values) > 0 && !slices.ContainsFunc(values, func(value string) bool { return !is(value) })
	})
}
