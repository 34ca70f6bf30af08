package manifests

import (
	"regexp"
	"strings"
	"testing"
)

// The notes warn of reboots if the history is in an emptyDir, and name a remedy that the chart accepts.
func TestNotesOnReboots_Slow(t *testing.T) {
	t.Parallel()
	for values, remedy := range map[string]string{
		"":                                      "set persistence.type=hostPath",
		"copies: {count: 0}":                    "set persistence.type=hostPath",
		"openShift: true":                       "history, reboot one node at a time",
		"{openShift: true, copies: {count: 0}}": "set copies.count=2 and reboot one node at a time",
		"persistence: {type: hostPath}":         "",
	} {
		notes := notesFor(t, values)
		warns := strings.Contains(notes, "graceful node shutdown")
		if warns != (remedy != "") || !strings.Contains(notes, remedy) {
			t.Errorf("%s: want the remedy %q in\n%s", values, remedy, notes)
		}
	}
}

func TestNotesOnRetention_Slow(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		values, want string
		recommends   bool
	}{
		{"", "1d of history, and use up to 0.5 GiB", false},
		{"retention: 14d", "14d of history, and use up to 5.5 GiB", true},
		{"{retention: 14d, persistence: {type: hostPath}}", "5.5 GiB", false},
		{"{retention: 14d, openShift: true}", "Each update moves", false},
		{"{retention: 14d, copies: {count: 0}}", "has one minute to take it over", true},
		{"{retention: 14d, persistence: {type: hostPath}}", "may wait up to 10 minutes", false},
		{"retention: 14d", "DiskPressure", true},
		{"retention: 30d", "longest tested retention is 14d", true},
		{"scrape: {enabled: true}", "1d of history, and use up to 1.2 GiB", false},
		{"{scrape: {enabled: true}, retention: 14d}", "14d of history, and use up to 16.0 GiB", true},
		{"agent: {extraArgs: [--max-disk=1Gi]}", "does not account for --max-disk=1Gi", false},
	} {
		notes := notesFor(t, tt.values)
		if !strings.Contains(notes, tt.want) || strings.Contains(notes, "persistent storage is recommended") != tt.recommends {
			t.Errorf("want %+v, got\n%s", tt, notes)
		}
	}
}

func TestNotesOnSmallVolume_Slow(t *testing.T) {
	t.Parallel()
	for persistence, want := range map[string]bool{
		"{}":                                 false,
		"{sizeLimit: 512Mi}":                 true,
		"{sizeLimit: null}":                  false,
		"{sizeLimit: 512Mi, type: hostPath}": false,
	} {
		notes := notesFor(t, "retention: 14d\npersistence: "+persistence)
		if strings.Contains(notes, "Raise persistence.sizeLimit to 1792Mi") != want {
			t.Errorf("%s: want a warning: %t, got\n%s", persistence, want, notes)
		}
	}
}

func TestNotesOnScraping_Slow(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]bool{"": false, switches["scrape"]: true} {
		if notes := notesFor(t, values); strings.Contains(notes, "kubectl rollcall targets") != want {
			t.Errorf("%q: want the command: %t, got\n%s", values, want, notes)
		}
	}
}

func TestNotesOnCRDs_Slow(t *testing.T) {
	t.Parallel()
	const both = "{scrape: {enabled: true}, alerts: {prometheusRules: true}}"
	type kinds = map[string][]string
	v1 := []string{"ServiceMonitor", "PodMonitor", "Probe", "PrometheusRule"}
	for _, tt := range []struct {
		name, values string
		installed    kinds
		want         string
	}{
		{"none is needed", "", nil, ""},
		{"none exists", both, nil, "ServiceMonitor, PodMonitor, Probe, ScrapeConfig, PrometheusRule"},
		{"only rules are needed", "alerts: {prometheusRules: true}", nil, "PrometheusRule"},
		{"an old operator", both, kinds{"v1": v1}, "ScrapeConfig"},
		{"all exist", both, kinds{"v1": v1, "v1alpha1": {"ScrapeConfig"}}, ""},
	} {
		notes := notesFor(t, tt.values, "--kubeconfig", apiServer(t, nil, empty(1), discoveryWithCRDs(t, tt.installed)))
		_, rest, _ := strings.Cut(notes, "no CRD for: ")
		if got, _, _ := strings.Cut(rest, "."); got != tt.want {
			t.Errorf("%s: the notes list %q, want %q", tt.name, got, tt.want)
		}
	}
}

// discoveryWithCRDs is like [discovery], and adds kinds of the Prometheus operator.
func discoveryWithCRDs(t *testing.T, kindsByVersion map[string][]string) map[string]any {
	const group = "monitoring.coreos.com"
	responses := discovery(t)
	var versions []any
	for version, kinds := range kindsByVersion {
		var resources []any
		for _, kind := range kinds {
			resources = append(resources, map[string]any{"name": strings.ToLower(kind) + "s", "kind": kind})
		}
		groupVersion := group + "/" + version
		versions = append(versions, map[string]any{"groupVersion": groupVersion, "version": version})
		responses["/apis/"+groupVersion] = map[string]any{"kind": "APIResourceList", "groupVersion": groupVersion, "resources": resources}
	}
	list := responses["/apis"].(map[string]any)
	list["groups"] = append(list["groups"].([]any), map[string]any{"name": group, "versions": versions})
	return responses
}

// offered matches the feature and the values in a line of the list of features that are off.
var offered = regexp.MustCompile(`(?m)^   (\S.*\S)  +([\w.]+=\w+(?:,[\w.]+=\w+)*)`)

// The values that the notes offer are accepted, and each removes its feature from the list.
func TestNotesOnFeaturesThatAreOff_Slow(t *testing.T) {
	t.Parallel()
	const withoutDefaults = "{states: {enabled: false}, sources: {proc: false}}"
	lines := offered.FindAllStringSubmatch(notesFor(t, withoutDefaults), -1)
	if len(lines) < 10 {
		t.Fatalf("the notes list only %q", lines)
	}
	for _, line := range lines {
		values := strings.NewReplacer("NAME", "receivers", "HOST", "example.com").Replace(line[2])
		if notes := notesFor(t, withoutDefaults, "--set", values); strings.Contains(notes, "   "+line[1]+"  ") {
			t.Errorf("with %s, the notes still list %q", values, line[1])
		}
	}
}

func TestNotesOnAccess_Slow(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"alerts: {secret: receivers}": "create secret generic receivers",
		"{metricsApi: {enabled: true}, ingress: {enabled: true, host: example.com}}":                    "The page is at https://example.com",
		"ingress: {enabled: true, host: example.com, unauthenticated: true}":                            "WARNING: https://example.com serves all data",
		"httpRoute: {enabled: true, host: example.com, parentRefs: [{name: a}], unauthenticated: true}": "WARNING: https://example.com serves all data",
	} {
		if notes := notesFor(t, values); !strings.Contains(notes, want) {
			t.Errorf("%s: want %q in\n%s", values, want, notes)
		}
	}
}

// notesFor returns the notes of an installation on one node.
func notesFor(t *testing.T, values string, flags ...string) string {
	t.Helper()
	args := append([]string{"install", "rollcall", "chart", "--namespace", "rollcall", "--values", "-"}, connected(t, nil, empty(1))...)
	out, err := tool(t, []byte(values), "helm", append(args, flags...)...)
	if err != nil {
		t.Fatal(err)
	}
	_, notes, _ := strings.Cut(out, "\nNOTES:\n")
	return notes
}
