// Package monitor turns ServiceMonitors, PodMonitors, Probes, ScrapeConfigs and prometheus.io annotations into targets. These
// have the labels that the Prometheus operator gives them. The package holds no state, and sends no request.
//
// A Service's selector is matched against pods. Only a Service without one uses its EndpointSlices. A tenant can write any
// address there, so those of an untrusted namespace can only refer to its pods.
//
//	objects.go        the parts of Pods and Ingresses that targets depend on
//	service.go        those of Services and their EndpointSlices
//	spec.go           the fields of a monitor; any other is refused
//	external_spec.go  those of a Probe and a ScrapeConfig
//	monitor.go        from a monitor to its pools
//	endpoint.go       the settings of one pool
//	auth.go           its credentials and certificates
//	formats.go        the formats that it requests
//	builtin.go        the pools of annotations, of the control plane and of CoreDNS
//	ports.go          the ports of a pod that a pool selects
//	targets.go        from a pool and a pod to targets
//	external.go       the targets without a pod
//	meta.go           the labels __meta_kubernetes_*
//	relabel.go        from those labels to a target
package monitor
