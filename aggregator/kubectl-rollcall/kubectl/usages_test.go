package kubectl

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestBoundOfAPeak(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"items":[{"name":"shop","cpu":{"last":7,"peak":200,"peakAtMost":230}}],"p95Step":360,"coverage":{"complete":true}}`)
	}))
	defer server.Close()
	for flag, want := range map[string][]string{
		"--sort=max":    {"HIGHEST  AT MOST", "200m     230m", "between HIGHEST and AT MOST", "P95 is that of means over 6m"},
		"--output=json": {`"highestAtMost": 230`},
		"--output=csv":  {",230,,,\n"},
	} {
		got := call(t.Context(), false, "top", "namespaces", "--server", server.URL, flag)
		for _, text := range want {
			if !strings.Contains(got, text) {
				t.Errorf("%s: the output lacks %q:\n%s", flag, text, got)
			}
		}
	}
}
