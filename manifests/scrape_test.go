package manifests

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// container returns the main container of a DaemonSet or Deployment.
func container(workload map[string]any) map[string]any {
	return field(workload, "spec", "template", "spec", "containers").([]any)[0].(map[string]any)
}

// flagsWith returns the flags of a workload that start with one of the prefixes.
func flagsWith(workload map[string]any, prefixes ...string) string {
	var flags []string
	for _, arg := range container(workload)["args"].([]any) {
		flag := arg.(string)
		if slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(flag, prefix) }) {
			flags = append(flags, flag)
		}
	}
	return strings.Join(flags, " ")
}

func TestScrapeValuesNeedEnabled_Slow(t *testing.T) {
	t.Parallel()
	const values = `
scrape: {interval: 1m, annotations: false, controlPlane: false, maxSeries: 1, maxNamespaceSeries: 1, diskPerDay: 1Gi, shared: ['a{namespace="b"}']}
alerts: {trustedNamespaces: [a]}`
	if !reflect.DeepEqual(rendered(t, values), rendered(t, "")) {
		t.Error("the values change the objects while scraping is off")
	}
}

func TestScrapeFlags_Slow(t *testing.T) {
	t.Parallel()
	const trusted = "--scrape --alert-trusted-namespaces=a,b"
	for _, tt := range []struct{ name, scrape, alerts, agent, aggregator string }{
		{"defaults", "", "", "--scrape", "--scrape"},
		{
			"removed values", "interval: null, annotations: null, controlPlane: null, maxSeries: null, maxNamespaceSeries: null, shared: null", "",
			"--scrape", "--scrape",
		},
		{
			"all values", "interval: 1m, annotations: false, controlPlane: false, maxSeries: 70000, maxNamespaceSeries: 5000", "",
			"--scrape --scrape-max-series=70000 --scrape-max-namespace-series=5000",
			"--scrape --scrape-interval=1m --scrape-annotations=false --scrape-control-plane=false",
		},
		{"the default of an earlier chart", "maxNamespaceSeries: 10000", "", "--scrape --scrape-max-namespace-series=10000", "--scrape"},
		{
			"shares", `shared: ['{namespace="", __name__=~"a|b"}', 'c{job="d",namespace="e"} by team']`, "",
			"--scrape", `--scrape --scrape-share={namespace="", __name__=~"a|b"} --scrape-share=c{job="d",namespace="e"} by team`,
		},
		{"trust without alerts", "", "trustedNamespaces: [a, b]", "--scrape", trusted},
		{"trust with alerts", "", "trustedNamespaces: [a, b], enabled: true", "--scrape", trusted},
		{"trust with PrometheusRules", "", "trustedNamespaces: [a, b], prometheusRules: true", "--scrape", trusted},
	} {
		all := rendered(t, "scrape: {enabled: true, "+tt.scrape+"}\nalerts: {"+tt.alerts+"}")
		if got := flagsWith(all[agents], "--scrape"); got != tt.agent {
			t.Errorf("%s: agents have %s, want %s", tt.name, got, tt.agent)
		}
		if got := flagsWith(all[aggregators], "--scrape", "--alert-trusted"); got != tt.aggregator {
			t.Errorf("%s: aggregators have %s, want %s", tt.name, got, tt.aggregator)
		}
	}
}

func TestInvalidShares_Slow(t *testing.T) {
	t.Parallel()
	for _, selector := range []string{`aws_depth`, `a{exported_namespace="b"}`, `a{namespace=~"b"}`, `a{namespace="b"} by`, `sum(a{namespace="b"})`} {
		_, err := helm(t, "scrape: {enabled: true, shared: ['"+selector+"']}")
		if err == nil || !strings.Contains(err.Error(), "scrape.shared has `"+selector+"`") {
			t.Errorf("%s: got %v, want an error that names the selector", selector, err)
		}
	}
}

func TestScrapeDisk_Slow(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ scrape, others, want string }{
		{"", "", "288Mi 768Mi 30 1312Mi"},
		{"diskPerDay: null", "", "288Mi 768Mi 30 1312Mi"},
		{"diskPerDay: 1Gi", "", "1056Mi 2304Mi 30 3616Mi"},
		{"", "retention: 6h", "6h 288Mi 768Mi 30 1312Mi"},
		{"", "retention: 36h", "36h 608Mi 1536Mi 10m 30 30 612 2400Mi"},
		{"", "retention: 2w", "336h 896Mi 4256Mi 10752Mi 10m 30 30 612 16800Mi"},
		{"", "sources: {maxDisk: 32Mi}", "768Mi 30 1056Mi"},
		{"", "copies: {maxDisk: 1Gi}", "288Mi 1Gi 30 1568Mi"},
		{"", "persistence: {sizeLimit: 1Gi}", "288Mi 768Mi 30 2080Mi"},
	} {
		if got := retentionSettings(t, rendered(t, "scrape: {enabled: true, "+tt.scrape+"}\n"+tt.others)); got != tt.want {
			t.Errorf("%+v: got %s", tt, got)
		}
	}
}

func TestScrapeMemory_Slow(t *testing.T) {
	t.Parallel()
	for resources, want := range map[string]string{
		"{}":                         "64Mi 256Mi",
		"{limits: {memory: 1Gi}}":    "64Mi 1Gi",
		"{limits: {memory: 128Mi}}":  "64Mi 128Mi",
		"{limits: {memory: 48Mi}}":   "32Mi 48Mi",
		"{limits: {memory: 5e+08}}":  "64Mi 5e+08",
		"{limits: {memory: null}}":   "64Mi <nil>",
		"{requests: {memory: 32Mi}}": "32Mi 256Mi",
		"null":                       "<nil> <nil>",
	} {
		agent := container(rendered(t, "scrape: {enabled: true}\nagent: {resources: "+resources+"}")[agents])
		got := fmt.Sprintf("%v %v", field(agent, "resources", "requests", "memory"), field(agent, "resources", "limits", "memory"))
		if got != want {
			t.Errorf("%s: the request and the limit are %s, want %s", resources, got, want)
		}
	}
}

// Targets receive the token of rollcall-scraper, so it must have no right but to metrics. Aggregators
// must gain no right to Secrets, and agents none at all.
func TestScrapeRights_Slow(t *testing.T) {
	t.Parallel()
	want := read(t, `
ServiceAccount rollcall/rollcall-scraper: {automountServiceAccountToken: false}
ClusterRole /rollcall-scraper:
  rules: [{nonResourceURLs: [/metrics, /metrics/slis], verbs: [get]}]
ClusterRoleBinding /rollcall-scraper:
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: rollcall-scraper}
  subjects: [{kind: ServiceAccount, name: rollcall-scraper, namespace: rollcall}]
ClusterRole /rollcall-scrape:
  rules:
  - {apiGroups: [""], resources: [pods, services], verbs: [list, watch]}
  - {apiGroups: [monitoring.coreos.com], resources: [podmonitors, probes, scrapeconfigs, servicemonitors], verbs: [list, watch]}
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
  - {apiGroups: [networking.k8s.io], resources: [ingresses], verbs: [list, watch]}
  - {apiGroups: [gateway.networking.k8s.io], resources: [httproutes], verbs: [list, watch]}
  - {apiGroups: [traefik.io, traefik.containo.us], resources: [ingressroutes, traefikservices], verbs: [list, watch]}
ClusterRoleBinding /rollcall-scrape:
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: rollcall-scrape}
  subjects: [{kind: ServiceAccount, name: rollcall-aggregator, namespace: rollcall}]
Role rollcall/rollcall-scrape:
  rules: [{apiGroups: [""], resources: [serviceaccounts/token], resourceNames: [rollcall-scraper], verbs: [create]}]
RoleBinding rollcall/rollcall-scrape:
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: rollcall-scrape}
  subjects: [{kind: ServiceAccount, name: rollcall-aggregator, namespace: rollcall}]
`)
	off := rendered(t, "")
	got := map[string]any{}
	for key, o := range rendered(t, switches["scrape"]) {
		if key == agents || key == aggregators || reflect.DeepEqual(o, off[key]) {
			continue
		}
		maps.DeleteFunc(o, func(name string, _ any) bool { return name == "apiVersion" || name == "kind" || name == "metadata" })
		got[key] = o
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("scraping adds or changes\n%s\nwant\n%s", text(t, got), text(t, want))
	}
}

// Both components give the chart's pods in either order with each other component that changes pods.
func TestScrapeWithOtherComponents_Slow(t *testing.T) {
	t.Parallel()
	others := []string{
		"persistent", "hand-over", "host-network", "no-states", "kubelet-metrics", "node-host", "no-node-proc", "openshift",
		"remote-write", "agentless", "metrics-api", "alerts-prometheus-rules",
	}
	for _, scrape := range []string{"scrape", "scrape-two-weeks"} {
		for _, other := range others {
			want := rendered(t, switches[scrape]+"\n"+switches[other])
			for _, components := range []string{scrape + " " + other, other + " " + scrape} {
				got := parse(t, kustomize(t, components))
				for _, key := range []string{agents, aggregators} {
					if got, want := normalized(t, got[key]), normalized(t, want[key]); got != want {
						t.Errorf("%s: %s is\n%s\nand in the chart\n%s", components, key, got, want)
					}
				}
			}
		}
	}
}

// normalized sorts the flags of a workload, removes the size of the volume no-token, which stays
// empty, and returns the workload as text.
func normalized(t *testing.T, workload map[string]any) string {
	t.Helper()
	slices.SortFunc(container(workload)["args"].([]any), func(a, b any) int { return strings.Compare(a.(string), b.(string)) })
	volumes, _ := field(workload, "spec", "template", "spec", "volumes").([]any)
	for _, volume := range volumes {
		if field(volume, "name") == "no-token" {
			delete(field(volume, "emptyDir").(map[string]any), "sizeLimit")
		}
	}
	return text(t, workload)
}

func TestScrapeWithoutStates_Slow(t *testing.T) {
	t.Parallel()
	all := rendered(t, switches["scrape"]+"\n"+switches["no-states"])
	const want = "--record-states=false --watch-pods"
	if got := flagsWith(all[aggregators], "--watch-pods", "--record-states"); got != want {
		t.Errorf("aggregators have %s, want %s", got, want)
	}
}

// The later component's budgets would silently replace those of the earlier one.
func TestScrapeRefusesTwoWeeks_Slow(t *testing.T) {
	t.Parallel()
	for _, components := range []string{"scrape two-weeks", "two-weeks scrape", "scrape-two-weeks two-weeks", "two-weeks scrape-two-weeks"} {
		_, err := tool(t, nil, "kustomize", "build", overlay(t, components))
		if err == nil || !strings.Contains(err.Error(), "with scrape-two-weeks") {
			t.Errorf("%s: got %v, want an error that names the remedy", components, err)
		}
	}
}

// A target may be on another node or outside the cluster, and may have the name of a Service.
func TestAgentsCanReachAnyTarget_Slow(t *testing.T) {
	t.Parallel()
	for _, values := range []string{everything, switches["scrape"] + "\n" + switches["host-network"]} {
		all := rendered(t, values)
		for key, o := range all {
			if o["kind"] == "NetworkPolicy" && strings.Contains(strings.ToLower(text(t, o)), "egress") {
				t.Errorf("%s restricts egress", key)
			}
		}
		for _, name := range []string{"hostNetwork", "dnsPolicy"} {
			if value := field(all[agents], "spec", "template", "spec", name); value != nil {
				t.Errorf("agents have %s: %v, and may not use the cluster's DNS", name, value)
			}
		}
	}
}
