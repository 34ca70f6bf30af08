package state

import (
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/period"
)

// A Filter selects objects and events by their identity and time. The same filter can be applied to
// several logs before they are merged.
type Filter struct {
	period.Period
	// Kinds lists the kinds of the histories. With [KindEvent], the events about objects of any kind
	// are selected too.
	Kinds []Kind `json:"kinds"`
	// Namespace and Name, if not empty, must equal those of the object.
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name,omitempty"`
	// Where has conditions on the labels namespace and pod. The latter stands for the name of an object
	// of any kind.
	Where *model.Selector `json:"where,omitempty"`
	// Outlines allows a store to return the [History.Outline] of a pod. It follows from the operation, so it
	// is not sent.
	Outlines bool `json:"-"`
}

// Matches reports whether the filter selects the names of an object.
func (f *Filter) Matches(r Ref) bool {
	return (f.Namespace == "" || f.Namespace == r.Namespace) && (f.Name == "" || f.Name == r.Name) && f.Where.Pod(r.Namespace, r.Name)
}

// Select returns the part of the log that a filter selects; see [History.Within].
func (l *Log) Select(f *Filter) Log {
	part := Log{Watched: l.Watched.Within(f.Period)}
	for i := range l.Histories {
		if h := &l.Histories[i]; slices.Contains(f.Kinds, h.Kind) && f.Matches(h.Ref) {
			if within, ok := h.Within(f.Period); ok {
				part.Histories = append(part.Histories, within)
			}
		}
	}
	if slices.Contains(f.Kinds, KindEvent) {
		for _, e := range l.Events {
			if e.First < f.To && e.Last >= f.From && f.Matches(e.Object) {
				part.Events = append(part.Events, e)
			}
		}
	}
	return part
}
