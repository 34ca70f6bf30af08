package monitor

import (
	"strconv"

	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/util/strutil"
)

const metaPrefix = "__meta_kubernetes_"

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
	if c.service != nil {
		m.addService(c)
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

// addService adds the labels of the roles endpoints and endpointslice.
func (m metaLabels) addService(c *candidate) {
	s := c.service
	m.addObject("service", s.Name, s.Labels, s.Annotations)
	m.addObject("endpoints", s.Name, s.Labels, Map{})
	if c.servicePort == nil {
		return
	}
	ready := strconv.FormatBool(c.pod.Ready)
	m.set("endpoint_ready", ready)
	m.set("endpointslice_endpoint_conditions_ready", ready)
	m.set("endpoint_node_name", c.pod.Node)
	m.set("endpointslice_endpoint_node_name", c.pod.Node)
	for _, role := range []string{"endpoint", "endpointslice"} {
		m.set(role+"_port_name", c.servicePort.Name)
		m.set(role+"_port_protocol", c.servicePort.Protocol)
		m.set(role+"_address_target_kind", "Pod")
		m.set(role+"_address_target_name", c.pod.Name)
	}
}
