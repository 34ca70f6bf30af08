package manifests

import (
	"strings"
	"testing"
)

// Kubelets receive the token of rollcall-kubelet-reader, so it must have no right but nodes/stats.
func TestKubeletReadersRights_Slow(t *testing.T) {
	t.Parallel()
	all := rendered(t, everything)
	for key, o := range all {
		bound := strings.Contains(text(t, map[string]any{"subjects": o["subjects"]}), "rollcall-kubelet-reader")
		if bound != (key == "ClusterRoleBinding /rollcall-kubelet-reader") {
			t.Errorf("%s binds the account: %v", key, bound)
		}
		if strings.Contains(text(t, o), "nodes/proxy") {
			t.Errorf("%s names nodes/proxy", key)
		}
	}
	want := read(t, `rules: [{apiGroups: [""], resources: [nodes/stats], verbs: [get]}]`)
	if got := text(t, map[string]any{"rules": all["ClusterRole /rollcall-kubelet-reader"]["rules"]}); got != text(t, want) {
		t.Errorf("the account has %s", got)
	}
}
