package monitor

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"text/template"

	"github.com/rollcall-metrics/rollcall/pkg/testing/golden"
)

// fieldSupport describes each field that [decode] accepts. The names of a row are separated by spaces.
var fieldSupport = []struct{ names, support string }{
	{"selector endpoints podMetricsEndpoints jobLabel targetLabels podTargetLabels serviceDiscoveryRole " +
		"port portNumber targetPort path scheme params honorTimestamps trackTimestampsStaleness " +
		"serverName insecureSkipVerify minVersion maxVersion jobName prober module " +
		"metricsPath enableCompression", "Supported."},
	{"sampleLimit labelLimit labelNameLengthLimit labelValueLengthLimit bodySizeLimit", "Supported, within [Rollcall's limits](limits.md#scraping)."},
	{"targetLimit", "Supported. Beyond it, the endpoint has no targets, and so no `up`."},
	{"namespaceSelector", "Supported in a trusted namespace. Any other monitor selects only in its own namespace."},
	{"relabelings metricRelabelings honorLabels", "Supported, but a confined target keeps the IP and the label `namespace` of its pod."},
	{"interval scrapeInterval", "Raised to the [limit](limits.md#scraping) if necessary, with a note. The default is the [Helm value](chart.md) `scrape.interval`."},
	{"scrapeTimeout", fmt.Sprintf("Lowered to the [limit](limits.md#scraping) if necessary, with a note. The default is %v s.", defaultTimeout.Seconds())},
	{"authorization basicAuth bearerTokenSecret", "Supported if the namespace grants aggregators the right to read the Secret."},
	{"ca cert keySecret", "Supported if the namespace grants aggregators the right to read the Secret or ConfigMap."},
	{"tlsConfig", "See [its fields](#tlsconfig)."},
	{"bearerTokenFile", "Refused unless it is `" + tokenFile + "` and the monitor is trusted. The token is sent only over HTTPS, and not to confined targets."},
	{"caFile", "Refused unless it is `" + caFile + "`."},
	{"followRedirects", "Supported only within the target's own address."},
	{"scrapeProtocols", "The text formats are supported. `" + protobuf + "` is ignored, with a note if it is the only one."},
	{"fallbackScrapeProtocol", "The text formats are supported. With `" + protobuf + "`, the response is read as text, with a note."},
	{"targets", "`staticConfig` and `ingress` are supported. If both are set, `ingress` is ignored, with a note."},
	{"url", "Supported. It must be a host and a port."},
	{"staticConfigs", "Supported. All other kinds of discovery are refused."},
	{"nameValidationScheme nameEscapingScheme", "They select the escaping that agents request from the target."},
	{"enableHttp2 keepDroppedTargets scrapeClassicHistograms nativeHistogramBucketLimit nativeHistogramMinBucketFactor selectorMechanism", "Ignored."},
	{"filterRunning", "Refused if `false`."},
	{"scrapeNativeHistograms convertClassicHistogramsToNHCB", "Ignored, with a note. Histograms keep their classic series."},
	{"proxyFromEnvironment", "Refused if `true`."},
	{"attachMetadata", "Refused if `node` is `true`."},
}

func TestReferenceMonitors(t *testing.T) {
	parsed, err := template.ParseFiles("testdata/monitors.md.tmpl")
	if err != nil {
		t.Fatal(err)
	}
	var page strings.Builder
	err = parsed.Option("missingkey=error").Execute(&page, map[string]any{
		"common":       fieldTable(t, commonSpec{}),
		"monitor":      fieldTable(t, selectionSpec{}, spec{}),
		"endpoint":     fieldTable(t, endpointSpec{}),
		"tls":          fieldTable(t, tlsSpec{}),
		"probe":        fieldTable(t, probeSpec{}),
		"prober":       fieldTable(t, proberSpec{}),
		"scrapeConfig": fieldTable(t, scrapeConfigSpec{}),
		"refused": golden.Header("field", "message") +
			refusedRow[spec](t, "scrapeClass") +
			refusedRow[endpointSpec](t, "oauth2") +
			refusedRow[endpointSpec](t, "proxyUrl") +
			refusedRow[tlsSpec](t, "certFile") +
			refusedRow[scrapeConfigSpec](t, "kubernetesSDConfigs"),
		"scrapeAnnotation": scrapeAnnotation,
		"portAnnotation":   portAnnotation,
		"slowSuffix":       slowSuffix,
		"slowInterval":     slowInterval,
		"slowTimeout":      slowTimeout,
	})
	if err != nil {
		t.Fatal(err)
	}
	golden.Reference(t, "monitors.md", page.String())
}

// fieldTable returns a table of the JSON fields of some structs, without those of embedded structs.
func fieldTable(t *testing.T, specs ...any) string {
	t.Helper()
	remaining := map[string]bool{}
	for _, s := range specs {
		for field := range reflect.TypeOf(s).Fields() {
			if name := field.Tag.Get("json"); name != "" {
				remaining[name] = true
			}
		}
	}
	table := golden.Header("fields", "support")
	for _, row := range fieldSupport {
		names := slices.DeleteFunc(strings.Fields(row.names), func(name string) bool { return !remaining[name] })
		if len(names) > 0 {
			table += golden.Row(golden.Code(names...), row.support)
		}
		for _, name := range names {
			delete(remaining, name)
		}
	}
	for name := range remaining {
		t.Errorf("fieldSupport lacks the field %s", name)
	}
	return table
}

// refusedRow returns a row with the error for a field that T lacks.
func refusedRow[T spec | endpointSpec | tlsSpec | scrapeConfigSpec](t *testing.T, name string) string {
	t.Helper()
	_, err := decode[T](fmt.Appendf(nil, `{%q: "value"}`, name))
	if err == nil {
		t.Fatalf("the field %s is accepted", name)
	}
	return golden.Row(golden.Code(name), err.Error())
}
