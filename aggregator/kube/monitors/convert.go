package monitors

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"unique"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/rollcall-metrics/rollcall/aggregator/scrape/monitor"
)

const (
	// maxAnnotations limits the annotations of an object that relabelling can read, in bytes. A large cluster has 150,000 pods.
	maxAnnotations = 8 << 10
	// maxPorts limits the ports of a container or a Service. A range of ports for media can have thousands.
	maxPorts = 128
)

// convertPod returns nil for a pod that cannot be scraped: one without an address, or one that has finished.
func convertPod(o *corev1.Pod) *monitor.Pod {
	ip, err := netip.ParseAddr(o.Status.PodIP)
	if err != nil || o.Spec.NodeName == "" || o.Status.Phase == corev1.PodSucceeded || o.Status.Phase == corev1.PodFailed {
		return nil
	}
	p := &monitor.Pod{
		Namespace: shared(o.Namespace), Name: o.Name, UID: string(o.UID), Node: shared(o.Spec.NodeName), IP: ip, HostNetwork: o.Spec.HostNetwork,
		KubeletUID: cmp.Or(o.Annotations[corev1.MirrorPodAnnotationKey], string(o.UID)),
		Hostname:   o.Spec.Hostname, Subdomain: o.Spec.Subdomain, Created: o.CreationTimestamp.Time,
		Phase: shared(string(o.Status.Phase)), Leaving: o.DeletionTimestamp != nil,
		Labels: shared(fewLabels(o.Labels)), Annotations: shared(shortAnnotations(o.Annotations)), Oversized: len(o.Labels) > monitor.MaxObjectLabels,
	}
	p.HostIP, _ = netip.ParseAddr(o.Status.HostIP) // It is only a label.
	if len(o.Status.PodIPs) > 1 {
		p.SecondIP, _ = netip.ParseAddr(o.Status.PodIPs[1].IP) // An invalid one is not used.
	}
	p.Ready = slices.ContainsFunc(o.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
	if owner := metav1.GetControllerOf(o); owner != nil {
		p.ControllerKind = shared(owner.Kind)
		p.ControllerName = shared(owner.Name)
	}
	for i := range o.Spec.Containers {
		c := &o.Spec.Containers[i]
		p.Containers = append(p.Containers, convertContainer(c, o.Status.ContainerStatuses, false))
		p.Loopback = p.Loopback || o.Namespace == monitor.SystemNamespace && slices.ContainsFunc(slices.Concat(c.Command, c.Args), bindsLoopback)
	}
	for i := range o.Spec.InitContainers {
		p.Containers = append(p.Containers, convertContainer(&o.Spec.InitContainers[i], o.Status.InitContainerStatuses, true))
	}
	return p
}

// shared returns a copy of a value that shares its memory with recent equal values. A list has the replicas of a workload in a row.
func shared[T comparable](value T) T { return unique.Make(value).Value() }

// bindsLoopback reports whether an argument of a component of the control plane binds its metrics to the loopback address.
func bindsLoopback(arg string) bool {
	urls, ofEtcd := strings.CutPrefix(arg, "--listen-metrics-urls=")
	return arg == "--bind-address=127.0.0.1" || ofEtcd && strings.Contains(urls, "//127.0.0.1:") && !strings.Contains(urls, ",")
}

func convertContainer(o *corev1.Container, statuses []corev1.ContainerStatus, isInit bool) monitor.Container {
	c := monitor.Container{Name: shared(o.Name), Image: shared(o.Image), Init: isInit}
	configuresState := func(arg string) bool { return strings.HasPrefix(arg, "--custom-resource-state-config") }
	c.CustomResources = slices.ContainsFunc(o.Command, configuresState) || slices.ContainsFunc(o.Args, configuresState)
	c.FewMetrics = limitsStateMetrics(o.Command) || limitsStateMetrics(o.Args)
	if i := slices.IndexFunc(statuses, func(s corev1.ContainerStatus) bool { return s.Name == o.Name }); i >= 0 {
		c.ID = statuses[i].ContainerID
	}
	for _, port := range o.Ports[:min(len(o.Ports), maxPorts)] {
		c.Ports = append(c.Ports, monitor.Port{Name: port.Name, Number: port.ContainerPort, Protocol: string(port.Protocol)})
	}
	return c
}

// fewLabels returns the first [monitor.MaxObjectLabels] labels.
func fewLabels(all map[string]string) monitor.Map {
	if len(all) <= monitor.MaxObjectLabels {
		return monitor.MapOf(all)
	}
	kept := map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(all))[:monitor.MaxObjectLabels] {
		kept[key] = all[key]
	}
	return monitor.MapOf(kept)
}

// shortAnnotations returns the annotations within the limits. Those of prometheus.io come first.
func shortAnnotations(all map[string]string) monitor.Map {
	kept, size := map[string]string{}, 0
	keys := slices.Sorted(maps.Keys(all))
	for _, first := range []bool{true, false} {
		for _, key := range keys {
			value := all[key]
			if len(value) > monitor.MaxAnnotation {
				value = monitor.LongValue
			}
			bytes := len(key) + len(value)
			fits := size+bytes <= maxAnnotations && len(kept) < monitor.MaxObjectLabels
			if fits && strings.HasPrefix(key, "prometheus.io/") == first {
				kept[key] = value
				size += bytes
			}
		}
	}
	return monitor.MapOf(kept)
}

func convertService(o *corev1.Service) *monitor.Service {
	s := &monitor.Service{Namespace: o.Namespace, Name: o.Name, Labels: fewLabels(o.Labels), Annotations: shortAnnotations(o.Annotations)}
	s.Oversized = len(o.Labels) > monitor.MaxObjectLabels
	s.Created = o.CreationTimestamp.Time
	s.Headless = o.Spec.ClusterIP == corev1.ClusterIPNone
	s.PublishesNotReady = o.Spec.PublishNotReadyAddresses
	if len(o.Spec.IPFamilies) > 0 {
		s.Family = string(o.Spec.IPFamilies[0])
	}
	s.IsExternalName = o.Spec.Type == corev1.ServiceTypeExternalName
	if !s.IsExternalName && len(o.Spec.Selector) <= monitor.MaxObjectLabels {
		s.Selector = o.Spec.Selector
	}
	for _, port := range o.Spec.Ports[:min(len(o.Spec.Ports), maxPorts)] {
		target := monitor.Port{Name: port.TargetPort.StrVal}
		if target.Name == "" {
			target.Number = cmp.Or(port.TargetPort.IntVal, port.Port)
		}
		exposed := monitor.Port{Name: port.Name, Number: port.Port, Protocol: string(port.Protocol)}
		s.Ports = append(s.Ports, monitor.ServicePort{Port: exposed, Target: target, AppProtocol: ptr.Deref(port.AppProtocol, "")})
	}
	return s
}
