package cluster

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
)

func TestAPIServerIsReachedWithoutTheEnvironmentsProxy(t *testing.T) {
	for cluster, want := range map[string]string{
		`{server: "https://api.test"}`:                                 "<nil>",
		`{server: "https://api.test", proxy-url: "http://proxy.test"}`: "http://proxy.test",
	} {
		file := filepath.Join(t.TempDir(), "kubeconfig")
		content := `{current-context: c, contexts: [{name: c, context: {cluster: c}}], clusters: [{name: c, cluster: ` + cluster + `}]}`
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		t.Setenv("HTTPS_PROXY", "http://receivers.test")
		c, err := newClient(file, "test")
		if err != nil {
			t.Fatal(err)
		}
		proxy, err := c.clock.RoundTripper.(*http.Transport).Proxy(httptest.NewRequest(http.MethodGet, "https://api.test", nil))
		if got := fmt.Sprint(proxy); err != nil || got != want {
			t.Errorf("%s: proxy %s, error %v; want %s", cluster, got, err, want)
		}
	}
}
