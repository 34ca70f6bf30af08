package manifests

import (
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
)

// field returns the value at a path in an object, or nil.
func field(value any, path ...string) any {
	for _, key := range path {
		in, _ := value.(map[string]any)
		value = in[key]
	}
	return value
}

// In a shared namespace, Rollcall leaves the other pods and the Namespace alone.
func TestSharedNamespace_Slow(t *testing.T) {
	t.Parallel()
	chart, err := helm(t, everything, "--namespace", "kube-system", "--set", "createNamespace=false,dashboard.namespace=kube-system")
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"chart": chart,
		// As docs/kustomize.md describes it.
		"kustomize": kustomize(t, "metrics-api monitoring", "namespace: monitoring",
			"patches:", "- patch: '{$patch: delete, apiVersion: v1, kind: Namespace, metadata: {name: rollcall}}'"),
	} {
		policies := 0
		for key, o := range parse(t, text) {
			switch {
			case o["kind"] == "NetworkPolicy":
				policies++
				if field(o, "spec", "podSelector", "matchLabels", "app.kubernetes.io/name") != "rollcall" {
					t.Errorf("%s: %s selects other pods than Rollcall's", name, key)
				}
			case o["kind"] == "Namespace", strings.HasPrefix(key, "ResourceQuota kube-system/"):
				t.Errorf("%s: %s applies to other pods", name, key)
			}
		}
		if policies == 0 {
			t.Errorf("%s has no NetworkPolicies", name)
		}
	}
	if _, err := helm(t, "createNamespace: true", "--namespace", "kube-system"); err == nil || !strings.Contains(err.Error(), "createNamespace=false") {
		t.Errorf("createNamespace in kube-system: %v, want an error", err)
	}
}

// OpenShift rejects pods that set an ID.
func TestOpenShift_Slow(t *testing.T) {
	t.Parallel()
	chart, err := helm(t, "{openShift: true, dashboard: {enabled: true}}")
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"chart": chart, "kustomize": kustomize(t, "dashboard openshift")} {
		for _, id := range []string{"runAsUser:", "runAsGroup:", "fsGroup:"} {
			if strings.Contains(text, id) {
				t.Errorf("%s has %s", name, id)
			}
		}
		if n := strings.Count(text, "runAsNonRoot: true"); n != 3 {
			t.Errorf("%s: %d pods must not run as root, want agents, aggregators and forwarders", name, n)
		}
	}
}

// Flux leaves symbolic links out of what it reads from Git.
func TestNoSymbolicLinks(t *testing.T) {
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type()&fs.ModeSymlink != 0 {
			t.Errorf("%s is a symbolic link", path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
