package serving

import (
	"cmp"
	"slices"

	"github.com/rollcall-metrics/rollcall/pkg/state"
)

// These limits bound the time and the memory that a tenant can take. Ordinary objects stay far below them.
const (
	// maxPorts limits the ports of a Service that count. A range of ports for media can have thousands.
	maxPorts = 32
	// maxSelector limits the labels of a selector. A Service with more selects nothing.
	maxSelector = 64
	// maxAnchored limits the Services under one label. A Service whose labels are all full selects nothing.
	maxAnchored = 64
)

// A Service is a version of a Service. The index keeps its slices.
type Service struct {
	Namespace, Name string
	// Selector is empty if the Service selects no pods.
	Selector state.Labels
	// Ports are its TCP ports.
	Ports []ServicePort
}

// A ServicePort is a port of a Service.
type ServicePort struct {
	Port
	// Target has either a name or a number.
	Target Port
}

type service struct {
	Service
	// anchor is its key in [namespace.anchors], or zero if it selects nothing.
	anchor [2]string
	// members counts the selected pods of each workload that serve each port.
	members map[*workload][]int32
	// lacksMembers is set once a limit has kept a workload from becoming a member.
	lacksMembers bool
	// rerouted is when it last lost a member or was edited, in Unix seconds, or 0.
	rerouted int64
}

// SetService adds or replaces a Service.
func (x *Index) SetService(s Service) {
	s = s.limited()
	x.update(s.Namespace, func(ns *namespace) {
		old := ns.services[s.Name]
		isUnchanged := old != nil && slices.Equal(old.Selector, s.Selector) && slices.Equal(old.Ports, s.Ports)
		if isUnchanged {
			return
		}
		ns.removeService(s.Name)
		added := ns.addService(s)
		if old != nil {
			added.noteRerouting()
		}
		if !added.selectsPods() {
			return
		}
		for p := range ns.selectablePods {
			added.count(p, 1)
		}
	})
}

// DeleteService removes the Service with the name of s.
func (x *Index) DeleteService(s Service) {
	x.update(s.Namespace, func(ns *namespace) { ns.removeService(s.Name) })
}

// ReplaceServices replaces all Services.
func (x *Index) ReplaceServices(all []Service) {
	byNamespace := map[string][]Service{}
	for _, name := range x.namespaceNames() {
		byNamespace[name] = nil
	}
	for _, s := range all {
		byNamespace[s.Namespace] = append(byNamespace[s.Namespace], s.limited())
	}
	for name, services := range byNamespace {
		x.update(name, func(ns *namespace) { ns.replaceServices(services) })
	}
	x.SetStatus(Services, Current)
}

func (s Service) limited() Service {
	if len(s.Selector) > maxSelector {
		s.Selector = nil
	}
	if len(s.Ports) > maxPorts {
		s.Ports = slices.Clone(s.Ports[:maxPorts])
	}
	return s
}

// replaceServices passes over the pods once, and not once for each Service.
func (ns *namespace) replaceServices(all []Service) {
	for name := range ns.services {
		ns.removeService(name)
	}
	for _, s := range all {
		ns.addService(s)
	}
	for p := range ns.selectablePods {
		ns.countPod(p, 1)
	}
}

// addService adds a Service without members. Its anchor is the label that the fewest others have as theirs.
func (ns *namespace) addService(s Service) *service {
	added := &service{Service: s}
	ns.services[s.Name] = added
	if len(s.Selector) == 0 {
		return added
	}
	anchor := slices.MinFunc(s.Selector, func(a, b [2]string) int { return cmp.Compare(len(ns.anchors[a]), len(ns.anchors[b])) })
	if len(ns.anchors[anchor]) < maxAnchored {
		added.anchor = anchor
		added.members = map[*workload][]int32{}
		ns.anchors[anchor] = append(ns.anchors[anchor], added)
	}
	return added
}

func (ns *namespace) removeService(name string) {
	s := ns.services[name]
	if s == nil {
		return
	}
	delete(ns.services, name)
	for w := range s.members {
		w.services = without(w.services, s)
	}
	ns.anchors[s.anchor] = without(ns.anchors[s.anchor], s)
	if len(ns.anchors[s.anchor]) == 0 {
		delete(ns.anchors, s.anchor)
	}
}

func (s *service) selectsPods() bool { return s.anchor != [2]string{} }

// selectablePods yields the pods that have not finished, and the last pods of idle workloads.
func (ns *namespace) selectablePods(yield func(*pod) bool) {
	for _, p := range ns.pods {
		if !hasFinished(p.object) && !yield(p) {
			return
		}
	}
	for _, w := range ns.idle {
		if !yield(w.last) {
			return
		}
	}
}

// countPod adds a pod to the Services that select it, or removes it if by is -1.
func (ns *namespace) countPod(p *pod, by int32) {
	for _, label := range p.object.Labels {
		for _, s := range ns.anchors[label] {
			s.count(p, by)
		}
	}
}
