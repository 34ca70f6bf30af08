package monitor

import (
	"slices"
	"strings"
	"time"

	"github.com/rollcall-metrics/rollcall/pkg/model"
	"github.com/rollcall-metrics/rollcall/pkg/targets"
)

const (
	scrapeAnnotation = "prometheus.io/scrape"
	// slowSuffix ends the annotation and the jobs of the targets with slowInterval and slowTimeout.
	slowSuffix                = "-slow"
	slowInterval, slowTimeout = 5 * time.Minute, 30 * time.Second
)

const annotatedServicesJob = "kubernetes-service-endpoints"

// AnnotatedServicesPool is a prefix of the names of the pools of annotated Services.
const AnnotatedServicesPool = "annotation/" + annotatedServicesJob

// Annotations returns the monitors of the pods and the Services with the annotation prometheus.io/scrape. Their jobs and
// labels are those of the Helm chart prometheus.
func Annotations(cfg *Config) []*Monitor {
	const pods, services = "kubernetes-pods", annotatedServicesJob
	return []*Monitor{
		annotated(cfg, pods, ofPods), annotated(cfg, services, ofServices),
		annotated(cfg, pods+slowSuffix, ofPods), annotated(cfg, services+slowSuffix, ofServices),
	}
}

// IsSlow reports whether the monitor is one of those for the annotation prometheus.io/scrape-slow.
func (m *Monitor) IsSlow() bool { return m.Kind == Annotation && strings.HasSuffix(m.Name, slowSuffix) }

// annotated returns the monitor of one kind of object.
func annotated(cfg *Config, job string, of subject) *Monitor {
	m := &Monitor{Kind: Annotation, Name: job, cfg: cfg, trusted: true, subject: of}
	m.selects = func(_, annotations Map) bool {
		if annotations.Get(scrapeAnnotation+slowSuffix) == "true" || annotations.Get(scrapeAnnotation+"_slow") == "true" {
			return m.IsSlow()
		}
		return annotations.Get(scrapeAnnotation) == "true" && !m.IsSlow()
	}
	object := "pod"
	if of == ofServices {
		object = "service"
	}
	annotation := metaPrefix + object + "_annotation_prometheus_io_"
	rules := []targets.Rule{
		{SourceLabels: []string{annotation + "scheme"}, Regex: "(https?)", TargetLabel: schemeLabel},
		{SourceLabels: []string{annotation + "path"}, Regex: "(.+)", TargetLabel: pathLabel},
		{Action: "labelmap", Regex: annotation + "param_(.+)", Replacement: new(paramPrefix + "$1")},
		{Action: "labelmap", Regex: metaPrefix + object + "_label_(.+)"},
		{SourceLabels: []string{metaPrefix + "namespace"}, TargetLabel: model.NamespaceLabel},
		{SourceLabels: []string{metaPrefix + "service_name"}, Regex: "(.+)", TargetLabel: "service"},
		{SourceLabels: []string{metaPrefix + "pod_name"}, TargetLabel: model.PodLabel},
		{SourceLabels: []string{metaPrefix + "pod_node_name"}, TargetLabel: model.NodeLabel},
	}
	p := builtinPool(m, "http", rules, nil)
	p.settings.HonorLabels = true
	if m.IsSlow() {
		p.interval = slowInterval
		p.timeout = slowTimeout
	}
	return m
}

// builtinPool adds the only pool of a monitor without an object.
func builtinPool(m *Monitor, scheme string, ofTargets, ofMetrics []targets.Rule) *Pool {
	p := &Pool{Monitor: m, Name: m.Kind.PoolPrefix() + m.Name}
	p.scheme, p.path = scheme, "/metrics"
	p.interval, p.timeout = m.cfg.Interval, min(defaultTimeout, m.cfg.Interval)
	p.settings = targets.Pool{HonorTimestamps: true, FollowRedirects: true}
	p.Err = p.setRules(ofTargets, ofMetrics)
	m.Pools = []*Pool{p}
	return p
}

// A component is a part of Kubernetes that has a built-in monitor.
type component struct {
	job string
	// label and value select its pods.
	label, value string
	// port applies unless a container declares one with the name portName.
	port     int32
	portName string
	secure   bool
	// metrics matches the names that are kept, besides [commonMetrics].
	metrics string
}

const (
	commonMetrics = `go_goroutines|process_(cpu_seconds_total|resident_memory_bytes|start_time_seconds)|kubernetes_build_info|` +
		`rest_client_requests_total|rest_client_request_duration_seconds_.+|leader_election_master_status`
	workqueueMetrics = `workqueue_(adds_total|depth|retries_total|queue_duration_seconds_.+)`
)

func components() []component {
	return []component{
		{
			job: targets.APIServer, label: "component", value: "kube-apiserver", port: 6443, portName: "probe-port", secure: true,
			metrics: `apiserver_request_(total|terminations_total|sli_duration_seconds_.+|duration_seconds_.+)|` +
				`apiserver_(current_inflight_requests|longrunning_requests|storage_objects|resource_objects|storage_size_bytes|requested_deprecated_apis)|` +
				`apiserver_client_certificate_expiration_seconds_.+|apiserver_admission_webhook_(rejection_count|admission_duration_seconds_.+)|` +
				`apiserver_flowcontrol_(rejected_requests_total|current_inqueue_requests)|aggregator_unavailable_apiservice(_total)?|` +
				`etcd_request_duration_seconds_(sum|count)|etcd_request_errors_total|` + workqueueMetrics,
		},
		{job: targets.ControllerManager, label: "component", value: "kube-controller-manager", port: 10257, portName: "probe-port", secure: true, metrics: workqueueMetrics},
		{
			job: targets.Scheduler, label: "component", value: "kube-scheduler", port: 10259, portName: "probe-port", secure: true,
			metrics: `scheduler_(pending_pods|schedule_attempts_total|preemption_attempts_total|unschedulable_pods)|` +
				`scheduler_(scheduling_attempt|scheduling_algorithm|pod_scheduling_sli)_duration_seconds_.+`,
		},
		{
			job: targets.Etcd, label: "component", value: "etcd", port: 2381, portName: "probe-port",
			metrics: `etcd_server_.+|etcd_mvcc_db_total_size_.+|etcd_disk_(wal_fsync|backend_commit)_duration_seconds_.+|etcd_network_.+`,
		},
		{job: targets.CoreDNS, label: "k8s-app", value: "kube-dns", port: 9153, portName: "metrics", metrics: `coredns_.+`},
	}
}

// isComponentPort reports whether a component serves its metrics at a port by default.
func isComponentPort(port int32) bool {
	return slices.ContainsFunc(components(), func(c component) bool { return c.port == port })
}

// ControlPlane returns the built-in monitors of the control plane and of CoreDNS.
func ControlPlane(cfg *Config) (all []*Monitor) {
	for _, c := range components() {
		m := &Monitor{Kind: Builtin, Name: c.job, cfg: cfg, trusted: true, namespaces: []string{SystemNamespace}, selector: c.label + "=" + c.value}
		m.selects = func(labels, _ Map) bool { return labels.Get(c.label) == c.value }
		keep := []targets.Rule{{Action: "keep", SourceLabels: []string{model.NameLabel}, Regex: c.metrics + "|" + commonMetrics}}
		if c.job == targets.APIServer {
			keep = append(keep, fewerBuckets())
		}
		p := builtinPool(m, "http", nil, keep)
		p.port, p.fixedPort = c.portName, c.port
		if c.secure {
			p.scheme, p.auth.token = "https", true
			// Only the API server has a certificate from the cluster's CA.
			p.settings.TLS = targets.TLS{InsecureSkipVerify: true}
		}
		if c.job == targets.APIServer {
			p.settings.TLS = targets.TLS{CA: cfg.ClusterCA, ServerName: "kubernetes.default.svc"}
		}
		all = append(all, m)
	}
	return all
}

// fewerBuckets returns the rule that drops half of the buckets of the API server's two largest histograms. It keeps those
// on which the objectives of kube-prometheus rest: 1, 5 and 30 s.
func fewerBuckets() targets.Rule {
	return targets.Rule{
		Action: "drop", SourceLabels: []string{model.NameLabel, "le"},
		Regex: `apiserver_request_(sli_)?duration_seconds_bucket;(0\.6|0\.8|1\.25|1\.5|(3|4|6|8|15|20|45)\.0)`,
	}
}

// isOfAPIServer reports whether m is the built-in monitor of the API server.
func (m *Monitor) isOfAPIServer() bool { return m.Kind == Builtin && m.Name == targets.APIServer }
