package main

import (
	"fmt"
	"regexp"
	"strings"

	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	"sigs.k8s.io/yaml"

	"github.com/rollcall-metrics/rollcall/pkg/testing/promtest"
)

// A section is a part of Prometheus' configuration.
type section = map[string]any

// startPrometheus starts a Prometheus that discovers the targets of the ServiceMonitors in a file.
func (s *scraping) startPrometheus(file string) {
	token := strings.TrimSpace(s.kubectl(nil, "create", "token", "prometheus", "--namespace=kube-system"))
	var jobs []section
	for document := range strings.SplitSeq(s.readFile(file), "\n---\n") {
		var m monitoring.ServiceMonitor
		if err := yaml.UnmarshalStrict([]byte(document), &m); err != nil {
			s.Fatal(err)
		}
		for i := range m.Spec.Endpoints {
			jobs = append(jobs, s.operatorJob(&m, i, token))
		}
	}
	config, err := yaml.Marshal(section{"scrape_configs": jobs})
	if err != nil {
		s.Fatal(err)
	}
	// By default, new targets wait 5 s, which would add to the skew.
	s.prometheus = promtest.Run(s.T, scrapePrometheus, string(config), "--scrape.discovery-reload-interval=1s").URL
}

// operatorJob returns the job that the Prometheus operator generates for an endpoint, with its default role endpoints.
// It supports only the fields of testdata/scrape/monitors.yaml.
func (s *scraping) operatorJob(m *monitoring.ServiceMonitor, index int, token string) section {
	e := &m.Spec.Endpoints[index]
	ca, authorization := string(s.c.REST.CAData), section{"credentials": token}
	rules := targetRules(m, e)
	if m.Name == "apiserver" { // With kubeadm, the endpoint has the address of the pod. Here the pod is a stand-in.
		rules = append(rules, section{"target_label": "instance", "replacement": s.c.Nodes[0].IP.String() + ":6443"})
	}
	job := section{
		"job_name":        fmt.Sprintf("serviceMonitor/%s/%s/%d", m.Namespace, m.Name, index),
		"scrape_interval": e.Interval,
		"kubernetes_sd_configs": []section{{
			"role": "endpoints", "namespaces": section{"names": m.Spec.NamespaceSelector.MatchNames},
			"api_server": s.c.REST.Host, "authorization": authorization, "tls_config": section{"ca": ca},
		}},
		"relabel_configs":        rules,
		"metric_relabel_configs": convertRules(e.MetricRelabelConfigs),
	}
	setPresent(job, map[string]string{"scheme": e.Scheme, "metrics_path": e.Path, "scrape_timeout": string(e.ScrapeTimeout)})
	if e.BearerTokenFile != "" { //nolint:staticcheck // Charts still use it.
		job["authorization"] = authorization
	}
	if e.TLSConfig != nil {
		job["tls_config"] = section{"ca": ca, "server_name": e.TLSConfig.ServerName}
	}
	return job
}

// targetRules returns the operator's relabelling of an endpoint's targets, without the rules for shards.
func targetRules(m *monitoring.ServiceMonitor, e *monitoring.Endpoint) (rules []section) {
	const meta = "__meta_kubernetes_"
	invalid := regexp.MustCompile(`\W`)
	sanitize := func(name string) string { return invalid.ReplaceAllString(name, "_") }
	filter := func(action, regex string, sources ...string) {
		rules = append(rules, section{"action": action, "source_labels": sources, "regex": regex})
	}
	replace := func(target, regex string, sources ...string) {
		rules = append(rules, section{"target_label": target, "source_labels": sources, "regex": regex})
	}
	for name, value := range m.Spec.Selector.MatchLabels {
		filter("keep", "("+value+");true", meta+"service_label_"+sanitize(name), meta+"service_labelpresent_"+sanitize(name))
	}
	filter("keep", e.Port, meta+"endpoint_port_name")
	replace("node", "Node;(.*)", meta+"endpoint_address_target_kind", meta+"endpoint_address_target_name")
	replace("pod", "Pod;(.*)", meta+"endpoint_address_target_kind", meta+"endpoint_address_target_name")
	replace("namespace", "(.*)", meta+"namespace")
	replace("service", "(.*)", meta+"service_name")
	replace("pod", "(.*)", meta+"pod_name")
	replace("container", "(.*)", meta+"pod_container_name")
	filter("drop", "(Failed|Succeeded)", meta+"pod_phase")
	for _, name := range m.Spec.TargetLabels {
		replace(sanitize(name), "(.+)", meta+"service_label_"+sanitize(name))
	}
	for _, name := range m.Spec.PodTargetLabels {
		replace(sanitize(name), "(.+)", meta+"pod_label_"+sanitize(name))
	}
	replace("job", "(.*)", meta+"service_name")
	replace("job", "(.+)", meta+"service_label_"+sanitize(m.Spec.JobLabel))
	rules = append(rules, section{"target_label": "endpoint", "replacement": e.Port})
	return append(rules, convertRules(e.RelabelConfigs)...)
}

func convertRules(all []monitoring.RelabelConfig) (rules []section) {
	for _, r := range all {
		rule := section{}
		setPresent(rule, map[string]string{"action": r.Action, "regex": r.Regex, "target_label": r.TargetLabel})
		if r.SourceLabels != nil {
			rule["source_labels"] = r.SourceLabels
		}
		if r.Replacement != nil {
			rule["replacement"] = r.Replacement
		}
		rules = append(rules, rule)
	}
	return rules
}

// setPresent sets the fields that are not empty, so that the others keep Prometheus' defaults.
func setPresent(in section, fields map[string]string) {
	for name, value := range fields {
		if value != "" {
			in[name] = value
		}
	}
}
