package kubectl

import (
	"os"
	"path/filepath"
	"testing"
)

func TestPageIsNamedAfterTheContext(t *testing.T) {
	path := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(path, []byte("{apiVersion: v1, kind: Config, current-context: prod}"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ context, server, want string }{
		{want: "prod"},
		{context: "lab", want: "lab"},
		{server: "http://aggregator"},
	} {
		c := &connection{server: tt.server}
		c.kubeconfig.ExplicitPath = path
		c.overrides.CurrentContext = tt.context
		if got := c.contextName(); got != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}
