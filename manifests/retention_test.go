package manifests

import (
	"regexp"
	"strings"
	"testing"
)

// retentionSettings returns the values in the DaemonSet that depend on the retention, in their order there.
func retentionSettings(t *testing.T, all objects) string {
	t.Helper()
	setting := regexp.MustCompile(`--(?:metric-duration|max-\S*disk|stop-timeout)=(\S+)|GracePeriodSeconds: (\S+)|(?:sizeLimit|type): (\S+)\s+name: data\n`)
	var values []string
	for _, match := range setting.FindAllStringSubmatch(text(t, all[agents]), -1) {
		values = append(values, strings.Join(match[1:], ""))
	}
	return strings.Join(values, " ")
}

func TestRetention_Slow(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"retention: 1d":      "30 544Mi",
		"retention: null":    "30 544Mi",
		"copies: {count: 5}": "30 544Mi",
		"retention: 6h":      "6h 30 544Mi",
		"retention: 36h":     "36h 96Mi 512Mi 10m 30 30 612 864Mi",
		"retention: 14d":     "336h 896Mi 672Mi 3584Mi 10m 30 30 612 6048Mi",

		"{retention: 2w, copies: {count: 3}}":                   "336h 896Mi 672Mi 4480Mi 10m 30 30 612 6944Mi",
		"{retention: 2w, copies: {maxDisk: 256Mi}}":             "336h 896Mi 672Mi 10m 30 30 612 2720Mi",
		"{retention: 2w, sources: {maxDisk: 1Gi}}":              "336h 896Mi 1Gi 3584Mi 10m 30 30 612 6400Mi",
		"{retention: 2w, persistence: {sizeLimit: 4Gi}}":        "336h 896Mi 672Mi 3584Mi 10m 30 30 612 8352Mi",
		"{retention: 2w, persistence: {sizeLimit: null}}":       "336h 896Mi 672Mi 3584Mi 10m 30 30 612 null",
		"{retention: 2w, agent: {extraArgs: [--max-disk=1Gi]}}": "336h 896Mi 672Mi 3584Mi 10m 1Gi 30 30 612 6048Mi",
	} {
		if got := retentionSettings(t, rendered(t, values)); got != want {
			t.Errorf("%s: got %s, want %s", values, got, want)
		}
	}
}

func TestInvalidRetention_Slow(t *testing.T) {
	t.Parallel()
	for want, values := range map[string][]string{
		"such as 36h, 14d or 2w": {"14", "0", "0d", "-1d", "1.5d", "014d", "1m", "2 weeks", "14D", "false", "[14d]", "99999999999999999999d"},
		"longer than 366d":       {"367d", "53w"},
	} {
		for _, value := range values {
			if _, err := helm(t, "retention: "+value); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %q", value, err, want)
			}
		}
	}
}

func TestTwoWeeksWithOtherComponents_Slow(t *testing.T) {
	t.Parallel()
	for _, other := range []string{"persistent", "hand-over", "kubelet-metrics", "node-host", "no-node-proc", "openshift", "remote-write"} {
		want := retentionSettings(t, rendered(t, "retention: 2w\n"+switches[other]))
		for _, components := range []string{"two-weeks " + other, other + " two-weeks"} {
			if got := retentionSettings(t, parse(t, kustomize(t, components))); got != want {
				t.Errorf("%s: got %s, want %s", components, got, want)
			}
		}
	}
}
