package events

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/period"
	"github.com/rollcall-metrics/rollcall/pkg/state"
)

const (
	// MaxLimit is the largest [Request.Limit].
	MaxLimit = 1000
	// Delay is how long after an event its change may be recorded, in seconds. The log of a request
	// must reach that far beyond its period.
	Delay = 60
	// maxPerInterval limits the events that are derived from one object's changes in a
	// [state.EventInterval]. The kubelet's backoff restarts a container at most seven times in one.
	maxPerInterval = 20
)

// A Request selects the events of a log.
type Request struct {
	period.Period
	// Types, Kind and Workload restrict the events, if they are set. Kind is that of the object.
	Types    []Type      `json:"types,omitempty"`
	Kind     state.Kind  `json:"kind,omitempty"`
	Workload state.Owner `json:"workload,omitzero"`
	// Limit is the number of newest events to return.
	Limit int `json:"limit"`
}

// Run calls yield with one record for [List.Add], unless there are no events.
func (r *Request) Run(s *state.Source, yield func([]byte) error) error {
	if r.Limit < 1 || r.Limit > MaxLimit {
		return fmt.Errorf("the limit of events is not between 1 and %d", MaxLimit)
	}
	var all []Event
	for i := range s.Log.Histories {
		all = append(all, throttle(slices.DeleteFunc(derive(&s.Log.Histories[i]), r.excludes))...)
	}
	for i := range s.Log.Events {
		w, occurred := s.Log.Events[i].Before(r.To)
		if e := warning(w); occurred && !r.excludes(e) {
			all = append(all, e)
		}
	}
	if len(all) == 0 {
		return nil
	}
	encoded, err := json.Marshal(newRecord(s.Node, all, r.Limit))
	if err != nil {
		return err
	}
	return yield(encoded)
}

func (r *Request) excludes(e Event) bool {
	return e.Time < r.From || e.Time >= r.To || len(r.Types) > 0 && !slices.Contains(r.Types, e.Type) ||
		r.Kind != "" && r.Kind != e.Kind || r.Workload != state.Owner{} && r.Workload != e.Workload
}

// warning converts a Kubernetes event.
func warning(w state.Event) Event {
	e := Event{
		Time: w.Last, Type: Warning, Kind: w.Object.Kind, Namespace: w.Object.Namespace, Name: w.Object.Name, Container: w.Container,
		Node: w.Node, Workload: w.Workload, Reason: w.Reason, Message: w.Message, Omitted: w.Omitted,
	}
	if w.Count > 1 {
		e.Count = w.Count
	}
	return e
}

// throttle keeps the newest of one object's events in each interval, and counts the others.
func throttle(all []Event) []Event {
	slices.SortFunc(all, compare)
	kept := all[:0]
	for _, e := range all {
		if n := len(kept); n >= maxPerInterval && kept[n-maxPerInterval].Time/state.EventInterval == e.Time/state.EventInterval {
			kept[n-1].Omitted++
		} else {
			kept = append(kept, e)
		}
	}
	return kept
}
