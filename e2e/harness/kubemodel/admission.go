package kubemodel

import (
	"time"

	core "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// maxRetryDelay limits the back-off with which a controller retries, and so reports, a pod that is refused.
const maxRetryDelay = 1000 * time.Second

// refusals holds the event about the pods of a workload that admission has refused.
type refusals struct {
	refusalEvent
	// began and last are the first and the last step of the current refusal.
	began, last time.Time
	stored      stored[refusalEvent]
}

type refusalEvent struct {
	controller core.ObjectReference
	count      int32
	at         time.Time
}

// admits reports whether admission accepts a pod of a revision. It records a refusal as an event of the pod's controller.
func (w *Workload) admits(r *revision, controller metav1.OwnerReference) bool {
	if !r.behaviour.Refused {
		return true
	}
	w.Refused = true
	c, e := w.cluster, &w.refusals
	if c.Since(e.last) > Tick {
		e.began = c.Now
	}
	e.last = c.Now
	if c.Since(e.at) >= min(e.at.Sub(e.began), maxRetryDelay) {
		object := core.ObjectReference{Kind: controller.Kind, Namespace: w.Namespace, Name: controller.Name, UID: controller.UID}
		e.refusalEvent = refusalEvent{object, e.count + 1, c.Now}
	}
	return false
}

func (e *refusals) publish(w *Workload) {
	if e.count == 0 {
		return
	}
	e.stored.write(w.cluster, e.refusalEvent, func() Object {
		return &core.Event{
			ObjectMeta: w.metaOf(w.Name+".refused", e.began), InvolvedObject: e.controller, Type: core.EventTypeWarning, Reason: "FailedCreate",
			Message: `Error creating: admission webhook "policy.example.com" denied the request`,
			Count:   e.count, FirstTimestamp: metav1.NewTime(e.began), LastTimestamp: metav1.NewTime(e.at),
		}
	})
}
