package objects

import (
	"cmp"
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/rollcall-metrics/rollcall/aggregator/serving"
)

const (
	// maxPorts and maxProbes limit the ports and the probes that are kept of one pod. A range of ports for media can have thousands.
	maxPorts, maxProbes = 128, 16
	// maxPath limits the path of a probe, in bytes.
	maxPath = 256
	// defaultPeriod is Kubernetes' interval of a probe, in seconds.
	defaultPeriod = 10
	// grpcHealth is the method that a gRPC probe calls.
	grpcHealth = "/grpc.health.v1.Health/Check"
)

// The containers of service meshes. Their probes do not reach the application.
const istioProxy, linkerdProxy = "istio-proxy", "linkerd-proxy"

// localFetch finds the path in a command such as curl -f http://localhost:8080/health.
var localFetch = regexp.MustCompile(`\b(?:curl|wget)\b[^;|&]*?(?:localhost|127\.0\.0\.1|0\.0\.0\.0|\[::1\])(?::[\w${}()]+)?(/[\w./~%-]*)?`)

// template converts the fields of a pod that only the index of serving needs.
func (c *converter) template(p *corev1.Pod) *serving.Template {
	t := &serving.Template{Threshold: serving.ParseThreshold(p.Annotations)}
	containers := lastingContainers(p)
	istio := istioSettingsOf(containers)
	t.MergedPath = istio.mergedPath
	for _, container := range containers {
		for _, port := range container.Ports {
			isTCP := cmp.Or(port.Protocol, corev1.ProtocolTCP) == corev1.ProtocolTCP
			if isTCP && len(t.Ports) < maxPorts {
				t.Ports = append(t.Ports, serving.Port{Name: port.Name, Number: port.ContainerPort})
			}
		}
		if container.Name != istioProxy && container.Name != linkerdProxy {
			t.Probes = appendProbe(t.Probes, container.ReadinessProbe, istio)
			t.Probes = appendProbe(t.Probes, container.LivenessProbe, istio)
		}
	}
	return c.templates.equal(t)
}

// lastingContainers returns the containers of a pod, and its init containers that keep running.
func lastingContainers(p *corev1.Pod) (all []*corev1.Container) {
	for i := range p.Spec.Containers {
		all = append(all, &p.Spec.Containers[i])
	}
	for i := range p.Spec.InitContainers {
		container := &p.Spec.InitContainers[i]
		if container.RestartPolicy != nil && *container.RestartPolicy == corev1.ContainerRestartPolicyAlways {
			all = append(all, container)
		}
	}
	return all
}

// appendProbe appends a probe if it sends requests. The probe may be nil.
func appendProbe(all []serving.Probe, probe *corev1.Probe, istio istioSettings) []serving.Probe {
	if probe == nil || len(all) == maxProbes {
		return all
	}
	path := probedPath(istio.original(probe.ProbeHandler))
	if path == "" {
		return all
	}
	period := cmp.Or(probe.PeriodSeconds, defaultPeriod)
	return append(all, serving.Probe{Path: path, PerSecond: 1 / float64(period)})
}

// probedPath returns the path that a probe requests, or "".
func probedPath(h corev1.ProbeHandler) string {
	switch {
	case h.HTTPGet != nil:
		return cleanPath(h.HTTPGet.Path)
	case h.GRPC != nil:
		return grpcHealth
	case h.Exec != nil:
		if found := localFetch.FindStringSubmatch(strings.Join(h.Exec.Command, " ")); found != nil {
			return cleanPath(found[1])
		}
	}
	return ""
}

// cleanPath returns a path with a leading slash and without a query, or "" if it is too long.
func cleanPath(path string) string {
	path, _, _ = strings.Cut(path, "?")
	if unescaped, err := url.PathUnescape(path); err == nil {
		path = strings.ToValidUTF8(unescaped, "")
	}
	if len(path) > maxPath {
		return ""
	}
	return "/" + strings.Clone(strings.TrimPrefix(path, "/"))
}

// istioSettings holds the requests that Istio's agent sends on behalf of the kubelet and of scrapers.
// The facts are from istio/istio: pilot/cmd/pilot-agent/status.
type istioSettings struct {
	// probes has the original probes, by the paths that have replaced them.
	probes     map[string]corev1.ProbeHandler
	mergedPath string
}

// istioSettingsOf ignores the variables that are malformed.
func istioSettingsOf(containers []*corev1.Container) (s istioSettings) {
	i := slices.IndexFunc(containers, func(c *corev1.Container) bool { return c.Name == istioProxy })
	if i < 0 {
		return s
	}
	for _, variable := range containers[i].Env {
		switch variable.Name {
		case "ISTIO_KUBE_APP_PROBERS":
			_ = json.Unmarshal([]byte(variable.Value), &s.probes)
		case "ISTIO_PROMETHEUS_ANNOTATIONS":
			var scraped struct {
				Path string `json:"path"`
			}
			if json.Unmarshal([]byte(variable.Value), &scraped) == nil {
				s.mergedPath = cleanPath(cmp.Or(scraped.Path, "/metrics"))
			}
		}
	}
	return s
}

// original returns a probe as it was before Istio rewrote it.
func (s istioSettings) original(h corev1.ProbeHandler) corev1.ProbeHandler {
	if h.HTTPGet == nil {
		return h
	}
	if original, ok := s.probes[h.HTTPGet.Path]; ok {
		return original
	}
	return h
}
