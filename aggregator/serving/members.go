package serving

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
)

const (
	// maxMemberships limits the Services of a workload. A StatefulSet may have one for each pod.
	maxMemberships = 128
	// maxMembers limits the workloads of a Service that are compared. With more, its requests are not attributed.
	maxMembers = 32
)

// anyPort stands for all ports of a Service.
const anyPort = ""

// count adds a pod to the members if the Service selects it, or removes it if by is -1.
func (s *service) count(p *pod, by int32) {
	if !s.selects(p) {
		return
	}
	w := p.workload
	counts := s.members[w]
	for i, port := range s.Ports {
		if !p.serves(port.Target) {
			continue
		}
		if counts == nil {
			if by < 0 || !s.admit(w) {
				return
			}
			counts = s.members[w]
		}
		counts[i] += by
	}
	if counts != nil && slices.Max(counts) <= 0 {
		delete(s.members, w)
		w.services = without(w.services, s)
		s.noteRerouting()
	}
}

// admit makes a workload a member, and reports whether that is within the limit.
func (s *service) admit(w *workload) bool {
	if len(w.services) >= maxMemberships {
		s.lacksMembers = true
		return false
	}
	s.members[w] = make([]int32, len(s.Ports))
	w.services = append(w.services, s)
	return true
}

func (s *service) selects(p *pod) bool {
	labels := p.object.Labels
	for _, wanted := range s.Selector {
		i, found := slices.BinarySearchFunc(labels, wanted, func(a, b [2]string) int { return cmp.Compare(a[0], b[0]) })
		if !found || labels[i] != wanted {
			return false
		}
	}
	return true
}

// is reports whether a route means this port, given a name, a number or anyPort.
func (p ServicePort) is(port string) bool {
	return port == anyPort || port == p.Name || port == p.number()
}

func (p Port) number() string { return strconv.Itoa(int(p.Number)) }

// hasPort is true for each port of a Service that lists none, as one of the type ExternalName may.
func (s *service) hasPort(port string) bool {
	return len(s.Ports) == 0 || slices.ContainsFunc(s.Ports, func(p ServicePort) bool { return p.is(port) })
}

// sendsTo reports whether a workload has pods behind a port.
func (s *service) sendsTo(w *workload, port string) bool {
	for i, pods := range s.members[w] {
		if pods > 0 && s.Ports[i].is(port) {
			return true
		}
	}
	return false
}

// share reports whether a workload gets requests to a port. others names the other workloads that do, or is empty.
// An idle workload gives way to one that has pods.
func (s *service) share(w *workload, port string) (isReached bool, others string) {
	isReached = s.sendsTo(w, port)
	switch {
	case s.lacksMembers:
		return isReached, fmt.Sprintf("a workload with more than %d Services", maxMemberships)
	case len(s.members) > maxMembers:
		return isReached, fmt.Sprintf("more than %d workloads", maxMembers-1)
	}
	for other := range s.members {
		givesWay := other.isIdle() && !w.isIdle()
		isRival := other != w && !givesWay && s.sendsTo(other, port)
		if !isRival {
			continue
		}
		if w.isIdle() && !other.isIdle() {
			isReached = false
		}
		others = firstOf(others, other.String())
	}
	return isReached, others
}

// firstOf returns the lower of two texts, ignoring an empty one. The result does not depend on the order of events.
func firstOf(a, b string) string {
	if a == "" || b == "" {
		return a + b
	}
	return min(a, b)
}
