package objects

import (
	"cmp"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// The limits of an event's texts, in bytes. They are those that the API server applies to events.k8s.io.
// It applies none to events in the older form.
const (
	maxMessage = 1024
	maxReason  = 128
	maxName    = 253
)

// podDelay is how long an event waits for its pod or autoscaler. The watch of Pods may lag behind the watch of Events, usually by
// milliseconds, and an event gets its node and workload only once.
const podDelay = 2 * time.Second

// An eventFeed passes Warning events to the recorder. It implements [watcher.Store]. An event that is
// not recorded is nil.
type eventFeed struct {
	status
	all *Watches
}

func (f *eventFeed) Convert(e *corev1.Event) (*state.Event, error) {
	about := e.InvolvedObject
	// The right to create events in one namespace must not add events to another.
	foreign := about.Namespace != "" && about.Namespace != e.Namespace
	event := f.all.converter.event(e)
	if e.Type != corev1.EventTypeWarning || about.Name == "" || foreign || !event.Object.Within(f.all.cfg.Namespaces) {
		return nil, nil
	}
	return event, nil
}

func (f *eventFeed) Set(e *state.Event) {
	switch {
	case e == nil:
	case f.recorder.LacksPodOf(e), f.recorder.LacksAutoscalerOf(e):
		time.AfterFunc(podDelay, func() { f.add(e) })
	default:
		f.add(e)
	}
}

func (f *eventFeed) add(e *state.Event) {
	f.all.guard(e.Object, func() { f.recorder.AddEvent(*e) })
}

// Delete does nothing: the log keeps events that have expired in the API server.
func (*eventFeed) Delete(*state.Event) {}

func (f *eventFeed) Replace(list []*state.Event) {
	for _, e := range list {
		switch {
		case e == nil:
		case f.recorder.LacksAutoscalerOf(e): // The list of autoscalers may arrive later.
			time.AfterFunc(podDelay, func() { f.add(e) })
		default:
			f.add(e)
		}
	}
	f.replace(nil)
}

// event converts an Event. Its repetitions are in count and lastTimestamp, or in series if it was
// created through events.k8s.io.
func (c *converter) event(e *corev1.Event) *state.Event {
	about := e.InvolvedObject
	event := &state.Event{
		UID:    string(e.UID),
		Object: state.Ref{Kind: state.Kind(c.str(cut(about.Kind, maxName))), Namespace: c.str(about.Namespace), Name: cut(about.Name, maxName), UID: cut(string(about.UID), maxName)},
		Reason: c.str(cut(e.Reason, maxReason)), Message: cut(e.Message, maxMessage), Count: max(1, e.Count),
	}
	if event.Object.UID == about.Name {
		event.Object.UID = "" // The kubelet gives its node's name as the UID.
	}
	if path, name, ok := strings.Cut(about.FieldPath, "{"); ok && strings.HasSuffix(path, "ontainers") { // such as spec.initContainers{migrate}
		event.Container = c.str(cut(strings.TrimSuffix(name, "}"), maxName))
	}
	first := cmp.Or(seconds(e.FirstTimestamp.Time), seconds(e.EventTime.Time), seconds(e.LastTimestamp.Time), seconds(e.CreationTimestamp.Time))
	last := max(first, seconds(e.LastTimestamp.Time))
	if e.Series != nil {
		event.Count, last = max(event.Count, e.Series.Count), max(last, seconds(e.Series.LastObservedTime.Time))
	}
	written := writtenAt(e)
	event.Last = min(cmp.Or(last, written), written) // The sender's clock sets the times.
	event.First = event.Last
	if first < event.Last && first/state.EventInterval == event.Last/state.EventInterval {
		event.First = first
	}
	if e.Source.Component != "kubelet" && e.ReportingController != "kubelet" {
		event.Began = min(first, event.Last)
	}
	return event
}

// writtenAt returns when the API server last changed an event, which is the same for each aggregator and each
// list. It returns the present if that time is unknown or in the future.
func writtenAt(e *corev1.Event) int64 {
	var written int64
	for _, entry := range e.ManagedFields {
		if entry.Time != nil {
			written = max(written, seconds(entry.Time.Time))
		}
	}
	now := time.Now().Unix()
	return min(cmp.Or(written, now), now)
}

// cut returns at most limit bytes of s, as valid UTF-8.
func cut(s string, limit int) string {
	if len(s) > limit {
		s = strings.Clone(s[:limit])
	}
	return strings.ToValidUTF8(s, "")
}
