package manifests

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

// objects are Kubernetes objects by kind, namespace and name.
type objects map[string]map[string]any

// parse splits YAML into objects.
func parse(t *testing.T, text string) objects {
	t.Helper()
	all := objects{}
	for document := range strings.SplitSeq("\n"+text, "\n---") {
		var o map[string]any
		// The split took the last newline, which is part of a block scalar that ends the document.
		if err := yaml.Unmarshal([]byte(document+"\n"), &o); err != nil {
			t.Fatalf("%v:\n%s", err, document)
		}
		if len(o) == 0 {
			continue
		}
		metadata := o["metadata"].(map[string]any)
		namespace, _ := metadata["namespace"].(string)
		key := o["kind"].(string) + " " + namespace + "/" + metadata["name"].(string)
		if all[key] != nil {
			t.Errorf("%s is there twice", key)
		}
		all[key] = o
	}
	return all
}

// helm renders the chart with values in YAML, as without a cluster.
func helm(t *testing.T, values string, args ...string) (string, error) {
	t.Helper()
	return tool(t, []byte(values), "helm", append([]string{"template", "rollcall", "chart", "--namespace", "rollcall", "--values", "-"}, args...)...)
}

// rendered returns the objects of the chart.
func rendered(t *testing.T, values string) objects {
	t.Helper()
	text, err := helm(t, values)
	if err != nil {
		t.Fatal(err)
	}
	return parse(t, text)
}

// kustomize renders manifests/base with components, separated by spaces, and more lines for
// the kustomization.
func kustomize(t *testing.T, components string, lines ...string) string {
	t.Helper()
	out, err := tool(t, nil, "kustomize", "build", overlay(t, components, lines...))
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// overlay returns a directory with the kustomization that [kustomize] renders.
func overlay(t *testing.T, components string, lines ...string) string {
	t.Helper()
	dir := t.TempDir()
	here, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	up, err := filepath.Rel(dir, here) // kustomize takes no absolute path
	if err != nil {
		t.Fatal(err)
	}
	text := "resources: [" + up + "/base]\n" + strings.Join(lines, "\n") + "\ncomponents:\n"
	for component := range strings.FieldsSeq(components) {
		text += "- " + up + "/components/" + component + "\n"
	}
	if err := os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

const longHistory = "remoteWrite: {secret: rollcall-remote-write, allSources: true, kubePrometheusLabels: true, export: {enabled: true}}"

// switches are the values that do what a component does, by its name; "" is manifests/base.
var switches = map[string]string{
	"":                     "",
	"persistent":           "persistence: {type: hostPath}",
	"two-weeks":            "retention: 2w",
	"hand-over":            "agent: {updateStrategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 10%, maxUnavailable: 0}}}",
	"kubelet-insecure-tls": "kubelet: {insecureTLS: true}",
	"monitoring":           "prometheus: {enabled: true, podMonitor: {enabled: true}}",
	"metrics-api-standby":  "metricsApi: {enabled: true, apiService: {create: false}}",
	"metrics-api":          "metricsApi: {enabled: true, apiService: {takeOver: true}}",
	"metrics-api-v1":       "metricsApi: {enabled: true, apiService: {takeOver: true, v1: true}}",
	"host-network":         "aggregator: {hostNetwork: true}",
	"openshift":            "openShift: true",
	"dashboard":            "dashboard: {enabled: true}",
	"sql":                  "database: {secret: rollcall-database}",
	"sql-dashboard":        "database: {dashboard: true}",
	"grafana":              "grafana: {enabled: true}",
	"discovery":            "discovery: true",
	"remote-write":         "remoteWrite: {secret: rollcall-remote-write}",
	"long-history":         longHistory,
	"long-history-sql":     longHistory + "\ndatabase: {secret: rollcall-database}",
	"no-states":            "states: {enabled: false}",
	"agentless":            "agentless: {enabled: true}",
	"scrape":               "scrape: {enabled: true}",
	"scrape-two-weeks":     "scrape: {enabled: true}\nretention: 2w",
	"no-node-proc":         "sources: {proc: false}",
	"node-host":            "sources: {host: true}",
	"kubelet-metrics":      "sources: {kubeletMetrics: true}",
	"check-host":           "aggregator: {checkHost: true}",
	"loopback":             "aggregator: {loopback: true}",
	"alerts":               "alerts: {secret: rollcall-notify, rulesConfigMap: rollcall-rules}",

	"alerts-prometheus-rules": "alerts: {secret: rollcall-notify, rulesConfigMap: rollcall-rules, prometheusRules: true}",
	"custom-metrics":          "customMetrics: {enabled: true, apiService: {takeOver: true}}",
	"external-metrics":        "externalMetrics: {enabled: true, apiService: {takeOver: true}}",
	"own-certificate":         "metricsApi: {enabled: true, apiService: {create: false}, tlsSecret: rollcall-serving-certificate}",
}

// withPrerequisites returns a component, after those that must be listed before it.
func withPrerequisites(component string) string {
	switch component {
	case "custom-metrics", "external-metrics":
		return "metrics-api-standby scrape " + component
	case "own-certificate":
		return "metrics-api-standby " + component
	}
	return component
}

// TestChartIsBase_Slow holds the two ways to install together: whoever changes one of them has
// to change the other.
func TestChartIsBase_Slow(t *testing.T) {
	t.Parallel()
	components, err := filepath.Glob("components/*")
	if err != nil || len(components) == 0 {
		t.Fatal(components, err)
	}
	for _, c := range components {
		if _, ok := switches[filepath.Base(c)]; !ok {
			t.Errorf("there are no values for %s", c)
		}
	}
	for component, values := range switches {
		t.Run(cmp.Or(component, "base"), func(t *testing.T) {
			want := parse(t, kustomize(t, withPrerequisites(component)))
			// helm install --create-namespace makes the namespace, not the chart.
			got := rendered(t, "createNamespace: true\n"+values)
			for _, key := range slices.Sorted(maps.Keys(want)) {
				if !reflect.DeepEqual(got[key], want[key]) {
					t.Errorf("%s is in the chart\n%s\nand with kustomize\n%s", key, text(t, got[key]), text(t, want[key]))
				}
			}
			for key := range got {
				if want[key] == nil {
					t.Errorf("%s is in the chart only", key)
				}
			}
		})
	}
}

func text(t *testing.T, object map[string]any) string {
	t.Helper()
	text, err := yaml.Marshal(object)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// everything sets all values that are for users to set.
const everything = `
createNamespace: true
retention: 3d
image: {registry: registry.example.com/rollcall, pullPolicy: Always}
imagePullSecrets: [{name: password}]
commonLabels: {team: observing}
agent:
  image: {repository: agent, tag: v9.9.8}
  resources: {requests: {cpu: 20m}, limits: {memory: 1Gi}}
  priorityClassName: ""
  nodeSelector: {disk: ssd}
  tolerations: []
  affinity: {podAffinity: {}}
  podSecurityContext: {runAsUser: 1}
  securityContext: {privileged: false}
  updateStrategy: {type: OnDelete}
  extraArgs: [--metric-resolution=30s]
  extraEnv: [{name: GOGC, value: "50"}]
  extraVolumes: [{name: more, emptyDir: {}}]
  extraVolumeMounts: [{name: more, mountPath: /more}]
  annotations: {a: b}
  podAnnotations: {c: d}
  podLabels: {e: f}
  serviceAccount: {annotations: {g: h}}
persistence: {type: hostPath, hostPath: /data/rollcall}
copies: {count: 3, holders: "pool in (system, infra),!spot", maxDisk: 1Gi}
sources: {proc: false, host: true, kubeletMetrics: true, maxDisk: 64Mi}
scrape: {interval: 1m, annotations: false, controlPlane: false, maxSeries: 70000, maxNamespaceSeries: 5000, shared: ['a{namespace="b"}']}
agentless: {enabled: true}
kubelet: {caConfigMap: kubelet-ca}
aggregator:
  replicas: 3
  checkHost: true
  image: {repository: aggregator, digest: "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"}
  resources: {requests: {cpu: 200m}, limits: {memory: 2Gi}}
  priorityClassName: important
  nodeSelector: {disk: ssd}
  podSecurityContext: {runAsUser: 1}
  securityContext: {privileged: false}
  extraArgs: [--log-level=debug]
  extraEnv: [{name: GOGC, value: "50"}]
  extraVolumes: [{name: more, emptyDir: {}}]
  extraVolumeMounts: [{name: more, mountPath: /more}]
  tolerations: [{operator: Exists}]
  affinity: {nodeAffinity: {}}
  topologySpreadConstraints: [{topologyKey: zone, maxSkew: 1, whenUnsatisfiable: ScheduleAnyway}]
  annotations: {a: b}
  podAnnotations: {c: d}
  podLabels: {e: f}
  serviceAccount: {annotations: {g: h}}
  service: {annotations: {i: j}}
metricsApi: {enabled: true, port: 10443, tlsSecret: my-serving-certificate, warnOnRemoval: false, service: {annotations: {m: o}}, apiService: {v1: true, annotations: {k: l}, takeOver: true}}
customMetrics: {enabled: true, listNames: false, window: 5m, apiService: {annotations: {t: u}, takeOver: true}}
externalMetrics: {enabled: true, apiService: {annotations: {v: w}, takeOver: true}}
ingress: {enabled: true, host: a.example.com, className: traefik, tlsSecret: my-certificate, annotations: {p: q}, unauthenticated: true}
httpRoute: {enabled: true, host: b.example.com, parentRefs: [{name: public}], timeouts: {request: 150s}, annotations: {r: s}, unauthenticated: true}
dashboard: {enabled: true, replicas: 1, namespace: board, services: [scraper], serviceAccounts: [api], allowedCIDRs: [10.0.0.0/28]}
prometheus: {enabled: true, podMonitor: {enabled: true, interval: 1m, sources: [cadvisor], additionalLabels: {release: prometheus}}}
alerts:
  secret: my-receivers
  alertmanagers: ["http://alertmanager:9093"]
  alertmanagerHeadersSecret: my-headers
  alertmanagerSilences: true
  builtin: false
  disabled: [Watchdog]
  twins: builtin
  rules: [{name: mine, rules: [{alert: Down, expr: up == 0}]}]
  rulesConfigMap: my-rules
  prometheusRules: true
  ruleSelector: {matchLabels: {release: stack}}
  trustedNamespaces: [monitoring]
  labels: {cluster: prod}
  externalURL: https://rollcall.example.com
database: {secret: my-database, dashboard: true}
remoteWrite: {secret: my-store, allSources: true, kubePrometheusLabels: true, drop: [up], export: {enabled: true, rules: all, teamRules: true}}
grafana: {enabled: true, namespace: graphs}
discovery: true
`

// alone are values that have no effect with everything, or cannot be together with it.
var alone = map[string]string{
	"image.tag":                 "image: {tag: v2}",
	"agent.image.digest":        "agent: {image: {digest: 'sha256:" + strings.Repeat("0", 64) + "'}}",
	"aggregator.image.tag":      "aggregator: {image: {tag: v2}}",
	"aggregator.loopback":       "aggregator: {loopback: true}",
	"persistence.sizeLimit":     "persistence: {sizeLimit: 1Gi}",
	"kubelet.insecureTLS":       "kubelet: {insecureTLS: true}",
	"networkPolicy.enabled":     "networkPolicy: {enabled: false}",
	"aggregator.hostNetwork":    "aggregator: {hostNetwork: true}",
	"openShift":                 "openShift: true",
	"alerts.enabled":            "alerts: {enabled: true}",
	"scrape.enabled":            "scrape: {enabled: true}",
	"states.enabled":            "states: {enabled: false}",
	"aggregator.requestTimeout": "aggregator: {requestTimeout: 55s}",
	"aggregator.gcPercent":      "aggregator: {gcPercent: 100}",
	// TestPodMonitorOfUsage_Slow has its effect.
	"prometheus.podMonitor.usage": "",
	// TestScrapeDisk_Slow has its effect.
	"scrape.diskPerDay": "",
	// TestTakeOver_Slow has its effect.
	"metricsApi.apiService.create": "",
	// TestCustomMetricsTakeOver_Slow has its effect.
	"customMetrics.apiService.create": "",
	// TestExternalMetricsTakeOver_Slow has its effect.
	"externalMetrics.apiService.create": "",
}

// required are the values without which the chart rejects everything.
var required = []string{"metricsApi.apiService.takeOver", "ingress.host", "httpRoute.host", "httpRoute.parentRefs"}

// TestValues_Slow checks that every value has an effect.
func TestValues_Slow(t *testing.T) {
	t.Parallel()
	paths := map[string]bool{}
	nothing := rendered(t, "")
	for path, values := range alone {
		paths[path] = true
		if values != "" && reflect.DeepEqual(rendered(t, values), nothing) {
			t.Errorf("%s has no effect", values)
		}
	}
	changed := read(t, everything)
	all := rendered(t, everything)
	visit("", changed, func(path string, in map[string]any, key string) {
		paths[path] = true
		value := in[key]
		delete(in, key)
		if slices.Contains(required, path) {
			if _, err := helm(t, text(t, changed)); err == nil {
				t.Errorf("the values are accepted without %s", path)
			}
		} else if reflect.DeepEqual(rendered(t, text(t, changed)), all) {
			t.Errorf("%s has no effect", path)
		}
		in[key] = value
	})
	visit("", defaultValues(t), func(path string, _ map[string]any, _ string) {
		if !paths[path] {
			t.Errorf("%s is not tried", path)
		}
	})
}

func TestPodMonitorOfUsage_Slow(t *testing.T) {
	t.Parallel()
	with := rendered(t, "prometheus: {enabled: true, podMonitor: {enabled: true, usage: null}}") // as after --reuse-values
	without := rendered(t, "prometheus: {enabled: true, podMonitor: {enabled: true, usage: false}}")
	if len(without) != len(with)-1 || strings.Contains(fmt.Sprint(without), "rollcall-resource") {
		t.Errorf("%d of %d objects remain, want all but the PodMonitor rollcall-resource", len(without), len(with))
	}
}

func read(t *testing.T, text string) (values map[string]any) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(text), &values); err != nil {
		t.Fatal(err)
	}
	return values
}

// whole are values that the API server knows, and of which the chart looks at no part.
var whole = []string{
	"ruleSelector", "additionalLabels", "affinity", "annotations", "commonLabels", "labels", "limits", "nodeSelector", "podAnnotations", "podLabels",
	"podSecurityContext", "requests", "securityContext", "timeouts", "updateStrategy",
}

// visit calls f for each value at or below a path, with the map that it is in.
func visit(path string, in map[string]any, f func(path string, in map[string]any, key string)) {
	for _, key := range slices.Sorted(maps.Keys(in)) {
		path := strings.TrimPrefix(path+"."+key, ".")
		if below, ok := in[key].(map[string]any); ok && len(below) > 0 && !slices.Contains(whole, key) {
			visit(path, below, f)
		} else {
			f(path, in, key)
		}
	}
}

// TestSchema_Slow checks that mistakes are found before anything is installed.
func TestSchema_Slow(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"agent: {resource: {}}":                                         "additional properties 'resource' not allowed",
		"persistence: {type: pvc}":                                      "value must be one of 'emptyDir', 'hostPath'",
		"alerts: {twins: mine}":                                         "at '/alerts/twins'",
		"copies: {count: 6}":                                            "at '/copies/count'",
		"copies: {maxDisk: 1GB}":                                        "does not match pattern",
		"scrape: {interval: 30}":                                        "at '/scrape/interval'",
		"scrape: {interval: 14s}":                                       "at '/scrape/interval'",
		"scrape: {maxSeries: 70001}":                                    "at '/scrape/maxSeries'",
		"scrape: {maxSeries: 0}":                                        "at '/scrape/maxSeries'",
		"scrape: {diskPerDay: 1GB}":                                     "does not match pattern",
		"image: {tag: 1.10}":                                            "at '/image/tag': got number, want string",
		"agent: {extraArgs: --log-level=debug}":                         "got string, want array",
		"kubelet: {insecureTLS: true, caConfigMap: ca}":                 "at '/kubelet': 'not' failed",
		"agent: {image: {digest: 0a23}}":                                "does not match pattern",
		"image: {registry: registry.example.com/agent:v0.1}":            "does not match pattern",
		"{aggregator: {loopback: true}, dashboard: {enabled: true}}":    "exclude each other",
		"{aggregator: {hostNetwork: true}, dashboard: {enabled: true}}": "exclude each other",
		"{openShift: true, persistence: {type: hostPath}}":              "exclude each other",
	} {
		if _, err := helm(t, values); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", values, err, want)
		}
	}
}

func TestLint_Slow(t *testing.T) {
	t.Parallel()
	if out, err := tool(t, nil, "helm", "lint", "--strict", "chart"); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
