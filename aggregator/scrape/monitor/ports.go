package monitor

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// A candidate is a port of a pod that a pool selects, before relabelling.
type candidate struct {
	pod     *Pod
	service *Service // nil unless the monitor selects Services
	// servicePort is nil if the Service does not expose the port, and container is nil if none declares it.
	servicePort *ServicePort
	container   *Container
	port        Port // The number is 0 for a container without ports.
}

// namespace returns that of the Service, which differs from the pod's for the API server.
func (c *candidate) namespace() string {
	if c.service != nil {
		return c.service.Namespace
	}
	return c.pod.Namespace
}

// ip returns the address at which the port is scraped.
func (c *candidate) ip() netip.Addr {
	if c.servicePort != nil {
		return c.service.ipOf(c.pod)
	}
	return c.pod.IP
}

// candidates returns the ports of a pod that the pool selects. service is nil unless the monitor selects Services.
func (p *Pool) candidates(pod *Pod, service *Service) ([]candidate, error) {
	switch {
	case p.fixedPort != 0:
		if named := slices.DeleteFunc(declaredPorts(pod, nil), p.rejects); len(named) > 0 {
			return named[:1], nil
		}
		return []candidate{portOf(pod, nil, Port{Number: p.fixedPort})}, nil
	case p.Monitor.Kind == Annotation:
		return annotatedPorts(pod, service)
	}
	all := declaredPorts(pod, service)
	if service != nil {
		all = exposedPorts(pod, service, all)
	}
	selected := slices.DeleteFunc(slices.Clone(all), p.rejects)
	if len(selected) == 0 {
		return nil, p.noSuchPort(pod, service)
	}
	return selected, nil
}

// rejects reports whether a candidate has another port than the pool's.
func (p *Pool) rejects(c candidate) bool {
	switch {
	case p.port != "" && c.service != nil:
		return c.servicePort == nil || !p.namesPort(c.servicePort.Name)
	case p.port != "":
		return !p.namesPort(c.port.Name)
	case p.containerPort.Name != "":
		return !p.namesPort(c.port.Name)
	case p.containerPort.Number != 0:
		return c.container == nil || c.port.Number != p.containerPort.Number
	}
	return false
}

// namesPort reports whether the field port, or else targetPort, matches a name.
func (p *Pool) namesPort(name string) bool {
	if p.portPattern != nil {
		return p.portPattern.MatchString(name)
	}
	return slices.Contains(strings.Split(cmp.Or(p.port, p.containerPort.Name), "|"), name)
}

// declaredPorts returns each port that a container declares. Without a Service, it also returns each container that
// declares none.
func declaredPorts(pod *Pod, service *Service) (all []candidate) {
	for i := range pod.Containers {
		container := &pod.Containers[i]
		if len(container.Ports) == 0 && service == nil {
			all = append(all, candidate{pod: pod, container: container})
		}
		for _, port := range container.Ports {
			all = append(all, candidate{pod: pod, service: service, container: container, port: port})
		}
	}
	return all
}

// exposedPorts returns the ports of a pod to which a Service leads, and then the other declared ones.
func exposedPorts(pod *Pod, service *Service, declared []candidate) (all []candidate) {
	ports := service.portsOf(pod)
	for i := range ports {
		exposed := &ports[i]
		c := portOf(pod, service, exposed.Target)
		if c.port.Number != 0 {
			c.servicePort = exposed
			all = append(all, c)
		}
	}
	exposed := len(all)
	for _, c := range declared {
		if !slices.ContainsFunc(all[:exposed], func(e candidate) bool { return e.port.Number == c.port.Number }) {
			all = append(all, c)
		}
	}
	return all
}

// portOf returns the port with a name or else a number. Its number is 0 if no container declares the name.
func portOf(pod *Pod, service *Service, wanted Port) candidate {
	for i := range pod.Containers {
		for _, port := range pod.Containers[i].Ports {
			if wanted.Name != "" && port.Name == wanted.Name || wanted.Name == "" && port.Number == wanted.Number {
				return candidate{pod: pod, service: service, container: &pod.Containers[i], port: port}
			}
		}
	}
	return candidate{pod: pod, service: service, port: Port{Number: wanted.Number}}
}

const portAnnotation = "prometheus.io/port"

// annotatedPort returns the number in [portAnnotation], or 0 if there is none.
func annotatedPort(annotations Map) (int32, error) {
	text := annotations.Get(portAnnotation)
	if text == "" {
		return 0, nil
	}
	number, err := strconv.ParseUint(text, 10, 16)
	if err != nil || number == 0 {
		return 0, fmt.Errorf("the annotation %s is %.32q, which is not the number of a port", portAnnotation, text)
	}
	return int32(number), nil
}

// annotatedPorts returns the port in the annotation prometheus.io/port, or else all TCP ports.
func annotatedPorts(pod *Pod, service *Service) ([]candidate, error) {
	annotations := pod.Annotations
	if service != nil {
		annotations = service.Annotations
	}
	number, err := annotatedPort(annotations)
	if err != nil {
		return nil, err
	}
	if number != 0 {
		c := portOf(pod, service, Port{Number: number})
		if service != nil { // The annotation replaces the port of an endpoint, and keeps its address.
			c.servicePort = new(ServicePort)
		}
		return []candidate{c}, nil
	}
	all := declaredPorts(pod, service)
	if service != nil {
		all = exposedPorts(pod, service, all)
	}
	all = slices.DeleteFunc(all, func(c candidate) bool { return c.port.Number == 0 || c.port.Protocol != "TCP" && c.port.Protocol != "" })
	if len(all) == 0 {
		return nil, fmt.Errorf("it declares no port; add the annotation %s", portAnnotation)
	}
	return all, nil
}

// noSuchPort explains why the pool selects no port of a pod.
func (p *Pool) noSuchPort(pod *Pod, service *Service) error {
	if p.port != "" && service != nil {
		var ports []Port
		for _, port := range service.portsOf(pod) {
			if p.namesPort(port.Name) {
				return fmt.Errorf("the port %q of the Service %s leads to %q, but no container declares that name", p.port, service.Name, port.Target.Name)
			}
			ports = append(ports, port.Port)
		}
		return fmt.Errorf("the Service %s has no port named %.64q; it has %s", service.Name, p.port, describePorts(ports))
	}
	var ports []Port
	for i := range pod.Containers {
		ports = append(ports, pod.Containers[i].Ports...)
	}
	return fmt.Errorf("no container declares the port %.64q; they have %s", p.port+p.containerPort.String(), describePorts(ports))
}

func describePorts(ports []Port) string {
	if len(ports) == 0 {
		return "none"
	}
	var all []string
	for _, port := range ports[:min(len(ports), 8)] {
		if port.Name == "" {
			all = append(all, fmt.Sprintf("%d without a name", port.Number))
		} else {
			all = append(all, fmt.Sprintf("%s (%d)", port.Name, port.Number))
		}
	}
	return strings.Join(all, ", ")
}
