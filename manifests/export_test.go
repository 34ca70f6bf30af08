package manifests

import (
	"strings"
	"testing"
)

// Aggregators get the store's credentials and the right to export only on request.
func TestExportValues_Slow(t *testing.T) {
	t.Parallel()
	for export, want := range map[string]string{
		"null":                          "", // as after --reuse-values
		"{rules: all, teamRules: true}": "",
		"{enabled: true}":               "--export",
		"{enabled: true, rules: null}":  "--export",
		"{enabled: true, rules: none, teamRules: true}": "--export --export-rules=none --export-team-rules",
	} {
		all := rendered(t, "remoteWrite: {secret: my-store, export: "+export+"}")
		if got := flagsWith(all[aggregators], "--export"); got != want {
			t.Errorf("%s: aggregators have %q, want %q", export, got, want)
		}
		state := all["ConfigMap rollcall/rollcall-export"]
		for what, has := range map[string]bool{
			"the Secret":    strings.Contains(text(t, all[aggregators]), "my-store"),
			"the ConfigMap": state != nil,
			"the Role":      all["Role rollcall/rollcall-export"] != nil,
		} {
			if has != (want != "") {
				t.Errorf("%s: aggregators have %s: %v", export, what, has)
			}
		}
		if state["data"] != nil || state["binaryData"] != nil {
			t.Errorf("%s: an update would overwrite the position with %v", export, state)
		}
	}
	if _, err := helm(t, "remoteWrite: {export: {rules: some}}"); err == nil {
		t.Error("an unknown choice of rules is accepted")
	}
}

// The recipe needs nothing but the Secret: agents send every source that they collect.
func TestLongHistoryRecipe_Slow(t *testing.T) {
	t.Parallel()
	const drop = `--remote-write-drop={__name__=~"kube_.+_labels"}`
	all := rendered(t, readRecipe(t, "long-history-values.yaml"))
	for object, want := range map[string][]string{
		"DaemonSet rollcall/rollcall-agent": {
			"--sources=proc", "--sources=host", "--sources=cadvisor,kubelet", "--scrape",
			"--remote-write-sources=proc,host,cadvisor,kubelet,scrape", "--kube-prometheus-labels", "name: rollcall-remote-write", drop,
		},
		aggregators: {"--export", "--alerts", "--watch-pods", "name: rollcall-remote-write", drop},
	} {
		for _, line := range want {
			if !strings.Contains(text(t, all[object]), line+"\n") {
				t.Errorf("%s lacks %q", object, line)
			}
		}
	}
}
