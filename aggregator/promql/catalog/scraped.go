package catalog

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

var reserved = sync.OnceValue(func() []string {
	names := slices.Sorted(maps.Keys(MetadataWithJournal()))
	return slices.DeleteFunc(names, func(name string) bool {
		return name == UpName || isGeneric(name)
	})
})

// isGeneric reports whether a metric is one of the kubelet's that a target may have too.
func isGeneric(metric string) bool {
	f := labelled.FamilyOf(metric)
	return f != nil && f.Source == labelled.Kubelet && !targets.IsReservedPrefix(metric)
}

// IsShared reports whether other programs have a metric of the kubelet too, as with go_goroutines.
func IsShared(metric string) bool {
	return isGeneric(metric) && metric != "volume_manager_total_volumes" // Only kubelets have a volume manager.
}

// NamesKubelets reports whether a regular expression for the job singles out the kubelets, as kubelet|apiserver does.
func NamesKubelets(ms model.Matchers) bool {
	return slices.ContainsFunc(ms, func(m *labels.Matcher) bool {
		isPattern := m.Name == targets.JobLabel && m.Type == labels.MatchRegexp
		return isPattern && strings.Contains(m.Value, "kubelet") && m.Matches("kubelet")
	})
}

// Reserved returns the sorted names of the metrics that no scraped series has. The caller must not modify them.
func Reserved() []string { return reserved() }

func isReserved(name string) bool {
	_, found := slices.BinarySearch(reserved(), name)
	return found || name == ""
}

func isOwnJob(job string) bool { return slices.Contains(targets.OwnJobs(), job) }

func isReservedJob(job string) bool { return targets.IsReservedJob(job, false) }

// MayBeScraped reports whether scraped series can match in any cluster. See [MayMatchMachines] for further selectors.
func MayBeScraped(ms model.Matchers) bool {
	if namesMachineJobs(ms) {
		return true
	}
	return !RequiresOneOf(ms, model.NameLabel, isReserved) && !RequiresOneOf(ms, targets.JobLabel, isReservedJob)
}

// RequiresOneOf reports whether a matcher of a label lists its values, all of which satisfy is.
func RequiresOneOf(ms model.Matchers, label string, is func(string) bool) bool {
	return slices.ContainsFunc(ms, func(m *labels.Matcher) bool {
		values := ListedValues(m, label)
		return len(values) > 0 && !slices.ContainsFunc(values, func(value string) bool { return !is(value) })
	})
}

// ListedValues returns the values of a label that a matcher accepts, or nil if it does not list them.
func ListedValues(m *labels.Matcher, label string) []string {
	switch {
	case m.Name != label:
	case m.Type == labels.MatchEqual:
		return []string{m.Value}
	case m.Type == labels.MatchRegexp:
		return m.SetMatches()
	}
	return nil
}
