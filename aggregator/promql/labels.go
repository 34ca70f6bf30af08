package promql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/aggregator/expression"
	"github.com/rollcall-metrics/rollcall/aggregator/hardware"
	"github.com/rollcall-metrics/rollcall/pkg/labelled"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/eval"
	"github.com/rollcall-metrics/rollcall/pkg/labelled/summary"
	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/state/kubemetrics"
)

// ErrTruncated is the warning that a limit has cut a result short.
var ErrTruncated = errors.New("results truncated due to limit")

// nameBytes is the memory of an entry in a set of label values or series, without its text.
const nameBytes = 96

// A Selector is a parsed series selector, such as a match[] parameter.
type Selector struct {
	matchers model.Matchers
	samples  []selection
	hardware []*hardware.Family
	states   []*kubemetrics.Family
	rules    []*rule
	// recorded holds the users' rules, and supplied the names of the journal's metrics.
	recorded []*recording
	supplied []string
	// collected names the metrics of package labelled, and imitated those of them whose imitation
	// can match. The other fields have no imitations, except in the view of imitations.
	collected, imitated []string
}

// newSelector returns the selector with the given matchers, in the evaluator's view.
func (e *Evaluator) newSelector(ctx context.Context, ms []*labels.Matcher) Selector {
	// The owners of pods have no label node. [querier.ownersInView] limits them instead.
	if e.view.nodes != nil && model.Matchers(ms).Required(nameLabel) != eval.OwnersFamily {
		ms = append(slices.Clip(ms), e.view.nodes)
	}
	m := Selector{matchers: ms, samples: selections(ctx, ms), hardware: hardwareFamilies(ms), states: stateFamilies(ctx, ms), rules: rulesOf(ctx, ms)}
	if !e.view.imitations {
		m.recorded, m.supplied = e.recordings.matching(ms), e.suppliedMetrics(ms)
		m.imitated = m.removeImitations()
		m.collected = slices.Compact(slices.Sorted(slices.Values(append(collectedMetrics(ctx, ms), m.imitated...))))
	}
	return m
}

// families returns the number of selections, families and rules that match.
func (m Selector) families() int {
	return len(m.samples) + len(m.hardware) + len(m.states) + len(m.rules) + len(m.collected) + len(m.recorded) + len(m.supplied)
}

// MatchesEmpty reports whether the selector matches a series without labels.
func (m Selector) MatchesEmpty() bool { return m.Matches(labels.EmptyLabels()) }

// Matches reports whether the selector matches a set of labels.
func (m Selector) Matches(l labels.Labels) bool { return m.matchers.MatchSeries(l) }

// selectionBytes is the memory of a selection without its matchers, and matcherBytes that of
// its copy of each.
const selectionBytes, matcherBytes = 256, 64

// ParseSelectors parses series selectors. The limits on text apply to their sum.
func (s *Session) ParseSelectors(ctx context.Context, texts []string) ([]Selector, error) {
	var size expression.Size
	for _, text := range texts {
		if err := size.AddSelector(); err != nil {
			return nil, Invalidf(`invalid parameter "match[]": %w`, err)
		}
		if err := s.admit(&size, "match[]", text); err != nil {
			return nil, err
		}
	}
	var all []Selector
	for _, text := range texts {
		ms, err := s.evaluator.parser.ParseMetricSelector(text)
		if err != nil {
			return nil, Invalidf(`invalid parameter "match[]": %w`, err)
		}
		if err := size.AddMatching(s.evaluator.recordings.matchingWork(ms)); err != nil {
			return nil, Invalidf(`invalid parameter "match[]": %w`, err)
		}
		m, err := s.resolve(ctx, ms)
		if err != nil {
			return nil, err
		}
		all = append(all, m)
	}
	return all, nil
}

// resolve returns the selector with the given matchers.
func (s *Session) resolve(ctx context.Context, ms []*labels.Matcher) (Selector, error) {
	m := s.evaluator.newSelector(ctx, ms)
	return m, cmp.Or(ctx.Err(), s.opts.Account.Take(int64(len(m.samples)*(selectionBytes+len(ms)*matcherBytes))))
}

// A Period is the time from Start through End, in Unix milliseconds.
type Period struct{ Start, End int64 }

// Series returns the sorted labels of the series that match any selector and have a sample in the
// period. It returns at most limit series, and adds a warning if there are more. A limit of 0
// returns all. A result of more than a tenth of [Config.MaxSamples] series is an error.
func (s *Session) Series(ctx context.Context, all []Selector, p Period, limit int) (found []labels.Labels, _ annotations.Annotations, err error) {
	most := s.evaluator.cfg.MaxSamples / 10 // A label set takes the memory of several samples.
	seen := map[uint64]bool{}               // Selectors may overlap.
	l := s.listing(p, grouping{all: true})
	err = l.list(ctx, all, func(series labels.Labels) error {
		hash := series.Hash()
		switch {
		case seen[hash]:
			return nil
		case limit > 0 && len(found) == limit:
			l.set.warnings.Add(ErrTruncated)
			return errEnough
		case len(found) == most:
			return fmt.Errorf("more than %d series match: add matchers, shorten the time range or set a limit (the maximum is a tenth of --promql-max-samples)", most)
		}
		seen[hash], found = true, append(found, series)
		return l.set.take(nameBytes + int64(series.ByteSize()))
	})
	if err != nil && !errors.Is(err, errEnough) {
		return nil, nil, err
	}
	slices.SortFunc(found, labels.Compare)
	return found, l.set.warnings, nil
}

// LabelNames returns the sorted label names of the series that match any selector and have a sample
// in the period. Without a selector, all series match.
func (s *Session) LabelNames(ctx context.Context, all []Selector, p Period) ([]string, annotations.Annotations, error) {
	if len(all) == 0 {
		all = []Selector{s.evaluator.newSelector(ctx, nil)}
	}
	names, l := map[string]bool{}, s.listing(p, grouping{})
	l.form.NamesOnly = true
	err := l.list(ctx, all, func(series labels.Labels) error {
		series.Range(func(l labels.Label) { names[l.Name] = true })
		return nil
	})
	return sortedKeys(names), l.set.warnings, err
}

// KnownLabels returns the sorted label names that metrics can have, whether or not they have series.
func KnownLabels() []string {
	names := map[string]bool{nameLabel: true}
	for _, f := range families {
		for _, name := range f.LabelNames() {
			names[name] = true
		}
	}
	for i := range rules {
		for _, name := range rules[i].labelNames() {
			names[name] = true
		}
	}
	for _, f := range hardware.Families() {
		for _, name := range f.Labels {
			names[name] = true
		}
	}
	for _, f := range kubemetrics.Families() {
		for _, name := range f.Labels {
			names[name] = true
		}
	}
	for _, f := range labelled.Families() {
		for _, metric := range f.Metrics() {
			for _, name := range labelsOfCollected(metric) {
				names[name] = true
			}
		}
	}
	delete(names, kubemetrics.ObjectLabels)
	return sortedKeys(names)
}

// LabelValues returns the sorted values of a label in the series that match any selector and have a
// sample in the period. Without a selector, all series match.
func (s *Session) LabelValues(ctx context.Context, name string, all []Selector, p Period) ([]string, annotations.Annotations, error) {
	if all = slices.Clone(all); len(all) == 0 {
		all = []Selector{{}}
	}
	values := map[string]bool{}
	for i, m := range all {
		// Series without the label have no value, and need not be listed.
		ms := append(slices.Clone(m.matchers), labels.MustNewMatcher(labels.MatchNotEqual, name, ""))
		if !slices.ContainsFunc(ms, func(m *labels.Matcher) bool { return !slices.Contains(entityLabels, m.Name) }) {
			ms = append(ms, ofEveryEntity)
		}
		all[i] = s.evaluator.newSelector(ctx, ms)
		if !slices.ContainsFunc(ms, func(m *labels.Matcher) bool { return m.Name != nameLabel }) {
			all[i].recorded = nil // Evaluating all rules would be too slow for a list of names.
			for _, recorded := range s.evaluator.recordings.names() {
				if matches(ms, nameLabel, recorded) {
					values[recorded] = true
				}
			}
		}
	}
	l := s.listing(p, groupingBy(name))
	l.form.Label = name
	err := l.list(ctx, all, func(series labels.Labels) error {
		value := series.Get(name)
		if values[value] {
			return nil
		}
		values[value] = true
		return l.set.take(nameBytes + 4*int64(len(value))) // with its JSON in a growing buffer
	})
	return sortedKeys(values), l.set.warnings, err
}

// entityLabels identify a node, a pod, a container or a volume.
var entityLabels = []string{"node", "instance", "namespace", "pod", "container", summary.ClaimLabel}

// ofEveryEntity matches a few metrics among which every entity has a series. Other metrics would
// add no value of an entity label, and each would cost another read on every node.
var ofEveryEntity = labels.MustNewMatcher(labels.MatchRegexp, nameLabel,
	"up|container_memory_working_set_bytes|kubelet_volume_stats_used_bytes|node_uname_info|kube_(node|pod|pod_container|pod_init_container|persistentvolumeclaim)_info|kube_namespace_status_phase")

// sortedKeys returns the non-empty keys of a set. The result is never nil.
func sortedKeys(set map[string]bool) []string {
	delete(set, "")
	keys := slices.AppendSeq(make([]string, 0, len(set)), maps.Keys(set))
	slices.Sort(keys)
	return keys
}
