package monitor

import (
	"fmt"
	"net/netip"
	"testing"
)

func TestLabelsOfEndpoints(t *testing.T) {
	pod := testPod()
	pod.Hostname = "db-0"
	pod.Subdomain = "web"
	pod.Zone = "a"
	pod.SecondIP = netip.MustParseAddr("2001:db8::1")
	pod.Leaving = true
	service := testService()
	service.Family = "IPv6"
	service.Ports[0].AppProtocol = "http"
	for label, want := range map[string]string{
		"endpoint_hostname": "db-0", "endpointslice_endpoint_hostname": "db-0", "endpointslice_endpoint_zone": "a",
		"endpointslice_address_type": "IPv6", "endpointslice_port": "8080", "endpointslice_port_app_protocol": "http",
		"endpointslice_label_app": "web", "endpointslice_label_kubernetes_io_service_name": "web", "pod_ip": "10.0.0.1",
		"endpointslice_endpoint_conditions_ready": "false", "endpointslice_endpoint_conditions_serving": "true",
		"endpointslice_endpoint_conditions_terminating": "true",
	} {
		const spec = `{serviceDiscoveryRole: EndpointSlice, endpoints: [{port: web, relabelings: [{sourceLabels: [%s], targetLabel: a}]}]}`
		m := parse(t, ServiceMonitor, "shop", fmt.Sprintf(spec, metaPrefix+label))
		wantPart(t, describe(pod, service, m), fmt.Sprintf("http://[2001:db8::1]:8080/metrics {a=%q", want))
	}
}

func TestServiceThatPublishesAllAddressesKeepsALeavingPod(t *testing.T) {
	pod := testPod()
	pod.Leaving = true
	service := testService()
	m := parse(t, ServiceMonitor, "shop", `endpoints: [{port: web}]`)
	wantPart(t, describe(pod, service, m), "")
	service.PublishesNotReady = true
	wantPart(t, describe(pod, service, m), "http://10.0.0.1:8080/metrics")
}

func TestTenantsSliceLeadsOnlyToItsPod(t *testing.T) {
	slice := &Slice{
		Ports:     []ServicePort{{Port: Port{Name: "metrics", Number: 9090}, Target: Port{Number: 9090}}},
		Endpoints: []Endpoint{{Address: "192.0.2.1", TargetName: "web-1", OwnPod: true}},
	}
	service := (&Service{Namespace: "shop", Name: "primary"}).WithSlices([]*Slice{slice})
	got := describe(testPod(), service, parse(t, ServiceMonitor, "shop", `endpoints: [{port: metrics}]`))
	wantPart(t, got, "http://10.0.0.1:9090/metrics")
	wantPart(t, got, "confined true")
	wantPart(t, got, "although its endpoint has another")
}
