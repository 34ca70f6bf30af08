package kubemetrics

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// An emitter builds the series of a log, one object name at a time. It reuses all its memory, because an
// instant query runs it over every pod of the cluster.
type emitter struct {
	log      *state.Log
	watched  period.Set
	matchers model.Matchers

	// The matchers on the labels that identify an object, and the others.
	identifying, varying model.Matchers

	family  *Family
	ref     *state.Ref      // the current object
	fixed   state.Labels    // see [emitter.identify]
	periods []period.Period // the watched time of its current version
	series  []Series        // those of the objects with its name, with unsorted labels

	extended map[int64]*state.History // the [extendedJobs] with its name

	extra state.Labels      // the other labels of the series that is being added
	names map[string]string // a cache of objectLabelName
}

// each calls yield with the matching series of a family. Their labels are not sorted. yield may
// modify a series, but must not retain it.
func (e *emitter) each(f *Family, yield func(*Series) error) error {
	e.identifying, e.varying = e.identifying[:0], e.varying[:0]
	for _, m := range e.matchers {
		if f.identity.has(m.Name) {
			e.identifying = append(e.identifying, m)
		} else {
			e.varying = append(e.varying, m)
		}
	}
	for rest := e.log.Histories; len(rest) > 0; {
		if rest[0].Kind != f.Kind {
			rest = rest[1:]
			continue
		}
		// An object that was created again continues the series that lack the label uid.
		named := withFirstName(rest)
		rest = rest[len(named):]
		e.extended = extendedJobs(named)
		for i := range named {
			e.object(f, &named[i])
		}
		for j := range e.series {
			s := &e.series[j]
			s.Spans = normalize(s.Spans)
			if err := yield(s); err != nil {
				return err
			}
		}
		e.series = e.series[:0]
	}
	return nil
}

// withFirstName returns the histories at the start of a sorted list that have the same kind and name.
func withFirstName(all []state.History) []state.History {
	first := &all[0]
	n := 1
	for n < len(all) && all[n].Name == first.Name && all[n].Namespace == first.Namespace && all[n].Kind == first.Kind {
		n++
	}
	return all[:n]
}

// extendedJobs returns the Jobs of one name that were deleted in the second of their last change, by that second.
// Controllers delete a finished Job within milliseconds, so its outcome would have no sample. The oldest such Job
// gets the whole second, and its successor starts after it.
func extendedJobs(named []state.History) (jobs map[int64]*state.History) {
	for i := range named {
		h := &named[i]
		if h.Kind != state.KindJob || len(h.Versions) < 2 {
			continue
		}
		second := h.Ended()
		if second == 0 || h.Versions[len(h.Versions)-2].At != second {
			continue
		}
		if jobs == nil {
			jobs = map[int64]*state.History{}
		}
		if other := jobs[second]; other == nil || h.Versions[0].Serial < other.Versions[0].Serial {
			jobs[second] = h
		}
	}
	return jobs
}

// object adds the series of all versions of an object.
func (e *emitter) object(f *Family, h *state.History) {
	e.family, e.ref, e.fixed = f, &h.Ref, e.fixed[:0]
	for _, m := range e.identifying {
		if !matches(m, e.identify()) {
			return
		}
	}
	for p, o := range h.States() {
		switch owner := e.extended[p.From]; {
		case owner == h && o == h.Last():
			p.To = p.From + 1
		case owner != nil:
			p.From++
		}
		e.periods = e.periods[:0]
		for _, w := range e.watched {
			w = intersect(w, p)
			if !w.Empty() {
				e.periods = append(e.periods, w)
			}
		}
		if len(e.periods) > 0 {
			f.of(e, o)
		}
	}
}

// identify returns the labels that identify the current object. They are built on first use, because
// most objects have no series of the families that alerts read.
func (e *emitter) identify() state.Labels {
	if f, r := e.family, e.ref; len(e.fixed) == 0 {
		id := &f.identity
		e.fixed = appendLabels(e.fixed, nameLabel, f.Name, jobLabel, f.Job, id.namespace, r.Namespace, id.name, r.Name, id.uid, r.UID)
	}
	return e.fixed
}

// appendLabels appends alternating names and values, except where one of them is empty.
func appendLabels(dst state.Labels, labels ...string) state.Labels {
	for i := 0; i < len(labels); i += 2 {
		if labels[i] != "" && labels[i+1] != "" {
			dst = append(dst, [2]string{labels[i], labels[i+1]})
		}
	}
	return dst
}

// add adds a series of the current version. The labels alternate names and values.
func (e *emitter) add(value float64, labels ...string) {
	e.extra = appendLabels(e.extra[:0], labels...)
	e.addLabels(value, e.extra)
}

// addLabels is like add for labels that all have a value.
func (e *emitter) addLabels(value float64, extra state.Labels) {
	for _, m := range e.varying {
		if !matches(m, extra) {
			return
		}
	}
	s := e.find(extra)
	for _, p := range e.periods {
		s.Spans = append(s.Spans, Span{p, value})
	}
}

// find returns the series of the current object with additional labels, and creates it if necessary.
func (e *emitter) find(extra state.Labels) *Series {
	n := len(e.identify())
	for i := len(e.series) - 1; i >= 0; i-- { // A series usually continues from the previous version.
		if s := &e.series[i]; len(s.Labels) == n+len(extra) && slices.Equal(s.Labels[n:], extra) && slices.Equal(s.Labels[:n], e.fixed) {
			return s
		}
	}
	e.series = slices.Grow(e.series, 1)[:len(e.series)+1]
	s := &e.series[len(e.series)-1]
	s.Labels, s.Spans = append(append(s.Labels[:0], e.fixed...), extra...), s.Spans[:0]
	return s
}

// time adds a series whose value is a time, unless the time is unknown.
func (e *emitter) time(t int64, labels ...string) {
	if t > 0 {
		e.add(float64(t), labels...)
	}
}

// oneOf adds a series for each possible value of a label: 1 for the actual value, and 0 for the
// others. It adds none if the actual value is empty.
func (e *emitter) oneOf(label, actual string, possible ...string) {
	if actual == "" {
		return
	}
	for _, value := range possible {
		e.add(number(value == actual), label, value)
	}
}

// status adds the three series of a condition. label is the label for its status, and name and value
// are an optional second label.
func (e *emitter) status(label, actual, name, value string) {
	e.add(number(actual == "True"), label, "true", name, value)
	e.add(number(actual == "False"), label, "false", name, value)
	e.add(number(actual == "Unknown"), label, "unknown", name, value)
}
