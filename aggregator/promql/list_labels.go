package promql

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/aggregator/promql/selector"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
)

// ErrTruncated is the warning that a limit has cut a result short.
var ErrTruncated = errors.New("results truncated due to limit")

// nameBytes is the memory of an entry in a set of label values or series, without its text.
const nameBytes = 96

// samplesPerSeries is the number of samples that a listed series counts as, because its labels take about as much memory.
const samplesPerSeries = 10

// Series returns the sorted labels of the series that match any selector and have a sample in the
// period. It returns at most limit series, and adds a warning if there are more. A limit of 0
// returns all. A result of more than a tenth of [Config.MaxSamples] series is an error.
func (s *Session) Series(ctx context.Context, all []selector.Selector, p Period, limit int) (found []labels.Labels, _ annotations.Annotations, err error) {
	maxSeries := s.evaluator.cfg.MaxSamples / samplesPerSeries
	seen := map[uint64]bool{} // Selectors may overlap.
	l := s.listing(p, grouping{all: true})
	err = l.list(ctx, all, func(series labels.Labels) error {
		hash := series.Hash()
		switch {
		case seen[hash]:
			return nil
		case limit > 0 && len(found) == limit:
			l.set.Annotations.Add(ErrTruncated)
			return errEnough
		case len(found) == maxSeries:
			return fmt.Errorf("more than %d series match: add matchers, shorten the time range or set a limit (the maximum is a tenth of --promql-max-samples)", maxSeries)
		}
		seen[hash] = true
		found = append(found, series)
		return l.set.Reserve(nameBytes + int64(series.ByteSize()))
	})
	if err != nil && !errors.Is(err, errEnough) {
		return nil, nil, err
	}
	slices.SortFunc(found, labels.Compare)
	return found, l.warnings(), nil
}

// LabelNames returns the sorted label names of the series that match any selector and have a sample
// in the period. Without a selector, all series match.
func (s *Session) LabelNames(ctx context.Context, all []selector.Selector, p Period) ([]string, annotations.Annotations, error) {
	if len(all) == 0 {
		all = []selector.Selector{s.evaluator.resolver.Resolve(ctx, nil)}
	}
	names := map[string]bool{}
	l := s.listing(p, grouping{})
	l.options.NamesOnly = true
	err := l.list(ctx, all, func(series labels.Labels) error {
		series.Range(func(l labels.Label) { names[l.Name] = true })
		return nil
	})
	return sortedKeys(names), l.warnings(), err
}

// LabelValues returns the sorted values of a label in the series that match any selector and have a
// sample in the period. Without a selector, all series match.
func (s *Session) LabelValues(ctx context.Context, name string, all []selector.Selector, p Period) ([]string, annotations.Annotations, error) {
	all = slices.Clone(all)
	if len(all) == 0 {
		all = []selector.Selector{{}}
	}
	values := map[string]bool{}
	var scraped []selector.Selector
	for i, m := range all {
		// Series without the label have no value, and need not be listed.
		ms := append(slices.Clone(m.Matchers), labels.MustNewMatcher(labels.MatchNotEqual, name, ""))
		if !slices.ContainsFunc(ms, func(m *labels.Matcher) bool { return !slices.Contains(entityLabels, m.Name) }) {
			if s.evaluator.resolver.Scrapes { // Any scraped metric may have further values.
				scraped = append(scraped, selector.Selector{Matchers: ms, Scraped: true})
			}
			ms = append(slices.Clip(ms), ofEveryEntity)
		}
		all[i] = s.evaluator.resolver.Resolve(ctx, ms)
		if len(m.Matchers) == 0 {
			all[i].Recorded = nil // Evaluating all rules would be too slow.
		}
		if !slices.ContainsFunc(ms, func(m *labels.Matcher) bool { return m.Name != model.NameLabel }) {
			if err := s.checkUnloaded(ms); err != nil {
				return nil, nil, err
			}
			all[i].Recorded = nil // A list of names needs no evaluation.
			for _, recorded := range s.evaluator.resolver.Recordings.Names() {
				if ms.Match(model.NameLabel, recorded) {
					values[recorded] = true
				}
			}
		}
	}
	l := s.listing(p, groupingBy(name))
	l.options.Label = name
	add := func(series labels.Labels) error {
		value := series.Get(name)
		if values[value] {
			return nil
		}
		values[value] = true
		return l.set.Reserve(nameBytes + 4*int64(len(value))) // with its JSON in a growing buffer
	}
	err := l.list(ctx, all, add)
	if err == nil && len(scraped) > 0 {
		l.querier = l.in(selector.View{Optional: true})
		err = l.list(ctx, scraped, add)
	}
	return sortedKeys(values), l.warnings(), err
}

// entityLabels identify a node, a pod, a container or a volume.
var entityLabels = []string{"node", "instance", "namespace", "pod", "container", summary.ClaimLabel}

// ofEveryEntity matches a few metrics among which every entity has a series. Other metrics would
// add no value of an entity label, and each would cost another read on every node.
var ofEveryEntity = labels.MustNewMatcher(labels.MatchRegexp, model.NameLabel,
	"up|container_memory_working_set_bytes|kubelet_volume_stats_used_bytes|node_uname_info|kube_(node|pod|pod_container|pod_init_container|persistentvolumeclaim)_info|kube_namespace_status_phase")

// sortedKeys returns the non-empty keys of a set. The result is never nil.
func sortedKeys(set map[string]bool) []string {
	delete(set, "")
	keys := slices.AppendSeq(make([]string, 0, len(set)), maps.Keys(set))
	slices.Sort(keys)
	return keys
}
