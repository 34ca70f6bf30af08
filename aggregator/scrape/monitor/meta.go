package monitor

import (
	"cmp"
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/util/strutil"
)

const (
	metaPrefix = "__meta_kubernetes_"
	zoneLabel  = "endpointslice_endpoint_zone"
)

// A metaLabels adds the labels __meta_kubernetes_* of Prometheus' service discovery to a map.
type metaLabels map[string]string

func (m metaLabels) set(name, value string) { m[metaPrefix+name] = value }

// add adds the labels of a candidate.
func (m metaLabels) add(c *candidate) {
	p := c.pod
	m.set("namespace", c.namespace())
	m.addObject("pod", p.Name, p.Labels, p.Annotations)
	m.set("pod_ip", p.IP.String())
	if p.HostIP.IsValid() {
		m.set("pod_host_ip", p.HostIP.String())
	}
	m.set("pod_uid", p.UID)
	m.set("pod_node_name", p.Node)
	m.set("pod_phase", p.Phase)
	m.set("pod_ready", strconv.FormatBool(p.Ready))
	m.set("pod_controller_kind", p.ControllerKind)
	m.set("pod_controller_name", p.ControllerName)
	if c.container != nil {
		m.addContainer(c.container, c.port)
	}
	if c.service == nil {
		return
	}
	l := c.service.listingOf(p)
	m.addService(c.service, l.slice)
	if c.servicePort != nil {
		m.addEndpoint(l.Endpoint, c.servicePort, c.port.Number)
	}
}

func (m metaLabels) addObject(kind, name string, objectLabels, annotations Map) {
	m.set(kind+"_name", name)
	for part, all := range map[string]Map{"_label": objectLabels, "_annotation": annotations} {
		all.Range(func(l labels.Label) {
			name := strutil.SanitizeLabelName(l.Name)
			m.set(kind+part+"_"+name, l.Value)
			m.set(kind+part+"present_"+name, "true")
		})
	}
}

func (m metaLabels) addContainer(c *Container, port Port) {
	m.set("pod_container_name", c.Name)
	m.set("pod_container_image", c.Image)
	m.set("pod_container_id", c.ID)
	m.set("pod_container_init", strconv.FormatBool(c.Init))
	if port.Number != 0 {
		m.set("pod_container_port_name", port.Name)
		m.set("pod_container_port_number", strconv.Itoa(int(port.Number)))
		m.set("pod_container_port_protocol", port.Protocol)
	}
}

// addService adds the labels that all targets of a slice have, in the roles endpoints and endpointslice.
func (m metaLabels) addService(s *Service, slice *Slice) {
	m.addObject("service", s.Name, s.Labels, s.Annotations)
	m.addObject("endpoints", s.Name, s.Labels, Map{})
	if s.Headless {
		m.set("endpoints_labelpresent_"+strutil.SanitizeLabelName(headlessLabel), "true")
	}
	m.addObject("endpointslice", slice.Name, slice.Labels, slice.Annotations)
	if len(s.Selector) == 0 { // Kubernetes copies these from an object Endpoints to its slices.
		m.addObject("endpoints", s.Name, slice.Labels, slice.Annotations)
	}
	m.set("endpointslice_address_type", slice.AddressType)
}

// addEndpoint adds the labels of one port of an endpoint, in both roles.
func (m metaLabels) addEndpoint(e *Endpoint, port *ServicePort, number int32) {
	m.set("endpoint_ready", cmp.Or(e.Ready, "true"))
	m.set("endpointslice_endpoint_conditions_ready", e.Ready)
	m.set("endpointslice_endpoint_conditions_serving", e.Serving)
	m.set("endpointslice_endpoint_conditions_terminating", e.Terminating)
	m.set(zoneLabel, e.Zone)
	m.set("endpointslice_port", strconv.Itoa(int(number)))
	m.set("endpointslice_port_app_protocol", port.AppProtocol)
	for _, role := range []string{"endpoint", "endpointslice_endpoint"} {
		m.set(role+"_node_name", e.Node)
		m.set(role+"_hostname", e.Hostname)
	}
	for _, role := range []string{"endpoint", "endpointslice"} {
		m.set(role+"_port_name", port.Name)
		m.set(role+"_port_protocol", port.Protocol)
		m.set(role+"_address_target_kind", e.TargetKind)
		m.set(role+"_address_target_name", e.TargetName)
	}
}

// addIngress adds the labels of the role ingress.
func (m metaLabels) addIngress(i *Ingress, r Route) {
	m.set("namespace", i.Namespace)
	m.addObject("ingress", i.Name, i.Labels, i.Annotations)
	m.set("ingress_class_name", i.Class)
	m.set("ingress_scheme", r.Scheme)
	m.set("ingress_host", r.Host)
	m.set("ingress_path", r.Path)
}

// noteOnLacking returns a note if one of some labels would have a value only in Prometheus, or else "".
func (m metaLabels) noteOnLacking(names []string) string {
	// Rollcall derives the endpoints of a Service with a selector, and so lacks what only their objects have.
	isDerived := m[metaPrefix+"service_name"] != "" && m[metaPrefix+"endpointslice_name"] == ""
	for _, name := range names {
		has := func(prefix string) bool { return strings.HasPrefix(name, metaPrefix+prefix) }
		switch {
		case m[name] == LongValue:
			return fmt.Sprintf("%.200s is empty, because the annotation exceeds %d bytes; shorten it", name, MaxAnnotation)
		case isDerived && (has("endpointslice_name") || has("endpointslice_annotation") || has("endpoints_annotation")):
			return fmt.Sprintf("%.200s is empty for a Service with a selector; use %sservice_name or the Service's annotations", name, metaPrefix)
		}
	}
	return ""
}

// builder returns the labels that have a value.
func (m metaLabels) builder() *labels.Builder {
	maps.DeleteFunc(m, func(_, value string) bool { return value == "" || value == LongValue })
	return labels.NewBuilder(labels.FromMap(m))
}
