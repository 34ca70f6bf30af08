package custommetrics

import (
	"sync"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/labelled"
)

const (
	// Subjects are evaluated every refreshEvery, and a result is served for maxAge.
	refreshEvery, maxAge = labelled.ScrapeSlot, 2 * labelled.ScrapeSlot
	// refreshOffset is the time within a slot at which kubelets have just been sampled, and the snapshot is done.
	refreshOffset = refreshEvery * 3 / 4
	// expiresAfter is how long a subject is evaluated after its last poll. The controller polls every 15 s by default.
	expiresAfter = 2 * time.Minute
	// A subscription weighs one unit, and another for each unitBytes of its selectors and values. valueBytes is the size of a value.
	unitBytes, valueBytes = 4 << 10, 48
	// maxNamespaceWeight and maxWeight limit the subscriptions of one namespace and of all. Other polls query the nodes.
	maxNamespaceWeight, maxWeight = 1 << 10, 16 << 10
)

// subscriptions holds the subjects that are polled, with their last results. No subscription displaces another. It is safe
// for concurrent use. The zero value accepts nothing until [subscriptions.open].
type subscriptions struct {
	mu  sync.Mutex
	all map[subjectKey]*subscription
	// weights has the weight of each namespace, and weight their sum.
	weights map[string]int
	weight  int
}

type subscription struct {
	subject *subject
	result  *result
	polled  time.Time
}

func (s *subscription) weight() int {
	bytes := len(s.subject.objectSelector) + len(s.subject.seriesSelector) + valueBytes*len(s.result.values)
	return 1 + bytes/unitBytes
}

func (ss *subscriptions) open() {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.all = map[subjectKey]*subscription{}
	ss.weights = map[string]int{}
}

// poll renews a subscription, and returns its result if that is recent enough. Otherwise it returns nil.
func (ss *subscriptions) poll(key subjectKey) *result {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	s := ss.all[key]
	if s == nil {
		return nil
	}
	s.polled = time.Now()
	if time.Since(s.result.time) > maxAge {
		return nil
	}
	return s.result
}

// store records a result, and subscribes to its subject if there is room.
func (ss *subscriptions) store(of *subject, res *result) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if ss.all == nil {
		return
	}
	next := &subscription{subject: of, result: res, polled: time.Now()}
	if previous := ss.all[of.subjectKey]; previous != nil {
		if previous.result.time.After(res.time) {
			return
		}
		next.polled = previous.polled
		ss.remove(previous)
	}
	weight := next.weight()
	if ss.weights[of.namespace]+weight > maxNamespaceWeight || ss.weight+weight > maxWeight {
		return
	}
	ss.all[of.subjectKey] = next
	ss.weights[of.namespace] += weight
	ss.weight += weight
}

// remove needs ss.mu.
func (ss *subscriptions) remove(s *subscription) {
	namespace := s.subject.namespace
	delete(ss.all, s.subject.subjectKey)
	ss.weight -= s.weight()
	ss.weights[namespace] -= s.weight()
	if ss.weights[namespace] == 0 {
		delete(ss.weights, namespace)
	}
}

// due removes the expired subscriptions, and returns the subjects of the others.
func (ss *subscriptions) due() (subjects []*subject) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, s := range ss.all {
		if time.Since(s.polled) > expiresAfter {
			ss.remove(s)
		} else {
			subjects = append(subjects, s.subject)
		}
	}
	return subjects
}
