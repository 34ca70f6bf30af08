package kubemetrics

import (
	"fmt"
	"slices"

	"github.com/prometheus/prometheus/model/labels"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// matches reports whether some labels satisfy a matcher.
func matches(m *labels.Matcher, all state.Labels) bool {
	value, _ := all.Get(m.Name)
	return m.Matches(value)
}

// ahead is how long the current states last into the future, in seconds. It is Prometheus' default
// lookback, so that a client whose clock is fast gets a result.
const ahead = 300

// A Selection chooses series.
type Selection struct {
	// Families holds metric names.
	Families []string       `json:"families,omitempty"`
	Matchers model.Matchers `json:"matchers,omitempty"`
	// Now, if set, is the current time. The series of a log that is watched then continue for five
	// minutes, instead of ending in the next second.
	Now int64 `json:"now,omitempty"`
}

// lookup returns the selected families, or an error if one is unknown or repeated.
func (s *Selection) lookup() ([]*Family, error) {
	all := make([]*Family, 0, len(s.Families))
	for _, name := range s.Families {
		f := Lookup(name)
		if f == nil || slices.Contains(all, f) {
			return nil, fmt.Errorf("the metric %.100q is unknown or repeated", name)
		}
		all = append(all, f)
	}
	return all, nil
}

// Filter returns the filter for the objects that the selection needs in a period.
func (s *Selection) Filter(p period.Period) state.Filter {
	all, _ := s.lookup() // The operation reports the error.
	return s.filter(all, p)
}

func (s *Selection) filter(all []*Family, p period.Period) state.Filter {
	if s.Now != 0 && p.From < s.Now+ahead {
		p.From = min(p.From, s.Now)
	}
	filter := state.Filter{Period: p}
	for _, f := range all {
		if !slices.Contains(filter.Kinds, f.Kind) {
			filter.Kinds = append(filter.Kinds, f.Kind)
		}
	}
	every := func(is func(*Family) bool) bool {
		return !slices.ContainsFunc(all, func(f *Family) bool { return !is(f) })
	}
	var where model.Matchers
	if every(func(f *Family) bool { return f.scheduled }) {
		// Gaps in the log of unscheduled pods must not make the result incomplete.
		where = append(where, model.Present(model.NodeLabel))
	}
	for _, m := range s.Matchers {
		// A condition selects objects if its label has the same meaning in all families.
		switch label := m.Name; {
		case label == nodeLabel && every(func(f *Family) bool { return slices.Contains(f.Labels, nodeLabel) }):
		case every(func(f *Family) bool { return f.identity.namespace == label }):
			if m.Type == labels.MatchEqual {
				filter.Namespace = m.Value
			}
		case every(func(f *Family) bool { return f.identity.name == label }):
			m = model.Renamed(m, model.PodLabel)
			if m.Type == labels.MatchEqual {
				filter.Name = m.Value
			}
		default:
			continue
		}
		where = append(where, m)
	}
	filter.Where = model.Select(where...)
	return filter
}

// watched returns the time in which the series of a log exist.
func (s *Selection) watched(log *state.Log) period.Set {
	if end := log.Watched.Bounds().To; s.Now > 0 && end >= s.Now && end < s.Now+ahead {
		extended := slices.Clone(log.Watched)
		extended[len(extended)-1].To = s.Now + ahead
		return extended
	}
	return log.Watched
}

// Each calls yield with each selected series of a log. The labels are sorted. The series is valid until
// yield returns.
func (s *Selection) Each(log *state.Log, yield func(Series) error) error {
	all, err := s.lookup()
	if err != nil {
		return err
	}
	return s.each(all, log, s.watched(log), func(series *Series) error {
		sortLabels(series.Labels)
		return yield(*series)
	})
}

// each is like [emitter.each] for several families.
func (s *Selection) each(all []*Family, log *state.Log, watched period.Set, yield func(*Series) error) error {
	e := &emitter{log: log, watched: watched, matchers: s.Matchers}
	for _, f := range all {
		if err := e.each(f, yield); err != nil {
			return err
		}
	}
	return nil
}
