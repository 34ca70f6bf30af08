package serving

// A Naming is the way in which a proxy names its backends in a label.
type Naming int

const (
	// ByService is the plain name of a Service, whose namespace is in another label. ingress-nginx, Istio and Linkerd use it.
	ByService Naming = iota + 1
	// ByTraefik is the label service of traefik_service_requests_total.
	ByTraefik
	// ByKong is the label service of kong_http_requests_total.
	ByKong
	// ByHAProxy is the label proxy of haproxy_backend_http_responses_total.
	ByHAProxy
	// ByEnvoy is the label envoy_cluster_name of Contour and Envoy Gateway.
	ByEnvoy
)

// A Workload describes how a workload receives requests. It is zero for an unknown workload.
type Workload struct {
	// OldestPod is the creation time of its oldest pod that has not finished and is not being deleted, in Unix seconds, or 0.
	OldestPod int64
	Backends  []Backend
	// Probes has an entry for each path that kubelets probe or agents scrape.
	Probes []Probe
	// ErrorThreshold is the share of failed requests that its annotation sets, or 0. If it is 1 or more, no share is a problem.
	ErrorThreshold float64
	// InvalidThreshold is a sentence about an annotation that cannot be parsed.
	InvalidThreshold string
}

// A Backend is a name under which proxies may count some requests of a workload.
type Backend struct {
	Naming Naming
	// Pattern is a regular expression for the whole value of the label. It matches no empty value, and for every naming
	// but [ByService], only values that contain the name of the workload's namespace.
	Pattern string
	// Unattributed is empty if all these requests are the workload's. Otherwise it is a clause with the reason, as in
	// "Service web also selects the pods of Deployment web-canary". It names no object of another namespace.
	Unattributed string
}

// A Probe describes the requests of kubelets and agents to one path.
type Probe struct {
	// Path begins with a slash, and has no query.
	Path string
	// PerSecond is the rate of these requests to one pod.
	PerSecond float64
}
