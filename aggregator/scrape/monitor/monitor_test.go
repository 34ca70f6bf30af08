package monitor

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"
)

var testConfig = &Config{Interval: 30 * time.Second, Trusted: []string{"monitoring"}, ClusterCA: "cluster CA"}

func testPod() *Pod {
	return &Pod{
		Namespace: "shop", Name: "web-1", UID: "uid", KubeletUID: "uid", Node: "node-1", IP: netip.MustParseAddr("10.0.0.1"), Phase: "Running", Ready: true,
		Labels: MapOf(map[string]string{"app": "web", "app.kubernetes.io/version": "2"}),
		Containers: []Container{
			{Name: "app", Image: "web:2", Ports: []Port{{"http", 8080, "TCP"}}},
			{Name: "exporter", Image: "exporter:1", Ports: []Port{{"prom", 9090, "TCP"}}},
		},
	}
}

func testService() *Service {
	return &Service{
		Namespace: "shop", Name: "web", Labels: MapOf(map[string]string{"app": "web", "team.example/name": "sales"}), Selector: map[string]string{"app": "web"},
		Ports: []ServicePort{
			{Port: Port{"web", 80, "TCP"}, Target: Port{Number: 8080}},
			{Port: Port{"metrics", 9000, "TCP"}, Target: Port{Name: "prom"}},
			{Port: Port{"undeclared", 1, "TCP"}, Target: Port{Number: 7000}},
			{Port: Port{"broken", 2, "TCP"}, Target: Port{Name: "nowhere"}},
		},
	}
}

// parse returns the monitor with a specification in YAML.
func parse(t testing.TB, kind Kind, namespace, spec string) *Monitor {
	t.Helper()
	text, err := yaml.YAMLToJSON([]byte(spec))
	if err != nil {
		t.Fatal(err)
	}
	return New(testConfig, &Object{Kind: kind, Namespace: namespace, Name: "m", Spec: string(text)})
}

// describe returns a line for each error, note and result of some monitors.
func describe(pod *Pod, service *Service, monitors ...*Monitor) string {
	var lines []string
	var bindings []Binding
	for _, m := range monitors {
		if m.Err != nil {
			lines = append(lines, "refused: "+m.Err.Error())
		}
		lines = append(lines, m.Notes...)
		for _, p := range m.Pools {
			lines = append(lines, p.Notes...)
			switch {
			case p.Err != nil:
				lines = append(lines, "refused: "+p.Err.Error())
			case !m.OfServices():
				bindings = append(bindings, Binding{Pool: p})
			case m.SelectsService(service):
				bindings = append(bindings, Binding{p, service})
			}
		}
	}
	for _, r := range TargetsOf(pod, bindings) {
		if r.Note != "" {
			lines = append(lines, r.Note)
		}
		if t := r.Target; t != nil {
			lines = append(lines, fmt.Sprintf("%s %v every %v in %v, confined %t, token %t", t.URL, t.Labels, t.Interval, t.Timeout, t.Confined, t.Token))
		} else {
			lines = append(lines, r.Err.Error())
		}
	}
	return strings.Join(lines, "\n")
}

func wantPart(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) || want == "" && got != "" {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestServiceMonitor(t *testing.T) {
	for name, c := range map[string]struct{ spec, want string }{
		"port": {
			`endpoints: [{port: metrics}]`,
			`http://10.0.0.1:9090/metrics {container="exporter", endpoint="metrics", instance="10.0.0.1:9090", job="web", namespace="shop", pod="web-1", service="web"} every 30s in 10s, confined true, token false`,
		},
		"undeclared port":    {`endpoints: [{port: undeclared}]`, `http://10.0.0.1:7000/metrics {endpoint="undeclared", instance=`},
		"targetPort by name": {`endpoints: [{targetPort: http}]`, `:8080/metrics {container="app", endpoint="http",`},
		"targetPort":         {`endpoints: [{targetPort: 9090}]`, `:9090/metrics {container="exporter", endpoint="9090",`},
		"labels": {
			`{jobLabel: team.example/name, targetLabels: [app, absent], podTargetLabels: [app.kubernetes.io/version], endpoints: [{port: web}]}`,
			`{app="web", app_kubernetes_io_version="2", container="app", endpoint="web", instance="10.0.0.1:8080", job="sales", `,
		},
		"absent jobLabel": {`{jobLabel: absent, endpoints: [{port: web}]}`, `job="web"`},
		"URL":             {`endpoints: [{port: web, scheme: HTTPS, path: /stats, params: {format: [a, b]}}]`, `https://10.0.0.1:8080/stats?format=a&format=b {`},
		"times":           {`endpoints: [{port: web, interval: 1m, scrapeTimeout: 20s}]`, `every 1m0s in 20s`},
		"short interval":  {`endpoints: [{port: web, interval: 5s}]`, "the interval is raised from 5s to 15s"},
		"long timeout":    {`endpoints: [{port: web, interval: 5m, scrapeTimeout: 2m}]`, "the scrapeTimeout is lowered from 2m0s to 1m0s"},
		"relabelings": {
			`endpoints: [{port: web, relabelings: [{sourceLabels: [__meta_kubernetes_pod_node_name], targetLabel: node}, {action: labelmap, regex: __meta_kubernetes_service_label_(team.+)}, {targetLabel: __param_x, replacement: "y"}]}]`,
			`/metrics?x=y {container="app", endpoint="web", instance="10.0.0.1:8080", job="web", namespace="shop", node="node-1", pod="web-1", service="web", team_example_name="sales"}`,
		},
		"pattern":                   {`endpoints: [{port: "metr.*"}]`, `http://10.0.0.1:9090/metrics {container="exporter", endpoint="metr.*"`},
		"pattern of targetPort":     {`endpoints: [{targetPort: "pr.m"}]`, "http://10.0.0.1:9090/metrics"},
		"slow pattern":              {`endpoints: [{port: "(.*){200}x"}]`, "exceeds 32 characters"},
		"invalid pattern":           {`endpoints: [{port: "("}]`, "refused: port: "},
		"label of the slice's name": {`endpoints: [{port: web, relabelings: [{action: keep, sourceLabels: [__meta_kubernetes_endpointslice_name], regex: "web-.*"}]}]`, "__meta_kubernetes_endpointslice_name is empty"},
		"other namespace":           {`endpoints: [{port: web, relabelings: [{targetLabel: namespace, replacement: bank}]}]`, "cannot change the label namespace"},
		"several ports":             {`endpoints: [{port: "other|metrics"}]`, "http://10.0.0.1:9090/metrics"},
		"dropped":                   {`endpoints: [{port: web, relabelings: [{action: drop, sourceLabels: [__meta_kubernetes_endpoint_ready], regex: "true"}]}]`, "drop the target"},
		"empty fields":              {`{scrapeClass: "", endpoints: [{port: web, proxyUrl: "", oauth2: {}, bearerTokenSecret: {key: ""}, relabelings: null}]}`, "http://10.0.0.1:8080/metrics"},
		"expressions":               {`{selector: {matchExpressions: [{key: app, operator: NotIn, values: [web]}]}, endpoints: [{port: web}]}`, ""},

		"port of the pod": {`endpoints: [{port: prom}]`, `the Service web has no port named "prom"; it has web (80), metrics (9000)`},
		"port to nowhere": {`endpoints: [{port: broken}]`, `leads to "nowhere", but no container declares that name`},
		"proxy":           {`endpoints: [{port: web, proxyUrl: "http://proxy"}]`, `refused: the field "proxyUrl" is not supported`},
		"oauth2":          {`endpoints: [{port: web, oauth2: {tokenUrl: x}}]`, `refused: the field "oauth2" is not supported`},
		"unknown field":   {`{future: 1, endpoints: [{port: web}]}`, `refused: the field "future" is not supported`},
		"node metadata":   {`{attachMetadata: {node: true}, endpoints: [{port: web}]}`, "refused: attachMetadata.node"},
		"wrong type":      {`endpoints: [{port: 80}]`, `refused: the field "port" has a value of the wrong type`},
		"wrong duration":  {`endpoints: [{port: web, interval: "30"}]`, `refused: interval: "30" is not a duration`},
		"wrong rule":      {`endpoints: [{port: web, metricRelabelings: [{regex: "("}]}]`, "refused: metricRelabelings: rule 1"},
	} {
		t.Run(name, func(t *testing.T) {
			wantPart(t, describe(testPod(), testService(), parse(t, ServiceMonitor, "shop", c.spec)), c.want)
		})
	}
}

func TestPodMonitor(t *testing.T) {
	for name, c := range map[string]struct{ spec, want string }{
		"port": {
			`podMetricsEndpoints: [{port: prom}]`,
			`http://10.0.0.1:9090/metrics {container="exporter", endpoint="prom", instance="10.0.0.1:9090", job="shop/m", namespace="shop", pod="web-1"}`,
		},
		"portNumber":   {`{jobLabel: app, podMetricsEndpoints: [{portNumber: 8080}]}`, `{container="app", instance="10.0.0.1:8080", job="web", `},
		"all ports":    {`podMetricsEndpoints: [{path: /m}]`, "token false\nhttp://10.0.0.1:9090/m "},
		"no such port": {`podMetricsEndpoints: [{port: metrics}]`, `no container declares the port "metrics"; they have http (8080), prom (9090)`},
		"other labels": {`{selector: {matchLabels: {app: db}}, podMetricsEndpoints: [{port: prom}]}`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			wantPart(t, describe(testPod(), nil, parse(t, PodMonitor, "shop", c.spec)), c.want)
		})
	}
}

func TestConfinement(t *testing.T) {
	endpoint := func(fields string) string {
		return `{namespaceSelector: {any: true}, podMetricsEndpoints: [{port: prom, ` + fields + `}]}`
	}
	set := func(label, value string) string {
		return endpoint(fmt.Sprintf(`relabelings: [{targetLabel: %s, replacement: %q}]`, label, value))
	}
	withToken := endpoint("scheme: https, bearerTokenFile: " + tokenFile)
	for name, c := range map[string]struct {
		monitorIn, podIn, spec string
		hostNetwork            bool
		want                   string
	}{
		"any namespace":                 {"bank", "shop", endpoint("path: /m"), false, "so its monitors select only there"},
		"another namespace":             {"bank", "shop", `{namespaceSelector: {matchNames: [shop]}, podMetricsEndpoints: [{port: prom}]}`, false, "refused: the namespace bank is not trusted"},
		"host network":                  {"shop", "shop", endpoint("path: /m"), true, "the pod is in the host's network"},
		"host network, trusted monitor": {"monitoring", "shop", endpoint("path: /m"), true, "the pod is in the host's network"},
		"host network, both trusted":    {"monitoring", "kube-system", endpoint("path: /m"), true, "confined false"},
		"another address":               {"shop", "shop", set("__address__", "10.0.0.2:80"), false, "is not that of the pod"},
		"another address, trusted":      {"monitoring", "monitoring", set("__address__", "10.0.0.2:80"), false, "http://10.0.0.2:80/metrics"},
		"address with a path":           {"shop", "shop", set("__address__", "10.0.0.1:80/@other"), false, "is not a host and a port"},
		"path that names a host":        {"shop", "shop", set("__metrics_path__", "@other/"), false, "http://10.0.0.1:9090/@other/ "},
		"namespace label":               {"shop", "shop", set("namespace", "bank"), false, `namespace="shop"`},
		"own job":                       {"shop", "shop", set("job", "kubelet"), false, "one of Rollcall's own"},
		"relabelled interval":           {"shop", "shop", set("__scrape_interval__", "1s"), false, "every 15s"},
		"token":                         {"shop", "shop", withToken, false, "refused: only the monitors of trusted namespaces may use bearerTokenFile"},
		"token for an untrusted pod":    {"monitoring", "shop", withToken, false, "token false"},
		"token, both trusted":           {"monitoring", "kube-system", withToken, false, "token true"},
		"token without TLS":             {"monitoring", "kube-system", endpoint("bearerTokenFile: " + tokenFile), false, "token false"},
		"another token file":            {"monitoring", "kube-system", endpoint("bearerTokenFile: /etc/shadow"), false, "refused: bearerTokenFile can only name"},
		"CA file":                       {"monitoring", "kube-system", endpoint("tlsConfig: {caFile: /etc/ca}"), false, "refused: tlsConfig: caFile can only name"},
		"key file":                      {"monitoring", "kube-system", endpoint("tlsConfig: {keyFile: /etc/key}"), false, "a monitor cannot name a file"},
		"credentials for any namespace": {"monitoring", "shop", endpoint("bearerTokenSecret: {name: a, key: b}"), false, "sends no credentials to an untrusted one"},
		"slow pattern":                  {"shop", "shop", endpoint(`relabelings: [{action: drop, regex: '(?i)` + strings.Repeat(`[B-\x{1E942}]`, 90) + `'}]`), false, "take too long to compile"},
		"many endpoints":                {"shop", "shop", "podMetricsEndpoints: [" + strings.Repeat("{port: prom},", 17) + "]", false, "may have 16 endpoints"},
		"many endpoints, trusted":       {"monitoring", "monitoring", "podMetricsEndpoints: [" + strings.Repeat("{port: prom},", 17) + "]", false, "confined false"},
		"Secret of another namespace":   {"shop", "shop", endpoint("authorization: {credentials: {namespace: bank, name: a, key: b}}"), false, `the field "namespace" is not supported`},
	} {
		t.Run(name, func(t *testing.T) {
			pod := testPod()
			pod.Namespace, pod.HostNetwork = c.podIn, c.hostNetwork
			got := describe(pod, nil, parse(t, PodMonitor, c.monitorIn, c.spec))
			wantPart(t, got, c.want)
			if c.monitorIn == "bank" && strings.Contains(got, "http://") {
				t.Errorf("got %s", got)
			}
		})
	}
}

func TestResolve(t *testing.T) {
	lookup := func(ref KeyRef) (string, error) {
		if ref.Name == "absent" {
			return "", errors.New("no such Secret")
		}
		return fmt.Sprintf("%s/%s/%s/%t", ref.Namespace, ref.Name, ref.Key, ref.ConfigMap), nil
	}
	for fields, want := range map[string]string{
		`bearerTokenSecret: {name: a, key: b}`:                                         `{"Bearer shop/a/b/false" "" ""} ""`,
		`authorization: {type: Token, credentials: {name: a, key: b}}`:                 `{"Token shop/a/b/false" "" ""} ""`,
		`basicAuth: {username: {name: a, key: u}}`:                                     `{"Basic c2hvcC9hL3UvZmFsc2U6" "" ""} ""`,
		`tlsConfig: {ca: {configMap: {name: a, key: b}}}`:                              `{"" "" ""} "shop/a/b/true"`,
		`tlsConfig: {caFile: ` + caFile + `}`:                                          `{"" "" ""} "cluster CA"`,
		`tlsConfig: {cert: {secret: {name: a, key: c}}, keySecret: {name: a, key: k}}`: `{"" "shop/a/c/false" "shop/a/k/false"} ""`,
		`bearerTokenSecret: {name: absent, key: b}`:                                    "no such Secret",
	} {
		p := parse(t, PodMonitor, "shop", "podMetricsEndpoints: [{"+fields+"}]").Pools[0]
		settings, credentials, err := p.Resolve(lookup)
		got := fmt.Sprint(errors.Join(p.Err, err))
		if err == nil && p.Err == nil {
			got = fmt.Sprintf("%q %q", credentials, settings.TLS.CA)
		}
		wantPart(t, got, want)
	}
}

func TestAnnotations(t *testing.T) {
	annotations := func(pairs ...string) Map {
		all := map[string]string{scrapeAnnotation: "true"}
		for i := 0; i < len(pairs); i += 2 {
			all["prometheus.io/"+pairs[i]] = pairs[i+1]
		}
		return MapOf(all)
	}
	pod, service := testPod(), testService()
	wantPart(t, describe(pod, service, Annotations(testConfig)...), "")

	pod.Annotations = annotations("port", "9100", "path", "/m", "scheme", "https", "param_x", "y")
	wantPart(t, describe(pod, service, Annotations(testConfig)...),
		`https://10.0.0.1:9100/m?x=y {app="web", app_kubernetes_io_version="2", instance="10.0.0.1:9100", job="kubernetes-pods", namespace="shop", node="node-1", pod="web-1"}`)

	pod.Annotations = annotations("port", "metrics")
	wantPart(t, describe(pod, service, Annotations(testConfig)...), "is not the number of a port")

	pod.Annotations, service.Annotations = Map{}, annotations("port", "9090")
	wantPart(t, describe(pod, service, Annotations(testConfig)...), `job="kubernetes-service-endpoints", namespace="shop", node="node-1", pod="web-1", service="web", team_example_name="sales"}`)
}

func TestControlPlane(t *testing.T) {
	static := func(component string, ports ...Port) *Pod {
		p := testPod()
		p.Namespace, p.HostNetwork, p.Labels = SystemNamespace, true, MapOf(map[string]string{"component": component})
		p.Containers = []Container{{Name: component, Ports: ports}}
		return p
	}
	for _, m := range ControlPlane(testConfig) {
		if err := m.Pools[0].Err; err != nil {
			t.Errorf("%s: %v", m.Name, err)
		}
	}
	wantPart(t, describe(static("kube-apiserver"), nil, ControlPlane(testConfig)...),
		`https://10.0.0.1:6443/metrics {instance="10.0.0.1:6443", job="apiserver", namespace="kube-system", pod="web-1"} every 30s in 10s, confined false, token true`)
	wantPart(t, describe(static("kube-apiserver", Port{"probe-port", 8443, "TCP"}), nil, ControlPlane(testConfig)...), "https://10.0.0.1:8443/metrics")
	wantPart(t, describe(static("etcd"), nil, ControlPlane(testConfig)...), "http://10.0.0.1:2381/metrics")

	scheduler := static("kube-scheduler")
	scheduler.Loopback = true
	wantPart(t, describe(scheduler, nil, ControlPlane(testConfig)...), "listens only at the loopback address")

	etcd := static("etcd", Port{"client", 2379, "TCP"})
	etcd.Loopback = true
	ofClients := parse(t, PodMonitor, SystemNamespace, `{podMetricsEndpoints: [{port: client}]}`)
	wantPart(t, describe(etcd, nil, ofClients), "http://10.0.0.1:2379/metrics")

	imitation := static("kube-apiserver")
	imitation.Namespace = "shop"
	wantPart(t, describe(imitation, nil, ControlPlane(testConfig)...), "")

	kubernetes := &Service{Namespace: "default", Name: "kubernetes", Labels: MapOf(map[string]string{"component": "apiserver"}), Ports: []ServicePort{{Port: Port{"https", 443, "TCP"}, Target: Port{Number: 6443}}}}
	const spec = `{jobLabel: component, namespaceSelector: {matchNames: [default]}, endpoints: [{port: https, scheme: https}]}`
	wantPart(t, describe(static("kube-apiserver"), kubernetes, parse(t, ServiceMonitor, "monitoring", spec)),
		`{endpoint="https", instance="10.0.0.1:6443", job="apiserver", namespace="default", service="kubernetes"}`)
	wantPart(t, describe(static("kube-apiserver"), kubernetes, parse(t, ServiceMonitor, "default", spec)), "")
	kubernetes.Annotations = MapOf(map[string]string{scrapeAnnotation: "true", "prometheus.io/port": "9100"})
	wantPart(t, describe(static("kube-apiserver"), kubernetes, Annotations(testConfig)...), "")
}

func TestExportersThatRollcallReplaces(t *testing.T) {
	for image, want := range map[string]string{
		"example.com:5000/k8s/kube-state-metrics:v2@sha256:0": "has the metrics of kube-state-metrics itself",
		"example.com/node-exporter":                           "has the metrics of node_exporter itself",
		"example.com/node-exporter/other:1":                   "http://",
	} {
		pod := testPod()
		pod.Containers[1].Image = image
		wantPart(t, describe(pod, nil, parse(t, PodMonitor, "shop", `podMetricsEndpoints: [{port: prom}]`)), want)
	}
}

func TestInstanceOfNodeExporterIsItsNode(t *testing.T) {
	for name, c := range map[string]struct{ image, job, endpoint, want string }{
		"its image":         {"node-exporter:1", "sensors", `{port: metrics}`, `instance="node-1"`},
		"its job":           {"custom:1", "node-exporter", `{port: metrics}`, `instance="node-1"`},
		"the node's labels": {"custom:1", "node-exporter", `{port: metrics}`, `{instance="node-1", job="node-exporter", kubernetes_node="node-1", node="node-1"}`},
		"a second port":     {"custom:1", "node-exporter", `{port: metrics}, {port: web}`, `endpoint="web"`},
		"another container": {"node-exporter:1", "sensors", `{port: web}`, `instance="10.0.0.1:8080"`},
		"relabelled":        {"node-exporter:1", "sensors", `{port: metrics, relabelings: [{sourceLabels: [__address__], targetLabel: instance}]}`, `instance="10.0.0.1:9090"`},
	} {
		t.Run(name, func(t *testing.T) {
			pod := testPod()
			pod.Namespace = "monitoring"
			pod.Containers[1].Image = c.image
			service := testService()
			service.Namespace = "monitoring"
			service.Name = c.job
			m := parse(t, ServiceMonitor, "monitoring", `{attachMetadata: {node: false}, endpoints: [`+c.endpoint+`]}`)
			wantPart(t, describe(pod, service, m), c.want)
		})
	}
}

// FuzzMonitor checks that no specification of a tenant reaches beyond its pod.
func FuzzMonitor(f *testing.F) {
	f.Add(`{"endpoints":[{"port":"web","relabelings":[{"targetLabel":"__address__","replacement":"10.0.0.1:80"}]}]}`)
	f.Add(`{"selector":{"matchExpressions":[{"key":"a","operator":"DoesNotExist"}]},"endpoints":[{"targetPort":9090,"tlsConfig":{"serverName":"x"},"params":{"a":[]}}]}`)
	f.Fuzz(func(t *testing.T, spec string) {
		m := New(testConfig, &Object{Kind: ServiceMonitor, Namespace: "shop", Name: "m", Spec: spec})
		for _, p := range m.Pools {
			if p.Err != nil {
				continue
			}
			for _, r := range TargetsOf(testPod(), []Binding{{p, testService()}}) {
				if r.Target != nil && (!r.Target.Confined || r.Target.Validate() != nil) {
					t.Errorf("got %+v", r.Target)
				}
			}
		}
	})
}

func TestSlowAnnotation(t *testing.T) {
	pod := testPod()
	pod.Annotations = MapOf(map[string]string{"prometheus.io/scrape": "true", "prometheus.io/scrape-slow": "true", "prometheus.io/port": "80"})
	got := describe(pod, testService(), Annotations(testConfig)...)
	if !strings.Contains(got, `job="kubernetes-pods-slow"`) || !strings.Contains(got, "every 5m0s in 30s") || strings.Contains(got, "\n") {
		t.Errorf("got %s", got)
	}
}

func TestLongAnnotationIsNotedIfARuleReadsIt(t *testing.T) {
	pod := testPod()
	pod.Annotations = MapOf(map[string]string{"long": LongValue})
	got := describe(pod, nil, parse(t, PodMonitor, "shop", `podMetricsEndpoints: [{port: http, relabelings: [{sourceLabels: [__meta_kubernetes_pod_annotation_long], targetLabel: a}]}]`))
	wantPart(t, got, "exceeds 512 bytes; shorten it\nhttp://10.0.0.1:8080/metrics {container=")
}

func TestStateOfCustomResourcesIsScraped(t *testing.T) {
	pod := testPod()
	pod.Containers[0].Image = "kube-state-metrics:2"
	pod.Containers[0].CustomResources = true
	service := testService()
	service.Name = "kube-state-metrics"
	wantPart(t, describe(pod, service, parse(t, ServiceMonitor, "shop", `endpoints: [{port: web}]`)), `job="kube-state-metrics-custom"`)
}

func TestScrapeProtocols(t *testing.T) {
	for protocols, want := range map[string]string{
		"":                    "",
		"PrometheusText0.0.4": "text/plain;version=0.0.4;q=0.6,*/*;q=0.1",
		"PrometheusProto, OpenMetricsText1.0.0, PrometheusText0.0.4": "application/openmetrics-text;version=1.0.0;escaping=allow-utf-8;q=0.6,text/plain;version=0.0.4;q=0.5,*/*;q=0.1",
	} {
		m := parse(t, ServiceMonitor, "shop", `{scrapeProtocols: [`+protocols+`], endpoints: [{port: web}]}`)
		if got := m.Pools[0].settings.Accept; got != want {
			t.Errorf("%s: got %q, want %q", protocols, got, want)
		}
	}
}

func TestMonitorsThatNeedProtobufAreScrapedAsText(t *testing.T) {
	for field, want := range map[string]string{
		"scrapeNativeHistograms: true":         "native histograms are not supported",
		"convertClassicHistogramsToNHCB: true": "native histograms are not supported",
		"scrapeProtocols: [PrometheusProto]":   "text is requested",
	} {
		m := parse(t, PodMonitor, "shop", `{`+field+`, podMetricsEndpoints: [{port: prom}]}`)
		wantPart(t, describe(testPod(), nil, m), "http://")
		wantPart(t, strings.Join(m.Pools[0].Notes, "; "), want)
	}
}
