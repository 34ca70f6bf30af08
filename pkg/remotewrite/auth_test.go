package remotewrite

import (
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// serve starts a TLS server, and returns the settings of a store there. If clients is not nil,
// the server requires a certificate from it.
func serve(t *testing.T, clients *x509.CertPool, handler http.HandlerFunc) env {
	t.Helper()
	server := httptest.NewUnstartedServer(handler)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	if clients != nil {
		server.TLS = &tls.Config{ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: clients}
	}
	server.StartTLS()
	t.Cleanup(server.Close)
	return env{"URL": server.URL + "/push\n", "CA": pemOf("CERTIFICATE", server.Certificate().Raw)}
}

// pemOf returns a PEM block as Notepad saves it.
func pemOf(kind string, der []byte) string {
	return "\ufeff" + strings.ReplaceAll(string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})), "\n", "\r\n")
}

// connectTo returns a function that makes one attempt to write to a store.
func connectTo(t *testing.T, server, more env, args ...string) (write func() error) {
	t.Helper()
	all := maps.Clone(server)
	maps.Copy(all, more)
	cfg, _ := configure(t, all, args...)
	if err := cfg.Validate(); err != nil {
		t.Fatal(err)
	}
	s := newStore(cfg, "rollcall-agent/devel", nil)
	t.Cleanup(s.reset)
	return func() error {
		return s.write(t.Context(), &Request{version: v1, series: []byte("samples")}, func(error) bool { return false })
	}
}

func TestCredentials(t *testing.T) {
	for name, c := range map[string]struct {
		env        env
		flag, file string
		want       string // the header
		cause      string // or the error and its remedy
	}{
		"none":               {},
		"token":              {env: env{"BEARER_TOKEN": "s3cret\n"}, want: "Bearer s3cret"},
		"token with scheme":  {env: env{"BEARER_TOKEN": `"Bearer s3cret"`}, want: "Bearer s3cret"},
		"token in UTF-16":    {flag: "bearer-token-file", file: "\xff\xfea\x00b\x00\r\x00\n\x00", want: "Bearer ab"},
		"user":               {env: env{"USERNAME": "a\n", "PASSWORD": "b\n"}, want: "Basic YTpi"},
		"password with BOM":  {env: env{"USERNAME": "a"}, flag: "password-file", file: "\ufeffb\r\n", want: "Basic YTpi"},
		"header":             {env: env{"HEADERS": "X-Scope-OrgID=team\nAuthorization: Key abc==\n"}, want: "Key abc=="},
		"wrapped token":      {env: env{"BEARER_TOKEN": "s3cret\nmore"}, cause: "(REMOTE_WRITE_BEARER_TOKEN) contains a line break"},
		"empty file":         {flag: "bearer-token-file", file: "\n", cause: "names an empty file"},
		"token for its file": {flag: "bearer-token-file=s3cret", cause: "no such file"},
		"no CA":              {env: env{"CA": ""}, cause: "Set --remote-write-ca-file"},
		"path for the CA":    {env: env{"CA": "/etc/ca.crt"}, cause: "contains no PEM certificate"},
		"key is no PEM":      {env: env{"CERT": "x", "KEY": "s3cret"}, cause: "are not a PEM certificate"},
	} {
		t.Run(name, func(t *testing.T) {
			got := make(chan http.Header, 1)
			server := serve(t, nil, func(_ http.ResponseWriter, r *http.Request) { got <- r.Header })
			server["HEADERS"] = "X-Scope-OrgID=team"
			var args []string
			if c.file != "" {
				c.flag += "=" + fileWith(t, c.file)
			}
			if c.flag != "" {
				args = append(args, "--remote-write-"+c.flag)
			}
			if err := connectTo(t, server, c.env, args...)(); err != nil || c.cause != "" {
				if text := fmt.Sprint(err, remedy(err)); c.cause == "" || !strings.Contains(text, c.cause) || strings.Contains(text, "s3cret") {
					t.Errorf("error %s; want %q without the secret", text, c.cause)
				}
				return
			}
			if h := <-got; h.Get("Authorization") != c.want || h.Get("X-Scope-OrgID") != "team" || !strings.HasPrefix(h.Get("User-Agent"), "rollcall-agent/") {
				t.Errorf("headers %v, want Authorization %q", h, c.want)
			}
		})
	}
}

func TestEchoedSecretsAreRemoved(t *testing.T) {
	server := serve(t, nil, func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		http.Error(w, fmt.Sprintln("denied", password, r.Header.Get("Authorization"), r.Header.Get("X-Key"), r.URL), http.StatusUnauthorized)
	})
	err := connectTo(t, server, env{"URL": strings.TrimSpace(server["URL"]) + "/s3cret-in-the-path-of-the-url?key=s3cret-1", "USERNAME": "me", "PASSWORD": "s3cret-2", "HEADERS": "X-Key=s3cret-3"})()
	if want := "denied xxxxx Basic xxxxx xxxxx /push/xxxxx?xxxxx"; err == nil || !strings.HasSuffix(err.Error(), want) {
		t.Errorf("error %v, want %q", err, want)
	}
}

func TestClientCertificate(t *testing.T) {
	public, private, _ := ed25519.GenerateKey(rand.Reader)
	template := &x509.Certificate{NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	key, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	clients := x509.NewCertPool()
	clients.AppendCertsFromPEM(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	server := serve(t, clients, func(http.ResponseWriter, *http.Request) {})
	if err := connectTo(t, server, nil)(); err == nil {
		t.Error("the store accepts a client without a certificate")
	}
	if err := connectTo(t, server, env{"CERT": pemOf("CERTIFICATE", der)}, "--remote-write-key-file="+fileWith(t, pemOf("PRIVATE KEY", key)))(); err != nil {
		t.Error(err)
	}
}

// A token is used until the store rejects it, and a rejected client secret is not reported.
func TestOAuth2(t *testing.T) {
	var issued, oldest atomic.Int32
	server := serve(t, nil, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		id, secret, _ := r.BasicAuth()
		switch {
		case r.URL.Path != "/token":
			if n := issued.Load(); n < oldest.Load() || r.Header.Get("Authorization") != fmt.Sprint("Bearer token-", n) {
				w.WriteHeader(http.StatusUnauthorized)
			}
		case id == "agent" && secret == "s3cret" && r.FormValue("grant_type") == "client_credentials" && r.FormValue("scope") == "a b" && r.FormValue("audience") == "https://store":
			fmt.Fprintf(w, `{"access_token":"token-%d","token_type":"bearer","expires_in":3600}`, issued.Add(1))
		default:
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprintf(w, `{"error":"invalid_client","error_description":%q}`, secret+r.FormValue("client_secret"))
		}
	})
	settings := env{
		"OAUTH2_TOKEN_URL": strings.Replace(server["URL"], "/push", "/token", 1), "OAUTH2_CLIENT_ID": "agent\n", "OAUTH2_CLIENT_SECRET": "s3cret\n",
		"OAUTH2_SCOPES": "a, b\n", "OAUTH2_PARAMS": "audience=https://store",
	}
	write := connectTo(t, server, settings)
	if first, second := write(), write(); first != nil || second != nil || issued.Load() != 1 {
		t.Errorf("errors %v and %v with %d tokens, want one token", first, second, issued.Load())
	}
	oldest.Store(2)
	if first, second := write(), write(); first == nil || second != nil {
		t.Errorf("after revocation: errors %v and %v, want only the first", first, second)
	}
	settings["OAUTH2_CLIENT_SECRET"] = "wrong-s3cret"
	if err := connectTo(t, server, settings)(); err == nil || !strings.Contains(err.Error(), "invalid_client") || strings.Contains(err.Error(), "s3cret") {
		t.Errorf("error %v, want invalid_client without the secret", err)
	}
}

// signedBy verifies a request's Signature Version 4 without the AWS SDK.
func signedBy(r *http.Request, accessKey, secretKey string) bool {
	m := regexp.MustCompile(`^AWS4-HMAC-SHA256 Credential=(\w+)/(\d{8}/eu-west-1/aps/aws4_request), SignedHeaders=(\S+), Signature=(\w+)$`).FindStringSubmatch(r.Header.Get("Authorization"))
	if m == nil || m[1] != accessKey {
		return false
	}
	body, _ := io.ReadAll(r.Body)
	r.Header.Set("Host", r.Host)
	canonical := "POST\n" + r.URL.Path + "\n\n"
	for name := range strings.SplitSeq(m[3], ";") {
		canonical += name + ":" + r.Header.Get(name) + "\n"
	}
	canonical += fmt.Sprintf("\n%s\n%x", m[3], sha256.Sum256(body))
	signed := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", r.Header.Get("X-Amz-Date"), m[2], sha256.Sum256([]byte(canonical)))
	key := []byte("AWS4" + secretKey)
	for _, text := range append(strings.Split(m[2], "/"), signed) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(text))
		key = mac.Sum(nil)
	}
	return m[4] == fmt.Sprintf("%x", key)
}

func TestSigV4(t *testing.T) {
	server := serve(t, nil, func(w http.ResponseWriter, r *http.Request) {
		if !signedBy(r, "KEY", "s3cret") {
			w.WriteHeader(http.StatusForbidden)
		}
	})
	server["SIGV4_REGION"] = "eu-west-1\n"
	for secret, valid := range map[string]bool{"s3cret\n": true, "wrong": false} {
		if err := connectTo(t, server, env{"SIGV4_ACCESS_KEY": "KEY\n", "SIGV4_SECRET_KEY": secret})(); (err == nil) != valid {
			t.Errorf("secret key %q: error %v", secret, err)
		}
	}
	t.Setenv("AWS_ACCESS_KEY_ID", "KEY")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "s3cret")
	if err := connectTo(t, server, env{"SIGV4_ACCESS_KEY": "", "SIGV4_SECRET_KEY": ""})(); err != nil {
		t.Errorf("with the SDK's variables: %v", err)
	}
}
