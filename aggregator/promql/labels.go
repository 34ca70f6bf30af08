package promql

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/util/annotations"

	"github.com/rollcall-metrics/rollcall/aggregator/kube/kubestate"
	"github.com/rollcall-metrics/rollcall/pkg/query"
)

// entityLabels are the labels whose values come from the nodes.
var entityLabels = []string{"node", "instance", "namespace", "pod", "container", claimLabel}

// ErrTruncated is the warning that a limit has cut a result short.
var ErrTruncated = errors.New("results truncated due to limit")

// nameBytes is the memory of an entry in a set of label values or series, without its text.
const nameBytes = 96

// A Selector is a parsed series selector, such as a match[] parameter.
type Selector struct {
	matchers []*labels.Matcher
	samples  []selection
	objects  []*kubestate.Family
	rules    []*rule
}

func newSelector(ctx context.Context, ms []*labels.Matcher) Selector {
	return Selector{matchers: ms, samples: selections(ctx, ms), objects: objectFamilies(ctx, ms), rules: rulesOf(ctx, ms)}
}

// selectionBytes is the memory of a selection without its matchers, and matcherBytes that of
// its copy of each.
const selectionBytes, matcherBytes = 256, 64

// ParseSelectors parses series selectors. The limits on text apply to their sum.
func (s *Session) ParseSelectors(ctx context.Context, texts []string) ([]Selector, error) {
	var size textSize
	for _, text := range texts {
		if err := size.addSelector(); err != nil {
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
	m := newSelector(ctx, ms)
	return m, cmp.Or(ctx.Err(), s.opts.Account.Take(int64(len(m.samples)*(selectionBytes+len(ms)*matcherBytes))))
}

// currentOf calls take with the labels of each current series of a rule.
func (q *querier) currentOf(ctx context.Context, r *rule, ms []*labels.Matcher, set *seriesSet, take func(labels.Labels) error) error {
	found := q.newSet()
	defer found.release()
	now := time.Now().UnixMilli()
	err := q.fetchRule(ctx, r, ms, &storage.SelectHints{Start: now, End: now}, found)
	for _, s := range found.series {
		err = cmp.Or(err, take(s.labels))
	}
	set.warnings.Merge(found.warnings)
	return err
}

// Series returns the labels of the series that currently match any selector. It returns at most
// limit series, and adds a warning if there are more. A limit of 0 is a tenth of [Config.MaxSamples].
func (s *Session) Series(ctx context.Context, all []Selector, limit int) (found []labels.Labels, warnings annotations.Annotations, err error) {
	if limit == 0 {
		limit = s.evaluator.cfg.MaxSamples / 10 // A label set takes the memory of several samples.
	}
	seen := map[uint64]bool{} // Selectors may overlap.
	add := func(l labels.Labels) error {
		hash := l.Hash()
		if len(found) > limit || seen[hash] {
			return nil
		}
		seen[hash] = true
		found = append(found, l)
		return s.opts.Account.Take(nameBytes + int64(l.ByteSize()))
	}
	q, set := s.querier(), &seriesSet{memory: s.opts.Account}
	var b labels.ScratchBuilder
	for _, m := range all {
		for i := range m.samples {
			err = cmp.Or(err, q.newest(ctx, &m.samples[i], true, set, func(x *query.Series) error { return add(m.samples[i].family.labelsOf(&b, x)) }))
		}
		for _, f := range m.objects {
			err = cmp.Or(err, q.samplesOf(ctx, f, m.matchers, set, func(s *kubestate.Sample) error { return add(objectLabels(&b, f, s)) }))
		}
		for _, r := range m.rules {
			err = cmp.Or(err, q.currentOf(ctx, r, m.matchers, set, add))
		}
	}
	if err != nil {
		return nil, nil, err
	}
	if len(found) > limit {
		found = found[:limit]
		set.warnings.Add(ErrTruncated)
	}
	return found, set.warnings, nil
}

// LabelNames returns the sorted label names of the metrics that match any selector, or of all
// metrics if there is no selector.
func (*Session) LabelNames(ctx context.Context, all []Selector) ([]string, error) {
	if len(all) == 0 {
		all = []Selector{newSelector(ctx, nil)}
	}
	names := map[string]bool{}
	for _, m := range all {
		for _, s := range m.samples {
			names[nameLabel] = true
			for kind, constant := range s.family.kinds {
				if s.of&kind != 0 {
					for _, name := range labelsWithout(kind, constant, nil) {
						names[name] = true
					}
				}
			}
		}
		for _, f := range m.objects {
			names[nameLabel] = true
			for _, name := range objectLabelNames(f) {
				names[name] = true
			}
		}
		for _, r := range m.rules {
			for _, name := range append(r.labelNames(), nameLabel) {
				names[name] = true
			}
		}
	}
	return sortedKeys(names), ctx.Err()
}

// LabelValues returns the sorted values of a label in the series that currently match any
// selector, or in all series if there is no selector.
func (s *Session) LabelValues(ctx context.Context, name string, all []Selector) (_ []string, _ annotations.Annotations, err error) {
	if len(all) == 0 {
		all = []Selector{newSelector(ctx, nil)}
	}
	values := map[string]bool{}
	add := func(value string) error {
		if values[value] {
			return nil
		}
		values[value] = true
		return s.opts.Account.Take(nameBytes + 4*int64(len(value))) // with its JSON in a growing buffer
	}
	queried := map[string]bool{} // Families with the same entities share one query.
	q, set := s.querier(), &seriesSet{memory: s.opts.Account}
	for _, m := range all {
		for i := range m.samples {
			s := &m.samples[i]
			for kind, constant := range s.family.kinds {
				if s.of&kind != 0 && constant[name] != "" {
					values[constant[name]] = true
				}
			}
			if name == nameLabel {
				values[s.family.name] = true
			}
			if key := s.key(); slices.Contains(entityLabels, name) && !queried[key] {
				queried[key] = true
				err = cmp.Or(err, q.newest(ctx, s, true, set, func(x *query.Series) error { return add(valueOf(x, name)) }))
			}
		}
		for _, r := range m.rules {
			switch {
			case name == nameLabel:
				values[r.name] = true
			case !slices.Contains(r.entity, name):
				values[r.constant[name]] = true
			case len(m.samples) == 0:
				err = cmp.Or(err, q.currentOf(ctx, r, m.matchers, set, func(l labels.Labels) error { return add(l.Get(name)) }))
			}
		}
		for _, f := range m.objects {
			switch {
			case name == nameLabel:
				values[f.Name] = true
			case len(m.samples) > 0 && slices.Contains(entityLabels, name), !slices.Contains(objectLabelNames(f), name):
				// The samples have provided the values, or the family lacks the label.
			default:
				err = cmp.Or(err, q.samplesOf(ctx, f, m.matchers, set, func(s *kubestate.Sample) error { return add(s.Get(name)) }))
			}
		}
	}
	if err != nil {
		return nil, nil, err
	}
	return sortedKeys(values), set.warnings, ctx.Err()
}

// sortedKeys returns the non-empty keys of a set. The result is never nil.
func sortedKeys(set map[string]bool) []string {
	delete(set, "")
	keys := slices.AppendSeq(make([]string, 0, len(set)), maps.Keys(set))
	slices.Sort(keys)
	return keys
}

// key identifies the entities of a selection.
func (s *selection) key() string {
	return strings.Join([]string{s.of.String(), s.Namespace, s.Pod, s.Container, s.Where.String()}, "\n")
}
