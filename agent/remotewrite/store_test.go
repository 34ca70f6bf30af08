package remotewrite

import (
	"context"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

// What a Secret or files say arrives at a store with TLS.
func TestSettings(t *testing.T) {
	var got http.Header
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		got = r.Header
		w.Header().Set("X-Prometheus-Remote-Write-Samples-Written", "0")
	}))
	defer server.Close()
	ca := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte("of a file\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		env           map[string]string
		args          string
		authorization string // or the remedy
	}{
		"no CA":            {map[string]string{"REMOTE_WRITE_CA": ""}, "", "--remote-write-ca-file"},
		"bearer token":     {map[string]string{"REMOTE_WRITE_BEARER_TOKEN": "s3cret\n"}, "", "Bearer s3cret"},
		"token in a file":  {nil, "--remote-write-bearer-token-file=" + file, "Bearer of a file"},
		"user":             {map[string]string{"REMOTE_WRITE_USERNAME": "a", "REMOTE_WRITE_PASSWORD": "b"}, "", "Basic YTpi"},
		"nothing":          {nil, "", ""},
		"headers by flags": {map[string]string{"REMOTE_WRITE_HEADERS": "X-Other=1"}, "--remote-write-headers=X-Scope-OrgID=team", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("REMOTE_WRITE_URL", server.URL)
			t.Setenv("REMOTE_WRITE_CA", ca)
			t.Setenv("REMOTE_WRITE_HEADERS", "X-Scope-OrgID=team")
			for name, value := range c.env {
				t.Setenv(name, value)
			}
			var cfg Config
			fs := pflag.NewFlagSet("", pflag.ContinueOnError)
			cfg.AddFlags(fs)
			if err := fs.Parse(strings.Fields(c.args)); err != nil {
				t.Fatal(err)
			}
			if err := cfg.Validate(); err != nil {
				t.Fatal(err)
			}
			if shown := fs.Lookup("remote-write-headers").Value.String(); shown != "X-Scope-OrgID=…" {
				t.Errorf("/debug/config shows %s", shown)
			}
			s := newStore(&cfg, userAgent(""))
			defer s.forget()
			err := s.write(context.Background(), &request{}, func(error) bool { return false })
			if err != nil {
				if r := remedy(err); c.authorization == "" || !strings.Contains(r, c.authorization) {
					t.Errorf("%v: %q", err, r)
				}
				return
			}
			if got.Get("Authorization") != c.authorization || got.Get("X-Scope-OrgID") != "team" || got.Get("X-Other") != "" || !strings.HasPrefix(got.Get("User-Agent"), "rollcall-agent/") {
				t.Errorf("the store got %v", got)
			}
		})
	}
}
