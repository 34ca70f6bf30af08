package monitor

import (
	"fmt"
	"strings"
	"testing"
)

// describeExternals returns the error of a monitor, and a line for each result.
func describeExternals(m *Monitor, all []External) string {
	var lines []string
	if m.Err != nil {
		lines = append(lines, "refused: "+m.Err.Error())
	}
	for _, e := range all {
		if t := e.Target; t != nil {
			lines = append(lines, fmt.Sprintf("%s %v every %v", t.URL, t.Labels, t.Interval))
		} else {
			lines = append(lines, e.Name+": "+e.Err.Error())
		}
	}
	return strings.Join(lines, "\n")
}

func TestStaticTargets(t *testing.T) {
	const site = `targets: {staticConfig: {static: ["https://a.example"]}}`
	for name, c := range map[string]struct {
		kind       Kind
		spec, want string
	}{
		"Probe": {
			Probe, `{prober: {url: "blackbox:9115"}, module: ok, interval: 1m, params: [{name: module, values: [other]}, {name: x, values: [z]}], ` + site + `}`,
			`http://blackbox:9115/probe?module=ok&target=https%3A%2F%2Fa.example&x=z {instance="https://a.example", job="probe/monitoring/m", namespace="monitoring"} every 1m0s`,
		},
		"labels of a Probe": {
			Probe, `{jobName: sites, prober: {url: b, scheme: https, path: /p, proxyUrl: ""}, targets: {staticConfig: {static: [a], labels: {namespace: shop}, relabelingConfigs: [{sourceLabels: [instance], targetLabel: site}]}}}`,
			`https://b/p?target=a {instance="a", job="sites", namespace="shop", site="a"}`,
		},
		"prober with a scheme":  {Probe, `{prober: {url: "http://b"}, ` + site + `}`, "must be a host and a port"},
		"proxy":                 {Probe, `{prober: {url: b, proxyUrl: "http://p"}, ` + site + `}`, `prober: the field "proxyUrl" is not supported`},
		"Probe without targets": {Probe, `prober: {url: b}`, "neither targets.staticConfig"},
		"ScrapeConfig": {
			ScrapeConfig, `{metricsPath: /m, scheme: HTTPS, scrapeInterval: 5s, enableHTTP2: false, staticConfigs: [{targets: ["db:1"], labels: {env: a}}]}`,
			`https://db:1/m {env="a", instance="db:1", job="scrapeConfig/monitoring/m"} every 5s`,
		},
		"job in the labels":        {ScrapeConfig, `staticConfigs: [{targets: [db], labels: {job: db}}]`, `job="db"`},
		"other discovery":          {ScrapeConfig, `dnsSDConfigs: [{names: [a]}]`, `refused: the discovery "dnsSDConfigs" is not supported`},
		"URL as a target":          {ScrapeConfig, `staticConfigs: [{targets: ["http://db/"]}]`, "is not a host and a port"},
		"loopback":                 {ScrapeConfig, `staticConfigs: [{targets: ["[::1]:80"]}]`, "::1 is a loopback"},
		"relabelled to link-local": {ScrapeConfig, `{staticConfigs: [{targets: [db]}], relabelings: [{targetLabel: __address__, replacement: 169.254.1.1}]}`, "169.254.1.1 is a loopback, link-local"},
	} {
		t.Run(name, func(t *testing.T) {
			m := parse(t, c.kind, "monitoring", c.spec)
			wantPart(t, describeExternals(m, m.Externals("monitoring", nil)), c.want)
			m = parse(t, c.kind, "shop", c.spec)
			wantPart(t, describeExternals(m, m.Externals("shop", nil)), "its namespace must be trusted")
		})
	}
}

func TestProbeOfIngresses(t *testing.T) {
	ingresses := []*Ingress{{Namespace: "shop", Name: "web", Routes: []Route{{"https", "a.example", "/cart"}}}}
	for fields, want := range map[string]string{
		`namespaceSelector: {any: true}`: `http://b/probe?target=https%3A%2F%2Fa.example%2Fcart {ingress="web", instance="https://a.example/cart", job="probe/monitoring/m", namespace="shop"}`,
		`selector: {}`:                   "",
		`namespaceSelector: {any: true}, selector: {matchLabels: {a: b}}`:                                                                 "",
		`namespaceSelector: {any: true}, relabelingConfigs: [{sourceLabels: [__meta_kubernetes_ingress_host], targetLabel: __address__}]`: "cannot give it another prober",
		`namespaceSelector: {any: true}, relabelingConfigs: [{sourceLabels: [ingress], targetLabel: namespace}]`:                          "another namespace",
	} {
		m := parse(t, Probe, "monitoring", `{prober: {url: b}, targets: {ingress: {`+fields+`}}}`)
		wantPart(t, describeExternals(m, m.Externals("shop", ingresses)), want)
	}
}

func TestServiceWithoutASelector(t *testing.T) {
	slice := &Slice{Ports: []ServicePort{{Port: Port{Name: "metrics", Number: 9187}}}, Endpoints: []Endpoint{{Address: "192.0.2.1"}}}
	for name, c := range map[string]struct{ namespace, service, endpoint, want string }{
		"trusted":    {"monitoring", "db", "port: metrics", `http://192.0.2.1:9187/metrics {endpoint="metrics", instance="192.0.2.1:9187", job="db", namespace="monitoring", service="db"}`},
		"untrusted":  {"shop", "db", "port: metrics", "Service shop/db: it has an address without a targetRef"},
		"wrong port": {"monitoring", "db", "port: http", `no port named "http"; they have metrics (9187)`},
		"targetPort": {"monitoring", "db", "targetPort: 9187", "use port"},
		"kubelets":   {"kube-system", "stack-kubelet", "port: metrics", ""},
	} {
		t.Run(name, func(t *testing.T) {
			m := parse(t, ServiceMonitor, "monitoring", `{namespaceSelector: {any: true}, endpoints: [{`+c.endpoint+`}]}`)
			service := (&Service{Namespace: c.namespace, Name: c.service}).WithSlices([]*Slice{slice})
			wantPart(t, describeExternals(m, Binding{m.Pools[0], service}.Externals(nil)), c.want)
		})
	}
}

func TestIgnoredIngressesAreNoted(t *testing.T) {
	for fields, want := range map[string]string{
		`staticConfig: {static: [a]}, ingress: {}`: "targets.ingress is ignored",
		`staticConfig: {static: [a]}`:              "",
		`ingress: {}`:                              "",
	} {
		m := parse(t, Probe, "monitoring", `{prober: {url: b}, targets: {`+fields+`}}`)
		wantPart(t, strings.Join(m.Notes, "; "), want)
	}
}

func TestProbeWithoutIngressesIsExplained(t *testing.T) {
	const remedy = "; for other namespaces, set targets.ingress.namespaceSelector"
	for fields, want := range map[string]string{
		`selector: {}`:                    "there is no Ingress with rules in monitoring" + remedy,
		`selector: {matchLabels: {a: b}}`: `no Ingress with rules in monitoring matches the selector "a=b"` + remedy,
		`namespaceSelector: {any: true}`:  "there is no Ingress with rules in any namespace",
	} {
		m := parse(t, Probe, "monitoring", `{prober: {url: b}, targets: {ingress: {`+fields+`}}}`)
		if got := m.WhyNoPods(nil).Error(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
