// Package monitor turns ServiceMonitors, PodMonitors and prometheus.io annotations into the targets of a pod. The
// targets have the labels that the Prometheus operator gives them. The package holds no state, and sends no request.
//
// A Service's selector is matched against pods. EndpointSlices are ignored, because a tenant can write any address there.
//
//	objects.go    the parts of Pods and Services that targets depend on
//	spec.go       the fields of a monitor; any other is refused
//	monitor.go    from a monitor to its pools
//	endpoint.go   the settings of one pool
//	auth.go       its credentials and certificates
//	builtin.go    the pools of annotations, of the control plane and of CoreDNS
//	ports.go      the ports of a pod that a pool selects
//	targets.go    from a pool and a pod to targets
//	meta.go       the labels __meta_kubernetes_*
package monitor
